queues:
  - name: example-orders
    max_consume_count: 5
    groups: [inventory, delivery]
