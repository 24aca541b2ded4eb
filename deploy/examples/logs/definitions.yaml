queues:
  - name: example-logs
    retention_hours: 168
    groups:
      - name: errors
        filter: body.startsWith("ERROR")
      - indexer
