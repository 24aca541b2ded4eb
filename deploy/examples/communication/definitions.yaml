queues:
  - {name: example-commands, sqs_attributes: {}}
  - {name: example-europe, sqs_attributes: {}}
topics:
  - name: example-events
    subscriptions:
      - queue: example-europe
        attributes:
          RawMessageDelivery: true
          FilterPolicyScope: MessageBody
          FilterPolicy: {region: [eu]}
