queues:
  - name: example-flash-sale
    sqs_attributes: {}
    groups:
      - name: sqs
        delivery: {rate: 20}
alarms:
  - name: Flash sale backlog
    queue: example-flash-sale
    group: sqs
    metric: available_messages
    comparison: ">"
    threshold: 100
    for_seconds: 0
