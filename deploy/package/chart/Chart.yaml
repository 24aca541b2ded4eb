apiVersion: v2
name: dms
description: Queues over REST and for SQS clients, on three replicas
type: application
version: 0.4.0
appVersion: 0.4.0
