queues:
  - name: example-payments
    queue_mode: FIFO
    groups: [merchant]
