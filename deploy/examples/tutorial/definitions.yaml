queues:
  - name: thumbnails.fifo
    sqs_attributes: {VisibilityTimeout: 10}
    dead_letter_queue: thumbnails-dlq.fifo
    max_consume_count: 3
    groups:
      - name: sqs # the consumer group that SQS clients share
        delivery: {retry: {min_seconds: 1, max_seconds: 60}}
  - name: thumbnails-dlq.fifo
