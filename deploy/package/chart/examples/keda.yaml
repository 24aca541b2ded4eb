# Scales consumers between 0 and 20 by their group's backlog.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: billing
spec:
  scaleTargetRef: {name: billing} # the Deployment of the consumers
  minReplicaCount: 0
  maxReplicaCount: 20
  triggers:
    - type: prometheus
      metadata:
        serverAddress: http://prometheus.monitoring.svc:9090
        query: max(dms_group_messages_available{project="8f14e45fceea167a5a36dedd4bea2543", queue="orders", group="billing"})
        threshold: "100" # messages for each consumer
        activationThreshold: "0"
