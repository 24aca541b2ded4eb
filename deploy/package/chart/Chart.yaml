apiVersion: v2
name: dms
description: Replicated, multi-tenant message queue with REST, Amazon SQS and SNS APIs
type: application
version: 0.9.0
appVersion: 0.9.0
