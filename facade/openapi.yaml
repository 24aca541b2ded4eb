openapi: 3.1.0
info:
  title: Distributed Message Service
  version: "2.0"
  summary: A self-hosted, multi-tenant message queue with the DMS REST API.
  description: |
    An operation with `x-also-under` is also available with those prefixes in place of `/v2`.

    Project operations return errors as an object of five strings. `error_code` and `code` hold the same
    code, in the formats of newer and older clients. Every response has an `X-Request-Id` header. `HEAD`
    works like `GET`, except on consume operations, which accept only `GET`. Repeated and trailing
    slashes in a URL are ignored.

    In request bodies, null is the same as an absent field unless the field's description says
    otherwise. A number may be sent as a string, and an empty object as an empty array. An error in a
    list names the entry, as in `message 3: delay_time (or delayTime) must be 0 to 366d, in milliseconds`.

    Delivery is at-least-once, and every consumer group receives every message of its queue. A consumed
    message is hidden from the group for the visibility timeout (`ack_wait` seconds) and is redelivered
    unless it is acknowledged by then. By default, acknowledgements must be in delivery order: the first
    failed message also fails those after it.
  license:
    name: Apache 2.0
    identifier: Apache-2.0
servers:
  - url: /
security:
  - token: []
  - bearer: []
  - signature: []
  - session: []
tags:
  - name: queues
  - name: groups
  - name: topics
    description: |
      The topics and subscriptions of the SNS API. A topic is a queue, and a subscription is one of its consumer groups, with the
      same IDs. Publish with `sendMessages`, set a delivery policy with `updateGroup`, and get counts with `listGroups`.
  - name: messages
  - name: dead letters
  - name: tags
    description: Queue tags. These are resource tags, unrelated to message tags.
  - name: quotas
  - name: audit
  - name: access keys
    description: Keys that sign requests. A key has project roles or per-queue permissions.
  - name: tokens
  - name: identity
    description: |
      The subset of OpenStack Identity (Keystone) that DMS clients need. Errors have an `error` field
      with `code`, `message` and `title`.
  - name: operators
    description: Service-wide operations. Errors are RFC 9457 problem details.
  - name: description
  - name: metrics
  - name: alarms
  - name: jobs
    description: Dead-letter redrive jobs.
  - name: events
paths:
  /v2/{project_id}/queues:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    post:
      operationId: createQueue
      x-also-under: [/v1.0, /v1]
      tags: [queues]
      summary: Create a queue
      description: |
        The name and mode of a queue cannot be changed later.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewQueue'
      responses:
        "201":
          description: The queue was created and is ready.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/CreatedQueue'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    get:
      operationId: listQueues
      x-also-under: [/v1.0, /v1]
      tags: [queues]
      summary: List the queues of the project, newest first
      parameters:
        - {name: name, in: query, description: Lists only the one with this name or ID., schema: {type: string}}
        - $ref: '#/components/parameters/IncludeSQS'
        - $ref: '#/components/parameters/IncludeDeadletter'
        - $ref: '#/components/parameters/IncludeMessagesNumIgnored'
      responses:
        "200":
          description: All queues.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/QueueList'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    get:
      operationId: showQueue
      x-also-under: [/v1.0, /v1]
      tags: [queues]
      summary: Show a queue
      parameters:
        - $ref: '#/components/parameters/IncludeSQS'
        - $ref: '#/components/parameters/IncludeDeadletter'
        - name: include_sources
          in: query
          description: Whether to include sources.
          schema: {type: boolean, default: false}
      responses:
        "200":
          description: The queue.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Queue'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: deleteQueue
      x-also-under: [/v1.0, /v1]
      tags: [queues]
      summary: Delete a queue with its messages and groups
      responses:
        "204":
          $ref: '#/components/responses/Done'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    patch:
      operationId: updateQueue
      tags: [queues]
      summary: Update a queue
      description: |
        Omitted fields are unchanged. Dead-lettering can be enabled or disabled; earlier failures are
        not counted. Shortening the retention period deletes older messages immediately.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/QueueChange'
      responses:
        "200":
          description: The updated queue.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Queue'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/groups:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: createGroups
      x-also-under: [/v1.0, /v1]
      tags: [groups]
      summary: Create consumer groups atomically
      description: |
        A new group starts at the earliest retained message.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewGroups'
      responses:
        "201":
          description: The groups in the order of the request.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/CreatedGroups'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    get:
      operationId: listGroups
      x-also-under: [/v1.0, /v1]
      tags: [groups]
      summary: List the consumer groups of a queue
      parameters:
        - $ref: '#/components/parameters/IncludeDeadletter'
        - $ref: '#/components/parameters/IncludeMessagesNum'
        - $ref: '#/components/parameters/IncludeOutcomes'
        - $ref: '#/components/parameters/PageSize'
        - $ref: '#/components/parameters/CurrentPage'
      responses:
        "200":
          description: The groups.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/GroupList'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/resourcePathGroups:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    get:
      operationId: listGroupsAlias
      x-also-under: [/v1.0, /v1]
      tags: [groups]
      summary: List consumer groups (alias for a client that uses a wrong URL)
      parameters:
        - $ref: '#/components/parameters/IncludeDeadletter'
        - $ref: '#/components/parameters/IncludeMessagesNum'
        - $ref: '#/components/parameters/IncludeOutcomes'
        - $ref: '#/components/parameters/PageSize'
        - $ref: '#/components/parameters/CurrentPage'
      responses:
        "200":
          description: The groups.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/GroupList'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    delete:
      operationId: deleteGroup
      x-also-under: [/v1.0, /v1]
      tags: [groups]
      summary: Delete a consumer group with its dead letters
      responses:
        "204":
          $ref: '#/components/responses/Done'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    patch:
      operationId: updateGroup
      tags: [groups]
      summary: Change a consumer group's filter, target or delivery policy
      description: |
        A change of the filter or target waits up to five seconds for the target to catch up. It then applies to all undelivered
        messages of a group with a target queue. In any other group a new filter applies to the unread messages.
        A group cannot gain or lose its target, or change between a queue and a URL. Of an SNS subscription, only `delivery` can be changed.
        Requires `manage` and `consume` on the queue, and `manage` on the target queue. `manage` on the queue is
        enough to change `delivery` of a group without a target, and to pause any group with `delivery.paused`.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/GroupChange'
      responses:
        "200":
          description: The group.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/UpdatedGroup'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/messages:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: sendMessages
      x-also-under: [/v1.0, /v1]
      tags: [messages]
      security: [{token: []}, {bearer: []}, {signature: []}, {session: []}, {basic: []}]
      summary: Send 1 to 10 messages
      description: |
        A message with state 0 is fsynced on a quorum of replicas. Bodies and attributes are preserved
        byte for byte. Their total size is limited to 524288 bytes per request, excluding whitespace
        outside strings.
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Send'
      responses:
        "201":
          description: The outcome of each message in the order of the request.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/SendResult'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/KeyReused'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    get:
      operationId: peekMessages
      tags: [messages]
      summary: Browse messages without consuming them
      description: |
        Browsing does not affect counters, ordering or delivery. Each request scans a limited number of
        messages, so continue while the response has `next`, even if the page is empty.
        `backlog` and `in_flight` begin with the messages redriven to the group, under their original
        sequence numbers, and `queue` with the redriven messages whose originals it no longer has. `dead_letters` are those that the groups store, followed by theirs in each dead-letter
        queue that the caller may inspect. Without `group_id`, those of a dead-letter queue include the messages
        of its own backlog that have failed elsewhere. So do those of its SQS or first group, unless that has a dead-letter queue.
      parameters:
        - name: include_last_sequence
          in: query
          description: Adds `last_sequence` to the response.
          schema: {type: boolean, default: false}
        - name: source
          in: query
          description: The set of messages to browse.
          schema: {type: string, enum: [queue, backlog, in_flight, dead_letters, delayed], default: queue}
        - name: group_id
          in: query
          description: The consumer group. Required for `backlog` and `in_flight`; optional for `dead_letters`.
          schema: {type: string}
        - name: order
          in: query
          description: Sort order.
          schema: {type: string, enum: [oldest, newest], default: oldest}
        - name: from_sequence
          in: query
          description: The sequence number to start at.
          schema: {type: integer, format: int64, minimum: 1}
        - name: from_time
          in: query
          description: The time to start at (RFC 3339). With `order=newest`, the list continues with earlier messages.
          schema: {type: string, format: date-time}
        - name: limit
          in: query
          description: Maximum number of messages to return.
          schema: {type: integer, minimum: 1, maximum: 200, default: 100}
        - name: cursor
          in: query
          description: The `next` value of the previous page. Repeat the other parameters.
          schema: {type: string}
        - name: tag
          in: query
          description: A required message tag. Up to 3, repeated or comma-separated.
          schema: {type: array, items: {type: string}}
        - name: label
          in: query
          description: Alias of `tag`.
          schema: {type: array, items: {type: string}}
        - name: group_key
          in: query
          description: A required group key (SQS message group ID).
          schema: {type: string}
        - name: cause
          in: query
          description: A required dead-letter cause.
          schema: {type: string}
        - name: attribute
          in: query
          description: A required attribute, as name=value. Up to 10.
          schema: {type: array, items: {type: string}}
        - name: text
          in: query
          description: Text that the body must contain, ignoring case and JSON escaping.
          schema: {type: string, maxLength: 1024}
        - name: numbering
          in: query
          description: What `from_sequence` and the filter's `sequence` mean.
          schema: {$ref: '#/components/schemas/Numbering'}
        - name: filter
          in: query
          description: A CEL expression over sequence, id, sent, labels, size, body, attributes, group_key, reason and cause.
          schema: {type: string, maxLength: 1024}
      responses:
        "200":
          description: A page of messages.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/MessagePage'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/messages:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    get:
      operationId: consumeMessages
      x-also-under: [/v1.0, /v1]
      tags: [messages]
      summary: Consume messages
      description: |
        A message that was failed, released or timed out up to three times is redelivered before new
        messages. After that its retries alternate with new messages, so that it cannot block them.
        On a FIFO queue it still blocks its own group key.
      parameters:
        - $ref: '#/components/parameters/MaxMsgs'
        - $ref: '#/components/parameters/TimeWait'
        - $ref: '#/components/parameters/AckWait'
        - $ref: '#/components/parameters/OnTimeout'
        - $ref: '#/components/parameters/Tag'
        - $ref: '#/components/parameters/TagType'
        - $ref: '#/components/parameters/Include'
      responses:
        "200":
          description: Messages in acknowledgement order, or an empty array if the poll timed out.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Deliveries'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/ack:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    post:
      operationId: ackMessages
      x-also-under: [/v1.0, /v1]
      tags: [messages]
      summary: Acknowledge messages
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Ack'
      responses:
        "200":
          description: The number of leading entries that were acknowledged or, with `independent`, one result per receipt handle.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AckResult'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/deadletters:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    get:
      operationId: consumeDeadLetters
      x-also-under: [/v1.0, /v1]
      tags: [dead letters]
      summary: Consume the dead letters of a group
      parameters:
        - $ref: '#/components/parameters/MaxMsgs'
        - $ref: '#/components/parameters/TimeWait'
        - $ref: '#/components/parameters/AckWait'
        - $ref: '#/components/parameters/OnTimeout'
        - $ref: '#/components/parameters/Include'
      responses:
        "200":
          description: Dead letters in the order in which they must be acknowledged.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DeadDeliveries'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/deadletters/ack:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    post:
      operationId: ackDeadLetters
      x-also-under: [/v1.0, /v1]
      tags: [dead letters]
      summary: Acknowledge dead letters
      description: |
        The group's dead letters in its dead-letter queue are not delivered. List them with peekMessages, and acknowledge
        each with the handler `DEAD_LETTER_QUEUE_ID:SEQUENCE`, which needs the consume permission on that queue. Such a
        request has no other handlers, and fails unless it has removed all its dead letters.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Ack'
      responses:
        "200":
          description: The number of leading entries that were acknowledged or, with `independent`, one result per receipt handle.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AckResult'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/quotas/dms:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: showQuotasDMS
      x-also-under: [/v1.0, /v1]
      tags: [quotas]
      summary: Show the quotas of the project
      parameters:
        - $ref: '#/components/parameters/IncludeStorage'
        - $ref: '#/components/parameters/IncludeTopics'
        - $ref: '#/components/parameters/IncludeLimits'
        - $ref: '#/components/parameters/IncludeRates'
      responses:
        "200":
          description: The quotas.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/QuotaList'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/quotas:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: showQuotas
      x-also-under: [/v1.0, /v1]
      tags: [quotas]
      summary: Show the quotas of the project
      parameters:
        - $ref: '#/components/parameters/IncludeStorage'
        - $ref: '#/components/parameters/IncludeTopics'
        - $ref: '#/components/parameters/IncludeLimits'
        - $ref: '#/components/parameters/IncludeRates'
      responses:
        "200":
          description: The quotas.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/QuotaList'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queue/{queue_id}/tags/action:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: changeTags
      x-also-under: [/v1.0, /v1]
      tags: [tags]
      summary: Add or remove tags of a queue
      description: |
        Adding a tag replaces any tag with the same key. Removing a tag that does not exist succeeds.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/TagAction'
      responses:
        "204":
          $ref: '#/components/responses/Done'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queue/{queue_id}/tags:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    get:
      operationId: queueTags
      x-also-under: [/v1.0, /v1]
      tags: [tags]
      summary: List the tags of a queue
      responses:
        "200":
          description: The tags.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/TagList'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: addTag
      x-also-under: [/v1.0, /v1]
      tags: [tags]
      summary: Add a tag to a queue
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewTag'
      responses:
        "204":
          $ref: '#/components/responses/Done'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queue/{queue_id}/tags/{key}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    delete:
      operationId: deleteTag
      x-also-under: [/v1.0, /v1]
      tags: [tags]
      summary: Remove a tag from a queue
      parameters:
        - name: key
          in: path
          required: true
          description: Key of the tag.
          schema: {type: string, minLength: 1, maxLength: 36}
      responses:
        "204":
          $ref: '#/components/responses/Done'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queue/{queue_id}/tags/:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    delete:
      operationId: deleteTagWithoutKey
      x-also-under: [/v1.0, /v1]
      tags: [tags]
      summary: Reject a tag deletion that has no key
      responses:
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queue/tags:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: projectTags
      x-also-under: [/v1.0, /v1]
      tags: [tags]
      summary: List the tags of all queues of the project
      responses:
        "200":
          description: The keys with all their values.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/TagValuesList'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queue/resource_instances/action:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    post:
      operationId: findQueues
      x-also-under: [/v1.0, /v1]
      tags: [tags]
      summary: Search or count queues by their tags
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/TagSearch'
      responses:
        "200":
          description: The queues, or only their number.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/FoundQueues'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/audit:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: listAudit
      x-also-under: [/v1.0, /v1]
      tags: [audit]
      summary: List the audit records of the project
      description: |
        A short or empty page can still be followed by another page.
      parameters:
        - $ref: '#/components/parameters/From'
        - $ref: '#/components/parameters/To'
        - $ref: '#/components/parameters/Action'
        - $ref: '#/components/parameters/Actor'
        - $ref: '#/components/parameters/RecordKind'
        - $ref: '#/components/parameters/RecordQueue'
        - $ref: '#/components/parameters/Order'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Cursor'
      responses:
        "200":
          description: A page of records.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AuditList'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/audit/verify:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: verifyAudit
      x-also-under: [/v1.0, /v1]
      tags: [audit]
      summary: Verify the integrity of the project's audit trail
      responses:
        "200":
          description: The verification result.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AuditReport'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/access-keys:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: listAccessKeys
      x-also-under: [/v1.0, /v1]
      tags: [access keys]
      summary: List the access keys of the project
      responses:
        "200":
          description: All keys, oldest first, without their secrets.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AccessKeyList'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: createAccessKey
      x-also-under: [/v1.0, /v1]
      tags: [access keys]
      summary: Create an access key
      description: |
        The secret is returned once, in this response. A key cannot have more permissions than its
        creator. A key created with another access key expires no later than that key.
      parameters:
        - name: Idempotency-Key
          in: header
          description: |
            Makes retries safe. If its creator repeats the request with the same value, the response has the
            same key and secret for two minutes, and is 409 afterwards.
          schema: {type: string, pattern: '^[!-~]{1,255}$'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewAccessKey'
      responses:
        "201":
          description: The key with its secret.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AccessKeyWithSecret'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/KeyReused'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/access-keys/{access_key_id}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/AccessKeyID'
    get:
      operationId: showAccessKey
      x-also-under: [/v1.0, /v1]
      tags: [access keys]
      summary: Show an access key
      responses:
        "200":
          description: The key without its secret.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AccessKey'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    patch:
      operationId: changeAccessKey
      x-also-under: [/v1.0, /v1]
      tags: [access keys]
      summary: Update an access key
      description: |
        Omitted fields are unchanged. Setting `roles` clears `queues`, and vice versa. The caller must
        hold all of the key's permissions, both before and after the update. A caller whose own access
        key expires cannot add permissions to a key that is valid for longer.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/AccessKeyChange'
      responses:
        "200":
          description: The updated key.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AccessKey'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: deleteAccessKey
      x-also-under: [/v1.0, /v1]
      tags: [access keys]
      summary: Delete an access key
      description: |
        Within seconds, all nodes reject the key and the tokens issued for it. With the access key ID of temporary
        credentials from `AssumeRoleWithWebIdentity`, the call revokes those.
      responses:
        "204":
          $ref: '#/components/responses/Done'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/access-keys/{access_key_id}/rotate:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/AccessKeyID'
    post:
      operationId: rotateAccessKey
      x-also-under: [/v1.0, /v1]
      tags: [access keys]
      summary: Rotate the secret of an access key
      description: |
        The previous secret stays valid for the overlap period. Tokens obtained with it expire with it.
        A key has at most two secrets, so a secret that is still in the overlap of an earlier rotation ends at once.
        A caller whose own secret expires cannot rotate a key that is valid for longer.
      parameters:
        - name: Idempotency-Key
          in: header
          description: |
            Makes retries safe. If the caller repeats the latest rotation with the same value, the response has
            the same secret for two minutes, and is 409 afterwards.
          schema: {type: string, pattern: '^[!-~]{1,255}$'}
      requestBody:
        required: false
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Rotation'
      responses:
        "200":
          description: The key with its new secret.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AccessKeyWithSecret'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/KeyReused'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /:
    get:
      operationId: listVersions
      tags: [identity]
      summary: List the identity API versions
      description: A request for HTML is redirected to the console.
      security: []
      responses:
        "302":
          description: A redirect to the console, for browsers.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
            Location:
              required: true
              schema: {type: string}
        "300":
          description: The supported version.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Versions'
        "415":
          $ref: '#/components/responses/KeystoneBadEncoding'
        "429":
          $ref: '#/components/responses/KeystoneTooManyRequests'
        "500":
          $ref: '#/components/responses/KeystoneFailed'
        "503":
          $ref: '#/components/responses/KeystoneUnavailable'
  /v3:
    get:
      operationId: showVersion
      tags: [identity]
      summary: Show the identity API version
      security: []
      responses:
        "200":
          description: This version.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Version'
        "415":
          $ref: '#/components/responses/KeystoneBadEncoding'
        "429":
          $ref: '#/components/responses/KeystoneTooManyRequests'
        "500":
          $ref: '#/components/responses/KeystoneFailed'
        "503":
          $ref: '#/components/responses/KeystoneUnavailable'
  /v3/:
    get:
      operationId: showVersionAlias
      tags: [identity]
      summary: Show the identity API version (alias of /v3)
      security: []
      responses:
        "200":
          description: This version.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Version'
        "415":
          $ref: '#/components/responses/KeystoneBadEncoding'
        "429":
          $ref: '#/components/responses/KeystoneTooManyRequests'
        "500":
          $ref: '#/components/responses/KeystoneFailed'
        "503":
          $ref: '#/components/responses/KeystoneUnavailable'
  /v3/auth/tokens:
    post:
      operationId: createToken
      tags: [identity]
      summary: Exchange an access key or a token for a token
      description: |
        The `password` and `application_credential` methods take an access key: its ID is the name and
        its secret is the password. After five consecutive wrong secrets, the key is locked for that
        client address for five minutes.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Authentication'
      responses:
        "201":
          description: The token is in the header X-Subject-Token.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
            X-Subject-Token:
              required: true
              description: The token, to be sent as X-Auth-Token.
              schema: {type: string, minLength: 1}
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/IssuedToken'
        "400":
          $ref: '#/components/responses/KeystoneBadRequest'
        "401":
          $ref: '#/components/responses/KeystoneUnauthorized'
        "403":
          $ref: '#/components/responses/KeystoneForbidden'
        "404":
          $ref: '#/components/responses/KeystoneNotFound'
        "415":
          $ref: '#/components/responses/KeystoneBadEncoding'
        "429":
          $ref: '#/components/responses/KeystoneTooManyRequests'
        "500":
          $ref: '#/components/responses/KeystoneFailed'
        "503":
          $ref: '#/components/responses/KeystoneUnavailable'
    get:
      operationId: showToken
      tags: [identity]
      summary: Show the scope and roles of a token
      parameters:
        - name: X-Subject-Token
          in: header
          required: true
          description: The token to operate on.
          schema: {type: string}
      responses:
        "200":
          description: The token's details.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
            X-Subject-Token:
              required: true
              description: The token, to be sent as X-Auth-Token.
              schema: {type: string, minLength: 1}
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/IssuedToken'
        "400":
          $ref: '#/components/responses/KeystoneBadRequest'
        "401":
          $ref: '#/components/responses/KeystoneUnauthorized'
        "403":
          $ref: '#/components/responses/KeystoneForbidden'
        "404":
          $ref: '#/components/responses/KeystoneNotFound'
        "415":
          $ref: '#/components/responses/KeystoneBadEncoding'
        "429":
          $ref: '#/components/responses/KeystoneTooManyRequests'
        "500":
          $ref: '#/components/responses/KeystoneFailed'
        "503":
          $ref: '#/components/responses/KeystoneUnavailable'
    delete:
      operationId: revokeToken
      tags: [identity]
      summary: Revoke a token
      description: |
        Within seconds, all nodes reject the token and the tokens derived from it.
      parameters:
        - name: X-Subject-Token
          in: header
          required: true
          description: The token to operate on.
          schema: {type: string}
      responses:
        "204":
          $ref: '#/components/responses/Done'
        "400":
          $ref: '#/components/responses/KeystoneBadRequest'
        "401":
          $ref: '#/components/responses/KeystoneUnauthorized'
        "403":
          $ref: '#/components/responses/KeystoneForbidden'
        "404":
          $ref: '#/components/responses/KeystoneNotFound'
        "415":
          $ref: '#/components/responses/KeystoneBadEncoding'
        "429":
          $ref: '#/components/responses/KeystoneTooManyRequests'
        "500":
          $ref: '#/components/responses/KeystoneFailed'
        "503":
          $ref: '#/components/responses/KeystoneUnavailable'
  /v3/auth/catalog:
    get:
      operationId: showCatalog
      tags: [identity]
      summary: Show the service catalog
      responses:
        "200":
          description: The catalog.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Catalog'
        "400":
          $ref: '#/components/responses/KeystoneBadRequest'
        "401":
          $ref: '#/components/responses/KeystoneUnauthorized'
        "403":
          $ref: '#/components/responses/KeystoneForbidden'
        "404":
          $ref: '#/components/responses/KeystoneNotFound'
        "415":
          $ref: '#/components/responses/KeystoneBadEncoding'
        "429":
          $ref: '#/components/responses/KeystoneTooManyRequests'
        "500":
          $ref: '#/components/responses/KeystoneFailed'
        "503":
          $ref: '#/components/responses/KeystoneUnavailable'
  /v3/auth/projects:
    get:
      operationId: listAuthProjects
      tags: [identity]
      summary: List the projects for which the caller can get a token
      parameters:
        - name: name
          in: query
          description: Filter by name.
          schema: {type: string}
      responses:
        "200":
          description: The projects.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/OwnProjectList'
        "400":
          $ref: '#/components/responses/KeystoneBadRequest'
        "401":
          $ref: '#/components/responses/KeystoneUnauthorized'
        "403":
          $ref: '#/components/responses/KeystoneForbidden'
        "404":
          $ref: '#/components/responses/KeystoneNotFound'
        "415":
          $ref: '#/components/responses/KeystoneBadEncoding'
        "429":
          $ref: '#/components/responses/KeystoneTooManyRequests'
        "500":
          $ref: '#/components/responses/KeystoneFailed'
        "503":
          $ref: '#/components/responses/KeystoneUnavailable'
  /v3/projects:
    get:
      operationId: listOwnProjects
      tags: [identity]
      summary: List the caller's projects
      description: |
        If the caller has exactly one project, the region name is an alias for it.
      parameters:
        - name: name
          in: query
          description: Filter by name.
          schema: {type: string}
      responses:
        "200":
          description: The projects.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/OwnProjectList'
        "400":
          $ref: '#/components/responses/KeystoneBadRequest'
        "401":
          $ref: '#/components/responses/KeystoneUnauthorized'
        "403":
          $ref: '#/components/responses/KeystoneForbidden'
        "404":
          $ref: '#/components/responses/KeystoneNotFound'
        "415":
          $ref: '#/components/responses/KeystoneBadEncoding'
        "429":
          $ref: '#/components/responses/KeystoneTooManyRequests'
        "500":
          $ref: '#/components/responses/KeystoneFailed'
        "503":
          $ref: '#/components/responses/KeystoneUnavailable'
  /v3/auth/domains:
    get:
      operationId: listDomains
      tags: [identity]
      summary: List domains
      parameters:
        - name: name
          in: query
          description: Filter by name.
          schema: {type: string}
      responses:
        "200":
          description: The only domain. It matches any name.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DomainList'
        "400":
          $ref: '#/components/responses/KeystoneBadRequest'
        "401":
          $ref: '#/components/responses/KeystoneUnauthorized'
        "403":
          $ref: '#/components/responses/KeystoneForbidden'
        "404":
          $ref: '#/components/responses/KeystoneNotFound'
        "415":
          $ref: '#/components/responses/KeystoneBadEncoding'
        "429":
          $ref: '#/components/responses/KeystoneTooManyRequests'
        "500":
          $ref: '#/components/responses/KeystoneFailed'
        "503":
          $ref: '#/components/responses/KeystoneUnavailable'
  /v3/users:
    get:
      operationId: listUsers
      tags: [identity]
      summary: List users (only the caller)
      parameters:
        - name: name
          in: query
          description: Filter by name.
          schema: {type: string}
      responses:
        "200":
          description: The caller, or an empty list.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/UserList'
        "400":
          $ref: '#/components/responses/KeystoneBadRequest'
        "401":
          $ref: '#/components/responses/KeystoneUnauthorized'
        "403":
          $ref: '#/components/responses/KeystoneForbidden'
        "404":
          $ref: '#/components/responses/KeystoneNotFound'
        "415":
          $ref: '#/components/responses/KeystoneBadEncoding'
        "429":
          $ref: '#/components/responses/KeystoneTooManyRequests'
        "500":
          $ref: '#/components/responses/KeystoneFailed'
        "503":
          $ref: '#/components/responses/KeystoneUnavailable'
  /v3/OS-FEDERATION/identity_providers/{idp}/protocols/{protocol}/auth:
    parameters:
      - name: idp
        in: path
        required: true
        description: Name of the identity provider.
        schema: {type: string}
      - name: protocol
        in: path
        required: true
        schema: {type: string}
    get:
      operationId: federate
      tags: [identity]
      summary: Exchange an identity provider's bearer token for an unscoped token
      security: []
      responses:
        "201":
          description: The token is in the header X-Subject-Token.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
            X-Subject-Token:
              required: true
              description: The token, to be sent as X-Auth-Token.
              schema: {type: string, minLength: 1}
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/IssuedToken'
        "400":
          $ref: '#/components/responses/KeystoneBadRequest'
        "401":
          $ref: '#/components/responses/KeystoneUnauthorized'
        "403":
          $ref: '#/components/responses/KeystoneForbidden'
        "404":
          $ref: '#/components/responses/KeystoneNotFound'
        "415":
          $ref: '#/components/responses/KeystoneBadEncoding'
        "429":
          $ref: '#/components/responses/KeystoneTooManyRequests'
        "500":
          $ref: '#/components/responses/KeystoneFailed'
        "503":
          $ref: '#/components/responses/KeystoneUnavailable'
    post:
      operationId: federateByPost
      tags: [identity]
      summary: Exchange an identity provider's bearer token for an unscoped token
      security: []
      responses:
        "201":
          description: The token is in the header X-Subject-Token.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
            X-Subject-Token:
              required: true
              description: The token, to be sent as X-Auth-Token.
              schema: {type: string, minLength: 1}
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/IssuedToken'
        "400":
          $ref: '#/components/responses/KeystoneBadRequest'
        "401":
          $ref: '#/components/responses/KeystoneUnauthorized'
        "403":
          $ref: '#/components/responses/KeystoneForbidden'
        "404":
          $ref: '#/components/responses/KeystoneNotFound'
        "415":
          $ref: '#/components/responses/KeystoneBadEncoding'
        "429":
          $ref: '#/components/responses/KeystoneTooManyRequests'
        "500":
          $ref: '#/components/responses/KeystoneFailed'
        "503":
          $ref: '#/components/responses/KeystoneUnavailable'
  /v3.0/OS-AUTH/id-token/tokens:
    post:
      operationId: exchangeToken
      tags: [tokens]
      summary: Exchange an ID token for a project-scoped, domain-scoped or unscoped token
      security: []
      parameters:
        - name: X-Idp-Id
          in: header
          description: Name of the identity provider that issued the ID token.
          schema: {type: string}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/TokenExchange'
      responses:
        "201":
          description: The token is in the header X-Subject-Token.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
            X-Subject-Token:
              required: true
              description: The token, to be sent as X-Auth-Token.
              schema: {type: string, minLength: 1}
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/IssuedToken'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /admin/v1/projects:
    get:
      operationId: listProjects
      tags: [operators]
      summary: List the projects
      description: Changes made through another node appear within seconds.
      parameters:
        - $ref: '#/components/parameters/IncludeUsage'
        - $ref: '#/components/parameters/IncludeHealth'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Cursor'
      responses:
        "200":
          description: A page of projects, by ID.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ProjectList'
        "400":
          $ref: '#/components/responses/Problem'
        "401":
          $ref: '#/components/responses/Problem'
        "403":
          $ref: '#/components/responses/Problem'
        "404":
          $ref: '#/components/responses/Problem'
        "415":
          $ref: '#/components/responses/Problem'
        "429":
          $ref: '#/components/responses/Problem'
        "500":
          $ref: '#/components/responses/Problem'
        "503":
          $ref: '#/components/responses/Problem'
    post:
      operationId: createProject
      tags: [operators]
      summary: Create a project
      parameters:
        - name: Idempotency-Key
          in: header
          description: |
            Makes retries safe. If its creator repeats the request with the same value, the response has the
            same project and first key for two minutes, and is 409 afterwards. Without `id`, the value
            determines the ID, so a different request with that value gets 409 while the project exists.
          schema: {type: string, pattern: '^[!-~]{1,255}$'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewProject'
      responses:
        "201":
          description: The project was created and is ready.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Project'
        "400":
          $ref: '#/components/responses/Problem'
        "401":
          $ref: '#/components/responses/Problem'
        "403":
          $ref: '#/components/responses/Problem'
        "404":
          $ref: '#/components/responses/Problem'
        "409":
          $ref: '#/components/responses/Problem'
        "415":
          $ref: '#/components/responses/Problem'
        "429":
          $ref: '#/components/responses/Problem'
        "500":
          $ref: '#/components/responses/Problem'
        "503":
          $ref: '#/components/responses/Problem'
  /admin/v1/projects/{project_id}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: showProject
      tags: [operators]
      summary: Show a project
      parameters:
        - $ref: '#/components/parameters/IncludeUsage'
        - $ref: '#/components/parameters/IncludeHealth'
      responses:
        "200":
          description: The project.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Project'
        "400":
          $ref: '#/components/responses/Problem'
        "401":
          $ref: '#/components/responses/Problem'
        "403":
          $ref: '#/components/responses/Problem'
        "404":
          $ref: '#/components/responses/Problem'
        "415":
          $ref: '#/components/responses/Problem'
        "429":
          $ref: '#/components/responses/Problem'
        "500":
          $ref: '#/components/responses/Problem'
        "503":
          $ref: '#/components/responses/Problem'
    patch:
      operationId: changeProject
      tags: [operators]
      summary: Update the name or limits of a project
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ProjectChange'
      responses:
        "200":
          description: The updated project.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Project'
        "400":
          $ref: '#/components/responses/Problem'
        "401":
          $ref: '#/components/responses/Problem'
        "403":
          $ref: '#/components/responses/Problem'
        "404":
          $ref: '#/components/responses/Problem'
        "415":
          $ref: '#/components/responses/Problem'
        "429":
          $ref: '#/components/responses/Problem'
        "500":
          $ref: '#/components/responses/Problem'
        "503":
          $ref: '#/components/responses/Problem'
    delete:
      operationId: deleteProject
      tags: [operators]
      summary: Delete a project and all its data
      description: |
        Success means that all project data is deleted. If the deletion cannot finish immediately, for
        example while a node is down, it continues in the background; retry until the request succeeds.
        Deleting a project that does not exist succeeds. With `tenants.auto_provision`, a request with a
        valid credential for the project recreates it, empty.
      responses:
        "204":
          $ref: '#/components/responses/Done'
        "400":
          $ref: '#/components/responses/Problem'
        "401":
          $ref: '#/components/responses/Problem'
        "403":
          $ref: '#/components/responses/Problem'
        "404":
          $ref: '#/components/responses/Problem'
        "415":
          $ref: '#/components/responses/Problem'
        "429":
          $ref: '#/components/responses/Problem'
        "500":
          $ref: '#/components/responses/Problem'
        "503":
          $ref: '#/components/responses/Problem'
  /admin/v1/projects/{project_id}/freeze:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    post:
      operationId: freezeProject
      tags: [operators]
      summary: Freeze a project
      description: |
        The project's clients get 503, and nothing in it runs except expiry. Success means that all nodes have
        finished the project's running work. If a node does not respond, the request fails, but the project
        stays frozen on the others.
      responses:
        "200":
          description: The project.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Project'}
        "400": {$ref: '#/components/responses/Problem'}
        "401": {$ref: '#/components/responses/Problem'}
        "403": {$ref: '#/components/responses/Problem'}
        "404": {$ref: '#/components/responses/Problem'}
        "415": {$ref: '#/components/responses/Problem'}
        "429": {$ref: '#/components/responses/Problem'}
        "500": {$ref: '#/components/responses/Problem'}
        "503": {$ref: '#/components/responses/Problem'}
  /admin/v1/projects/{project_id}/unfreeze:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    post:
      operationId: unfreezeProject
      tags: [operators]
      summary: Unfreeze a project
      description: |
        A project whose `move` is `moved` or `incoming` needs `force`, because another cluster may serve it.
      parameters:
        - {name: force, in: query, description: Unfreeze even if another cluster may serve the project., schema: {type: boolean, default: false}}
      responses:
        "200":
          description: The project.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Project'}
        "400": {$ref: '#/components/responses/Problem'}
        "401": {$ref: '#/components/responses/Problem'}
        "403": {$ref: '#/components/responses/Problem'}
        "404": {$ref: '#/components/responses/Problem'}
        "409": {$ref: '#/components/responses/Problem'}
        "415": {$ref: '#/components/responses/Problem'}
        "429": {$ref: '#/components/responses/Problem'}
        "500": {$ref: '#/components/responses/Problem'}
        "503": {$ref: '#/components/responses/Problem'}
  /admin/v1/projects/{project_id}/activate:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    post:
      operationId: activateProject
      tags: [operators]
      summary: End the hold of a project
      description: |
        The project starts to call its HTTP targets, SNS subscriptions over HTTP and alarm webhooks.
      responses:
        "200":
          description: The project.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Project'}
        "400": {$ref: '#/components/responses/Problem'}
        "401": {$ref: '#/components/responses/Problem'}
        "403": {$ref: '#/components/responses/Problem'}
        "404": {$ref: '#/components/responses/Problem'}
        "409": {$ref: '#/components/responses/Problem'}
        "415": {$ref: '#/components/responses/Problem'}
        "429": {$ref: '#/components/responses/Problem'}
        "500": {$ref: '#/components/responses/Problem'}
        "503": {$ref: '#/components/responses/Problem'}
  /admin/v1/health:
    get:
      operationId: showServiceHealth
      tags: [operators]
      summary: List what needs attention in all projects
      description: |
        The report comes from the latest sample, and from each node's count of requests. It has names, counts and states, and
        no message, failure reason, URL or secret. The response is 503 while no node has a recent sample.
      responses:
        "200":
          description: The problems, worst first.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServiceHealth'
        "400":
          $ref: '#/components/responses/Problem'
        "401":
          $ref: '#/components/responses/Problem'
        "403":
          $ref: '#/components/responses/Problem'
        "404":
          $ref: '#/components/responses/Problem'
        "415":
          $ref: '#/components/responses/Problem'
        "429":
          $ref: '#/components/responses/Problem'
        "500":
          $ref: '#/components/responses/Problem'
        "503":
          $ref: '#/components/responses/Problem'
  /admin/v1/cluster:
    get:
      operationId: showCluster
      tags: [operators]
      summary: Show cluster health and failure tolerance
      description: |
        Queries every node. A node that does not respond within two seconds is listed in
        `silent_members`. This operation also works without a quorum, provided that the caller's
        credential can be verified.
      responses:
        "200":
          description: The state of each node, and a summary.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Cluster'
        "400":
          $ref: '#/components/responses/Problem'
        "401":
          $ref: '#/components/responses/Problem'
        "403":
          $ref: '#/components/responses/Problem'
        "404":
          $ref: '#/components/responses/Problem'
        "415":
          $ref: '#/components/responses/Problem'
        "429":
          $ref: '#/components/responses/Problem'
        "500":
          $ref: '#/components/responses/Problem'
        "503":
          $ref: '#/components/responses/Problem'
  /admin/v1/cluster/members/{member}:
    parameters:
      - name: member
        in: path
        required: true
        description: The node name.
        schema: {type: string, minLength: 1, maxLength: 64}
    delete:
      operationId: removeMember
      tags: [operators]
      summary: Remove a permanently lost node
      description: |
        The node's replicas are rebuilt on other nodes. The node must be down, and at least three other
        nodes must be up (in three zones, if zones are configured), so start its replacement under a new
        name first. A node that returns under the same name with an empty data directory does not need
        to be removed.
      responses:
        "204":
          description: The node was removed.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
        "400":
          $ref: '#/components/responses/Problem'
        "401":
          $ref: '#/components/responses/Problem'
        "403":
          $ref: '#/components/responses/Problem'
        "404":
          $ref: '#/components/responses/Problem'
        "415":
          $ref: '#/components/responses/Problem'
        "429":
          $ref: '#/components/responses/Problem'
        "500":
          $ref: '#/components/responses/Problem'
        "503":
          $ref: '#/components/responses/Problem'
  /admin/v1/cluster/members/{member}/retire:
    parameters:
      - name: member
        in: path
        required: true
        description: The node name.
        schema: {type: string, minLength: 1, maxLength: 64}
    post:
      operationId: retireMember
      tags: [operators]
      summary: Retire a running node
      description: |
        Moves the node's replicas to other nodes, a few at a time, without downtime. The node's
        `raft_groups` shows how many remain. When none remain, the node stops and is removed from the
        cluster. Its name cannot be reused. At least three other nodes must be up (in three zones, if
        zones are configured). The request is idempotent.
      responses:
        "204":
          description: The retirement has started.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
        "400":
          $ref: '#/components/responses/Problem'
        "401":
          $ref: '#/components/responses/Problem'
        "403":
          $ref: '#/components/responses/Problem'
        "404":
          $ref: '#/components/responses/Problem'
        "415":
          $ref: '#/components/responses/Problem'
        "429":
          $ref: '#/components/responses/Problem'
        "500":
          $ref: '#/components/responses/Problem'
        "503":
          $ref: '#/components/responses/Problem'
  /admin/v1/audit:
    get:
      operationId: listServiceAudit
      tags: [operators]
      summary: List the audit records of operator requests and of rejections outside any project
      parameters:
        - $ref: '#/components/parameters/From'
        - $ref: '#/components/parameters/To'
        - $ref: '#/components/parameters/Action'
        - $ref: '#/components/parameters/Actor'
        - $ref: '#/components/parameters/RecordKind'
        - $ref: '#/components/parameters/RecordQueue'
        - $ref: '#/components/parameters/Order'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Cursor'
      responses:
        "200":
          description: A page of records.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AuditList'
        "400":
          $ref: '#/components/responses/Problem'
        "401":
          $ref: '#/components/responses/Problem'
        "403":
          $ref: '#/components/responses/Problem'
        "404":
          $ref: '#/components/responses/Problem'
        "415":
          $ref: '#/components/responses/Problem'
        "429":
          $ref: '#/components/responses/Problem'
        "500":
          $ref: '#/components/responses/Problem'
        "503":
          $ref: '#/components/responses/Problem'
  /admin/v1/audit/verify:
    get:
      operationId: verifyServiceAudit
      tags: [operators]
      summary: Verify the integrity of the service audit trail
      responses:
        "200":
          description: The verification result.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AuditReport'
        "400":
          $ref: '#/components/responses/Problem'
        "401":
          $ref: '#/components/responses/Problem'
        "403":
          $ref: '#/components/responses/Problem'
        "404":
          $ref: '#/components/responses/Problem'
        "415":
          $ref: '#/components/responses/Problem'
        "429":
          $ref: '#/components/responses/Problem'
        "500":
          $ref: '#/components/responses/Problem'
        "503":
          $ref: '#/components/responses/Problem'
  /openapi.yaml:
    get:
      operationId: document
      tags: [description]
      summary: Download this OpenAPI document
      security: []
      responses:
        "200":
          description: This document.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/yaml:
              schema: {type: object}
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/metrics:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: showMetrics
      tags: [metrics]
      summary: List metrics or query their history
      description: |
        Without `metric`, lists the available metrics. With `metric`, returns one series per metric and
        queue or group. Each point is the mean of a gauge or the last value of a total; null means no
        data, not zero. All samples are retained for 6 hours, and one per minute for 72 hours.
      parameters:
        - name: metric
          in: query
          description: Up to 10 metric IDs, repeated or comma-separated.
          style: form
          explode: true
          schema:
            type: array
            items: {type: string}
        - name: queue
          in: query
          description: Only this queue.
          schema:
            $ref: '#/components/schemas/QueueID'
        - name: queues
          in: query
          description: Up to 100 comma-separated queue IDs.
          schema: {type: string}
        - name: group
          in: query
          description: Only this consumer group.
          schema:
            $ref: '#/components/schemas/GroupID'
        - name: from
          in: query
          description: Start time in Unix milliseconds. Defaults to one hour before `to`.
          schema: {type: integer, format: int64, minimum: 0}
        - name: to
          in: query
          description: End time in Unix milliseconds. Defaults to now.
          schema: {type: integer, format: int64, minimum: 0}
        - name: step
          in: query
          description: Seconds between points. A series has at most 2000 points.
          schema: {type: integer, minimum: 1, maximum: 86400}
      responses:
        "200":
          description: The list of metrics, or the requested series.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Metrics'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/alarms:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: listAlarms
      tags: [alarms]
      summary: List the alarms of the project
      parameters:
        - name: format
          in: query
          description: Set to `prometheus` to export the alarms as a Prometheus rule file.
          schema: {type: string, enum: [json, prometheus], default: json}
      responses:
        "200":
          description: The alarms.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AlarmList'
            application/yaml:
              schema: {type: object, description: A Prometheus rule file.}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: createAlarm
      tags: [alarms]
      summary: Create an alarm
      description: |
        The alarm is evaluated separately for each selected queue or group. It fires when the metric has
        breached `threshold` for `for_seconds`, and resolves when it has been within `resolve_threshold`
        for `resolve_for_seconds`. Missing data does not change the state. Notifications are JSON
        CloudEvents, signed according to Standard Webhooks with the bytes of `secret` as the key.
        A secret of the form `whsec_BASE64` adds a second signature with the decoded key.
      parameters:
        - name: Idempotency-Key
          in: header
          description: |
            Makes retries safe. If its creator repeats the request with the same value, the response has the
            same alarm, as long as that exists.
          schema: {type: string, pattern: '^[!-~]{1,255}$'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewAlarm'
      responses:
        "201":
          description: The created alarm.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Alarm'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/alarms/{alarm_id}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/AlarmID'
    get:
      operationId: showAlarm
      tags: [alarms]
      summary: Show an alarm
      responses:
        "200":
          description: The alarm.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Alarm'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    put:
      operationId: replaceAlarm
      tags: [alarms]
      summary: Replace an alarm
      description: |
        A webhook without a secret keeps the secret stored for its URL.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewAlarm'
      responses:
        "200":
          description: The updated alarm.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Alarm'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: deleteAlarm
      tags: [alarms]
      summary: Delete an alarm
      responses:
        "204":
          $ref: '#/components/responses/Done'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/alarms/{alarm_id}/mute:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/AlarmID'
    post:
      operationId: muteAlarm
      tags: [alarms]
      summary: Mute the notifications of an alarm
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Mute'
      responses:
        "200":
          description: The alarm with its new `muted_until`.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Alarm'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/alarms/{alarm_id}/test:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/AlarmID'
    post:
      operationId: testAlarm
      tags: [alarms]
      summary: Send a test notification to every webhook
      responses:
        "200":
          description: The delivery result for each webhook.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Notifications'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/ProjectHeld'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/alarms/{alarm_id}/history:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/AlarmID'
    get:
      operationId: alarmHistory
      tags: [alarms]
      summary: List the state changes and notifications of an alarm
      description: |
        Entries are sorted newest first.
      responses:
        "200":
          description: The alarm history.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AlarmHistory'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/definitions:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: exportDefinitions
      tags: [queues]
      summary: Export definitions
      description: |
        Returns the project's queues, consumer groups, tags and alarms, without messages, access keys or secrets.
      responses:
        "200":
          description: The definitions, sorted by name.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Definitions'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: applyDefinitions
      tags: [queues]
      summary: Apply definitions
      description: |
        Validates the whole file, then creates and updates its objects. Without `prune`, no object is deleted, and omitted fields
        keep their values. Repeat the request until `remaining` is 0. The body is YAML or JSON of at most 1 MiB.
      parameters:
        - name: dry_run
          in: query
          description: Only validate the file and list the changes.
          schema: {type: boolean, default: false}
        - name: prune
          in: query
          description: |
            Removes the `extra` objects and fields of the file's owner. Send any value with `dry_run`, and then the `prune` of each
            response. If the removals have changed meanwhile, the request fails with 400 and changes nothing.
          schema: {type: string}
        - name: delete_messages
          in: query
          description: Confirms the loss of messages in the objects for which the dry run has shown some, and in groups with a target.
          schema: {type: boolean, default: false}
        - name: adopt
          in: query
          description: Takes over the objects that the file names from this owner, or from `none`.
          schema: {type: string}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Definitions'
          application/yaml:
            schema:
              $ref: '#/components/schemas/Definitions'
      responses:
        "200":
          description: The changes that the file required when the request began.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AppliedDefinitions'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/definitions/check:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    post:
      operationId: checkDefinitions
      tags: [queues]
      summary: Compare the project with definitions
      description: |
        A dry run of `applyDefinitions` that needs only the observe permission, and accepts secrets without a value. Without all secrets
        or without the manage permission, it compares neither secrets nor the passwords and query values of URLs.
      parameters:
        - {name: prune, in: query, description: Compare as for a run that prunes., schema: {type: boolean, default: false}}
        - {name: adopt, in: query, description: Compare as for a run that adopts from this owner., schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Definitions'}
          application/yaml:
            schema: {$ref: '#/components/schemas/Definitions'}
      responses:
        "200":
          description: The changes that the file requires.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/AppliedDefinitions'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/delete:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    post:
      operationId: deleteQueues
      tags: [queues]
      summary: Delete several queues
      description: |
        Each queue is deleted independently and has its own result.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/DeleteQueues'
      responses:
        "200":
          description: The result for each queue.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DeletedQueues'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/messages/{sequence}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/Sequence'
    get:
      operationId: showMessage
      tags: [messages]
      summary: Show a message and its state in each group
      description: |
        Also shows a message that has been consumed but is still stored, or that remains only as a dead letter.
        A message that has moved to a dead-letter queue needs the permission to read that queue.
      parameters:
        - $ref: '#/components/parameters/Explain'
      responses:
        "200":
          description: The message.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/MessageHistory'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/messages/by-id/{message_id}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - name: message_id
        in: path
        required: true
        description: The ID that a REST, SQS or SNS send returned, or the ID of a copy, in lower or upper case.
        schema: {type: string}
    get:
      operationId: locateMessage
      tags: [messages]
      summary: Find a message by its ID, and show its outcome in each group
      description: |
        Searches the queue, its delayed messages, its dead letters and its redriven messages, newest
        first and within bounds. It also finds a message by the ID that it had before it was copied or
        redriven. It needs the `inspect` or `consume` permission, and returns `message` only with `inspect`.
        It omits `message` if that has moved to a dead-letter queue that the caller may not read.
      parameters:
        - $ref: '#/components/parameters/Explain'
        - name: cursor
          in: query
          description: The `next` value of the previous response.
          schema: {type: string}
      responses:
        "200":
          description: The result of the search, also if the message was not found.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/MessageLocation'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/delayed/{message_id}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - name: message_id
        in: path
        required: true
        description: The ID that a REST, SQS or SNS send returned, in lower or upper case.
        schema: {type: string}
    delete:
      operationId: cancelMessage
      tags: [messages]
      summary: Cancel a delayed message
      description: |
        Needs the permission to send. After 204 the message is never delivered, and a repeated request gets
        204 for 24 hours. 409 means that nothing was cancelled: the message is already due, or was purged, or
        the queue never had it. A missing message gets 404 only if it has a delay above 15 minutes and would
        not be due yet. After a 5xx response, repeat the request. A message that waits for a FIFO queue's own
        delay is already in the queue, and does not count as delayed.
      responses:
        "204": {$ref: '#/components/responses/Done'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "409": {$ref: '#/components/responses/TooLate'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/purge:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: purgeQueue
      tags: [queues]
      summary: Purge messages
      description: |
        Messages sent during the purge are kept. Purging a backlog affects only that group: the queue
        retains the messages. `dry_run` counts messages without purging them. Purging a queue or a
        backlog also removes redriven messages. A purged in-flight message no longer blocks its group key.
        `dead_letters` are those that peekMessages lists, except in dead-letter queues that the caller does not manage.
        `cause` and `filter` also need the inspect or consume permission.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Purge'
      responses:
        "200":
          description: The number of messages purged.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Purged'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/redrive:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: redriveDeadLetters
      tags: [dead letters]
      summary: Redrive dead letters
      description: |
        Starts a job that moves the existing dead letters, except those that are in flight or
        acknowledged. Each message is stored at the target before its dead letter is removed, so a node
        failure can cause a duplicate. Selecting dead letters by anything but their sequence or ID also needs
        the inspect or consume permission, even in a dry run.

        The target `group` redelivers them only to their original group, ahead of the queue's messages.
        The target `queue` sends them as new messages, which all groups receive.

        A group's dead letters include its messages in its dead-letter queue, if the caller manages that queue.
        Without `group_id`, the queue must be a dead-letter queue, and each of its dead letters returns to its own
        group or queue. That includes the messages that have failed in the dead-letter queue itself, unless `sequences` is given.
        The target `other` needs the consume permission on the queue, and on its dead-letter queue if that is included.
        The other targets return a subscription's dead letter only to that subscription.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Redrive'
      responses:
        "200":
          description: The result of a dry run.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Job'
        "202":
          description: The job has started.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Job'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/state:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: showProjectState
      tags: [queues]
      summary: Show the project's account number, and whether it is frozen or held
      description: |
        This is the only operation of a project that works while it is frozen.
      responses:
        "200":
          description: The state of the project.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ProjectState'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/health:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: showHealth
      tags: [groups]
      summary: List the state of every consumer group
      description: |
        Counts are current. States come from the latest sample. The `groups` event has the same items.
      parameters:
        - {name: queue_id, in: query, description: Only the groups of this queue., schema: {type: string}}
      responses:
        "200":
          description: The groups that the caller may observe.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Health'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/topics:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: listTopics
      tags: [topics]
      summary: List topics
      parameters:
        - {name: name, in: query, description: Lists only the one with this name or ID., schema: {type: string}}
      responses:
        "200":
          description: The topics that the caller may observe, newest first.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TopicList'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: createTopic
      tags: [topics]
      summary: Create a topic
      description: |
        Like the SNS action CreateTopic, except that an existing name is an error, and a name that ends in `.fifo` implies FifoTopic.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewTopic'}
      responses:
        "201":
          description: The new topic.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CreatedQueue'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/topics/{queue_id}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    get:
      operationId: showTopic
      tags: [topics]
      summary: Show a topic
      responses:
        "200":
          description: The topic. Its name has no `topic:` prefix.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queue'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
    patch:
      operationId: setTopicAttributes
      tags: [topics]
      summary: Update SNS attributes
      description: |
        Like the SNS action SetTopicAttributes, for several attributes at once.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SQSAttributeChange'}
      responses:
        "200":
          description: The updated topic.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queue'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: deleteTopic
      tags: [topics]
      summary: Delete a topic with its subscriptions and messages
      responses:
        "204":
          description: The topic is deleted.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/topics/{queue_id}/subscriptions:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    get:
      operationId: listSubscriptions
      tags: [topics]
      summary: List a topic's SNS subscriptions
      responses:
        "200":
          description: The subscriptions, by name.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SubscriptionList'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: subscribe
      tags: [topics]
      summary: Subscribe a queue or a URL
      description: |
        Like the SNS action Subscribe, except that an endpoint that is already subscribed is an error. A URL must confirm the subscription.
        Requires `manage` and `consume` on the topic, and `manage` on the subscribed and dead-letter queues.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewSubscription'}
      responses:
        "201":
          description: The new subscription.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/UpdatedGroup'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/topics/{queue_id}/subscriptions/{group_id}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    patch:
      operationId: setSubscriptionAttributes
      tags: [topics]
      summary: Update a subscription
      description: |
        Like the SNS action SetSubscriptionAttributes, for several attributes at once.
        Requires `manage` and `consume` on the topic, and `manage` on the subscribed and dead-letter queues.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SubscriptionChange'}
      responses:
        "200":
          description: The updated subscription.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/UpdatedGroup'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: unsubscribe
      tags: [topics]
      summary: Delete a subscription
      responses:
        "204":
          description: The subscription is deleted.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/sqs-queues:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    post:
      operationId: createSQSQueue
      tags: [queues]
      summary: Create an SQS queue
      description: |
        Like the SQS action CreateQueue, except that an existing name is an error. Also creates the consumer
        group `sqs`.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewSQSQueue'}
      responses:
        "201":
          description: The new queue.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CreatedQueue'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/sqs-attributes:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    patch:
      operationId: updateSQSAttributes
      tags: [queues]
      summary: Update SQS attributes
      description: |
        Like the SQS action SetQueueAttributes. An empty RedrivePolicy removes the policy.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SQSAttributeChange'}
      responses:
        "200":
          description: The updated queue.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queue'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/redrive-to-source:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: redriveToSource
      tags: [messages]
      summary: Redrive an SQS dead-letter queue
      description: |
        Like the SQS action StartMessageMoveTask; redriveDeadLetters can also select and count. The caller also needs the manage permission on the
        destinations and, with `queue_id`, the consume permission on this queue.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SourceRedrive'}
      responses:
        "202":
          description: The job has started.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Job'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/dead-letter-causes:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    get:
      operationId: listDeadLetterCauses
      tags: [messages]
      summary: Count dead letters by cause
      description: |
        A cause is the first line of the failure reason with numbers and IDs masked. The scan starts at the
        oldest dead letter and stops after 100,000 dead letters, 5,000 distinct causes, 256 MiB or 8 seconds.
        It covers the dead letters that peekMessages lists.
      parameters:
        - {name: group_id, in: query, description: Only the dead letters of this group., schema: {type: string}}
      responses:
        "200":
          description: The most frequent causes.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Causes'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/filter-test:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: testFilter
      tags: [messages]
      summary: Test whether a filter matches a message
      description: |
        Evaluates a CEL filter, an SNS filter policy or a group's own filter on one message, and explains the result.
        Nothing is sent or consumed. Testing a stored message needs the `inspect` or `consume` permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/FilterTest'}
      responses:
        "200":
          description: The result.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/FilterTestResult'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/shared-topics:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    get:
      operationId: listSharedTopics
      tags: [topics]
      summary: List the queue's subscriptions to topics of other projects
      description: A subscription that the topic's project has created is listed after its first delivery.
      responses:
        "200":
          description: The subscriptions, sorted by account and topic.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SharedTopicList'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/shared-topics/{topic_arn}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - {name: topic_arn, in: path, required: true, schema: {type: string}, description: 'The ARN of a topic in another project, with any region.'}
    put:
      operationId: subscribeQueue
      tags: [topics]
      summary: Subscribe the queue to a topic of another project
      description: |
        Creates the subscription, or changes the given attributes. The topic's policy must allow `sns:Subscribe`, or the response is 404.
        Messages wait until the queue's policy allows the topic. Requires `manage` and `consume` on the project.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SubscriptionChange'}
      responses:
        "204":
          description: The queue is subscribed.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: unsubscribeQueue
      tags: [topics]
      summary: Delete the queue's subscription to a topic of another project
      description: Needs no grant. Requires `manage` on the project.
      responses:
        "204":
          description: The queue is not subscribed.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/share:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: shareQueue
      tags: [queues]
      summary: Share a queue or topic with another project
      description: |
        Adds one statement for each use to the access policy, and keeps all other statements. A repeated request changes nothing.
        The uses `receive` and `subscribe` also require the consume permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Share'}
      responses:
        "200":
          description: The result of the change.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SharingResult'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/unshare:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: unshareQueue
      tags: [queues]
      summary: Stop sharing a queue or topic with another project
      description: |
        Removes the statements that `shareQueue` has added, and deletes the subscriptions in `delete_subscriptions` with their messages.
        Other subscriptions are kept. A dry run lists them all. Statements that were written by hand are kept, and reported.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Unshare'}
      responses:
        "200":
          description: The result of the change.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SharingResult'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/policy-test:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: testPolicy
      tags: [queues]
      summary: Explain whether the access policy denies a request
      description: |
        Evaluates the `Policy` of a queue or topic for one action, and gives the result of each statement. The caller's permissions
        are not considered. Any operation on a queue or topic fails with 403 if its policy denies it; the message names the statement.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PolicyTest'}
      responses:
        "200":
          description: The result.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PolicyTestResult'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/blocked-keys:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    get:
      operationId: listBlockedKeys
      tags: [groups]
      summary: List blocked group keys and the last failure
      description: |
        A group key of a FIFO queue is blocked while its first unsettled message has failed at least once.
      responses:
        "200":
          description: The keys that have been blocked the longest.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/BlockedKeys'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/messages/{sequence}/skip:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
      - $ref: '#/components/parameters/Sequence'
    post:
      operationId: skipMessage
      tags: [messages]
      summary: Skip one message
      description: |
        Settles a waiting, in-flight or redriven message for this group. Its group key is freed even if a
        consumer is still processing it. Responds with 404 if the message is not in the backlog.
      responses:
        "204": {$ref: '#/components/responses/Done'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/messages/{sequence}/dead-letter:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
      - $ref: '#/components/parameters/Sequence'
    post:
      operationId: deadLetterMessage
      tags: [messages]
      summary: Dead-letter one message
      description: |
        Like skipping, but first stores the message as a dead letter, or in the dead-letter queue of an SQS
        group. Dead-lettering must be enabled. After a 5xx response the message may be in both places; repeat
        the request.
      requestBody:
        required: false
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ManualDeadLetter'}
      responses:
        "204": {$ref: '#/components/responses/Done'}
        "400": {$ref: '#/components/responses/BadRequest'}
        "401": {$ref: '#/components/responses/Unauthorized'}
        "403": {$ref: '#/components/responses/Forbidden'}
        "404": {$ref: '#/components/responses/NotFound'}
        "415": {$ref: '#/components/responses/BadEncoding'}
        "429": {$ref: '#/components/responses/TooManyRequests'}
        "500": {$ref: '#/components/responses/Failed'}
        "503": {$ref: '#/components/responses/Unavailable'}
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/consumers:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    get:
      operationId: listConsumers
      tags: [groups]
      summary: List the consumers of a group and their in-flight messages
      description: |
        Returns one entry per caller and address, most recently active first. Dead-letter consumers are
        not included.

        Nodes track consumers in memory, for an hour after the last poll or acknowledgement and while
        they have messages in flight. Each node tracks up to 100 callers per group (10,000 in total) and
        2,000 batches per group (20,000 in total). A restart clears this data, and a node that does not
        respond within a second is omitted. A message acknowledged through a different node counts as in
        flight for another second or two. A message delivered before a seek counts until its visibility
        timeout expires.
      responses:
        "200":
          description: The consumers.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Consumers'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/position:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    post:
      operationId: moveGroup
      tags: [groups]
      summary: Seek a consumer group to a new position
      description: |
        Invalidates the receipt handles of in-flight messages and resets failure counts. Dead letters
        are kept. `dry_run` reports the effect without seeking. In a group with a filter or tags, seeking
        to a sequence or time also needs the inspect or consume permission.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Move'
      responses:
        "200":
          description: The effect of the seek.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/MoveResult'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/bulk/messages:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: bulkSendMessages
      tags: [messages]
      security: [{token: []}, {bearer: []}, {signature: []}, {session: []}, {basic: []}]
      summary: Send up to 1,000 messages
      description: |
        Like `sendMessages`, with a request body of up to 2 MiB and up to 524288 bytes per message.
        A request above a limit stores nothing. It counts as one request for rate limits.
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/BulkSend'
      responses:
        "201":
          description: The outcome of each message in the order of the request.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/BulkSendResult'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/KeyReused'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/bulk/import:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: importMessages
      tags: [messages]
      security: [{token: []}, {bearer: []}, {signature: []}, {session: []}, {basic: []}]
      summary: Send exported messages
      description: |
        Like `bulkSendMessages`, but accepts every message that a queue can store, including the SQS and SNS messages
        above 512 KiB. The request body can have 2,228,224 bytes, and a message 2,158,592 as stored.
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/BulkSend'
      responses:
        "201":
          description: The outcome of each message in the order of the request.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/BulkSendResult'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/KeyReused'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/bulk/lines:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: sendLines
      tags: [messages]
      security: [{token: []}, {bearer: []}, {signature: []}, {session: []}, {basic: []}]
      summary: Send each line as a message
      description: |
        Takes up to 500,000 lines in up to 16 MiB, before and after decompression. With a JSON content type, each line
        is one JSON value. With any other, each line becomes a string. Empty lines are skipped. A bad line is stored with
        attributes that mark it, and a line that exceeds 524288 bytes as a message is split.

        The messages are stored in order, in parts of up to 1,000. A 4xx stores nothing. After a 5xx, the first parts may
        be stored. A full storage quota gets 429 with `DMS.10240020`, and a body that is not text gets 415.
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
        - name: split_arrays
          in: query
          description: |
            Read the body as JSON, and store each element of an array as a message. An array that is too large for one
            message is always split.
          schema: {type: boolean, default: false}
        - name: Content-Encoding
          in: header
          schema: {type: string, enum: [gzip, x-gzip, identity]}
      requestBody:
        content:
          text/plain:
            schema: {type: string}
          application/x-ndjson:
            schema: {type: string}
      responses:
        "201":
          description: All lines are fsynced on a quorum of replicas.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [stored, invalid_utf8]
                properties:
                  stored: {type: integer, format: int64}
                  invalid_utf8:
                    type: integer
                    format: int64
                    description: Lines in which invalid UTF-8 was replaced. Their attribute `original_base64` has the original.
                  invalid_json:
                    type: integer
                    format: int64
                    description: Lines that are not JSON, and were stored as strings with the attribute `invalid_json`. Omitted if 0.
                  split:
                    type: integer
                    format: int64
                    description: Lines that were stored in pieces, with the attributes `split_id`, `split_index` and `split_count`. Omitted if 0.
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/KeyReused'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/bulk/messages:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    get:
      operationId: bulkConsumeMessages
      tags: [messages]
      summary: Consume up to 100 messages
      description: |
        Like `consumeMessages`. A response has up to 512 KiB of messages, or one larger message.
        One request to `ack` or `extend` takes all of its receipt handles.
      parameters:
        - $ref: '#/components/parameters/BulkMaxMsgs'
        - $ref: '#/components/parameters/TimeWait'
        - $ref: '#/components/parameters/AckWait'
        - $ref: '#/components/parameters/OnTimeout'
        - $ref: '#/components/parameters/Tag'
        - $ref: '#/components/parameters/TagType'
        - $ref: '#/components/parameters/Include'
      responses:
        "200":
          description: Messages in acknowledgement order, or an empty array if the poll timed out.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/BulkDeliveries'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/bulk/deadletters:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    get:
      operationId: bulkConsumeDeadLetters
      tags: [dead letters]
      summary: Consume up to 100 dead letters
      description: |
        Like `consumeDeadLetters`, with the limits of `bulkConsumeMessages`.
      parameters:
        - $ref: '#/components/parameters/BulkMaxMsgs'
        - $ref: '#/components/parameters/TimeWait'
        - $ref: '#/components/parameters/AckWait'
        - $ref: '#/components/parameters/OnTimeout'
        - $ref: '#/components/parameters/Include'
      responses:
        "200":
          description: Dead letters in the order in which they must be acknowledged.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/BulkDeadDeliveries'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/extend:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    post:
      operationId: extendMessages
      tags: [messages]
      summary: Extend the visibility timeout of messages
      description: |
        Returns a new receipt handle for each message, valid for `ack_wait` seconds from now. The old
        handle keeps its original expiry. A delivery can stay in flight for 12 hours in total.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Extend'
      responses:
        "200":
          description: The new receipt handles, in request order.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Extended'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/deadletters/extend:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    post:
      operationId: extendDeadLetters
      tags: [dead letters]
      summary: Extend the visibility timeout of dead letters
      description: |
        Returns a new receipt handle for each message, valid for `ack_wait` seconds from now. The old
        handle keeps its original expiry. A delivery can stay in flight for 12 hours in total.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Extend'
      responses:
        "200":
          description: The new receipt handles, in request order.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Extended'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/events:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: streamEvents
      tags: [events]
      summary: Stream project changes
      description: |
        A stream of server-sent events (HTML, section 9.2). Changes are reported within about a second,
        at most once per second. The events `queues`, `groups`, `alarms`, `jobs` and `status` carry
        LiveQueues, LiveGroups, LiveAlarms, LiveJobs and LiveStatus. The first event of each type is a
        snapshot with `full` set; later events list changed and removed items. Unavailable data is
        omitted, and `status` marks its event type as stale.

        A client that reconnects with `Last-Event-ID` receives the missed events or a new snapshot. A
        keep-alive comment is sent every 15 seconds. The service sends `bye` (LiveEnd) before it closes
        the stream: after an hour, when the node stops, or within seconds after the caller's access key
        is deleted or token is revoked. A caller with per-queue permissions receives events for those
        queues only.
      parameters:
        - name: seconds
          in: query
          description: Maximum duration of the stream in seconds.
          schema: {type: integer, minimum: 1, maximum: 3600}
        - name: Last-Event-ID
          in: header
          description: The ID of the last event received.
          schema: {type: string, maxLength: 64}
      responses:
        "200":
          description: The events.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            text/event-stream: {}
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/jobs:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: listJobs
      tags: [jobs]
      summary: List jobs, newest first
      description: |
        Finished jobs are listed for a week.
      parameters:
        - name: queue_id
          in: query
          description: Only the jobs of this queue.
          schema: {type: string}
      responses:
        "200":
          description: The jobs.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/JobList'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/jobs/{job_id}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/JobID'
    get:
      operationId: showJob
      tags: [jobs]
      summary: Show a job
      responses:
        "200":
          description: The job.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Job'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/jobs/{job_id}/cancel:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/JobID'
    post:
      operationId: cancelJob
      tags: [jobs]
      summary: Cancel a job
      description: |
        Messages already moved are not moved back. Cancelling a finished job has no effect.
      responses:
        "200":
          description: The job.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Job'
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
components:
  securitySchemes:
    token:
      type: apiKey
      in: header
      name: X-Auth-Token
      description: A token issued by DMS, or an access token from the identity provider.
    bearer:
      type: http
      scheme: bearer
      bearerFormat: JWT
    signature:
      type: apiKey
      in: header
      name: Authorization
      description: A signature made with an access key, SDK-HMAC-SHA256 or V11-HMAC-SHA256.
    basic:
      type: http
      scheme: basic
      description: The ID and secret of an access key with `basic_auth`. Only over TLS or loopback, and not from browsers.
    session:
      type: apiKey
      in: cookie
      name: __Host-dms-session
      description: A console session cookie. Cross-site requests are rejected.
  parameters:
    IncludeStorage:
      name: include_storage
      in: query
      description: Also return the storage quota and its usage.
      schema: {type: boolean, default: false}
    IncludeTopics:
      name: include_topics
      in: query
      description: Also return the limits on topics and subscriptions, and the number of topics.
      schema: {type: boolean, default: false}
    IncludeLimits:
      name: include_limits
      in: query
      description: Also return the alarm quota, the number of alarms, and the limits on sends, delays and groups.
      schema: {type: boolean, default: false}
    IncludeRates:
      name: include_rates
      in: query
      description: Also return the rate quotas, and the project's traffic and rejections on all nodes.
      schema: {type: boolean, default: false}
    IncludeHealth:
      name: include_health
      in: query
      description: Also return each project's traffic and, from the latest sample, its health.
      schema: {type: boolean, default: false}
    IncludeUsage:
      name: include_usage
      in: query
      description: Also return each project's usage.
      schema: {type: boolean, default: false}
    ProjectID:
      name: project_id
      in: path
      required: true
      schema: {type: string, pattern: '^[0-9a-f]{32}$'}
    QueueID:
      name: queue_id
      in: path
      required: true
      description: |
        The ID, the name or the ARN of a queue or topic. A text in the form of an ID is never a name. Below `/queues`, the name of a topic
        starts with `topic:`. The ARN of another project's queue is valid for sending, cancelling, consuming, acknowledging and extending.
      schema: {type: string, pattern: '^(topic:|arn:[\w-]{1,32}:s[qn]s:[\w-]{0,32}:[0-9]{12}:)?[\w-]{1,256}(\.fifo)?$'}
    GroupID:
      name: group_id
      in: path
      required: true
      description: The ID or the name of a group. The name of a subscribed queue stands for its subscription. The group of another project's queue is `sqs`.
      schema: {type: string, pattern: '^[\w-]{1,256}(\.fifo)?$'}
    AccessKeyID:
      name: access_key_id
      in: path
      required: true
      schema: {type: string}
    IncludeSQS:
      name: include_sqs
      in: query
      description: Whether to include sqs_url, sqs_arn, dead_letter_queue and dead_letter_sources.
      schema: {type: boolean, default: false}
    IncludeDeadletter:
      name: include_deadletter
      in: query
      description: Whether to include dead-letter fields. Case-insensitive.
      schema: {type: boolean, default: false}
    IncludeMessagesNum:
      name: include_messages_num
      in: query
      description: Whether to count messages; all counters are 0 otherwise.
      schema: {type: boolean, default: true}
    IncludeOutcomes:
      name: include_outcomes
      in: query
      description: Whether to include each group's `outcomes`.
      schema: {type: boolean, default: false}
    IncludeMessagesNumIgnored:
      name: include_messages_num
      in: query
      description: Has no effect; messages are always counted.
      schema: {type: boolean, default: false}
    PageSize:
      name: page_size
      in: query
      description: Groups per page. Paging needs current_page as well.
      schema: {type: integer, format: int64, minimum: 1}
    CurrentPage:
      name: current_page
      in: query
      description: Page to show; the first is 1.
      schema: {type: integer, format: int64, minimum: 1}
    From:
      name: from
      in: query
      description: Only records created at or after this time.
      schema: {type: string, format: date-time}
    To:
      name: to
      in: query
      description: Only records created before this time.
      schema: {type: string, format: date-time}
    Action:
      name: action
      in: query
      description: Only records with one of these comma-separated operationIds.
      schema: {type: string}
    Actor:
      name: actor
      in: query
      description: Only records of this subject, access key or client.
      schema: {type: string}
    RecordKind:
      name: kind
      in: query
      description: Only records of this kind.
      schema: {type: string, enum: [change, refusal, use]}
    RecordQueue:
      name: queue
      in: query
      description: Only records that name this queue as changed, browsed, or the destination of messages. It may have been deleted.
      schema: {$ref: '#/components/schemas/QueueID'}
    Order:
      name: order
      in: query
      schema: {type: string, enum: [newest, oldest], default: newest}
    Limit:
      name: limit
      in: query
      schema: {type: integer, minimum: 1, maximum: 200, default: 50}
    Cursor:
      name: cursor
      in: query
      description: The `next` value of the previous page. Repeat the other parameters.
      schema: {type: string}
    BulkMaxMsgs:
      name: max_msgs
      in: query
      schema: {type: integer, minimum: 1, maximum: 100, default: 100}
    MaxMsgs:
      name: max_msgs
      in: query
      schema: {type: integer, minimum: 1, maximum: 10, default: 10}
    TimeWait:
      name: time_wait
      in: query
      description: Seconds to wait for the first message.
      schema: {type: integer, minimum: 1, maximum: 60, default: 3}
    AckWait:
      name: ack_wait
      in: query
      description: Visibility timeout in seconds, up to 12 hours. Unacknowledged messages are redelivered when it expires.
      schema: {type: integer, minimum: 0, maximum: 43200, default: 30}
    OnTimeout:
      name: on_timeout
      in: query
      description: |
        What the end of the visibility timeout means. `fail` counts a failed attempt. `release` counts none, for a
        client that only looks at messages.
      schema: {type: string, enum: [fail, release], default: fail}
    Tag:
      name: tag
      in: query
      description: |
        Consume only messages with these tags (up to 3, repeated or comma-separated). A group's first
        consume request fixes its tag filter until the next seek.
      style: form
      explode: true
      schema:
        type: array
        items: {type: string}
    TagType:
      name: tag_type
      in: query
      description: Whether a message needs one of the tags or all of them. `group`, without `tag`, uses the group's filter and does not fix one.
      schema: {type: string, enum: [or, and, group], default: or}
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: |
        Makes retries safe. The same request with the same key within two minutes is stored once and
        gets the original response. A different request with that key is rejected.
      schema: {type: string, pattern: '^[!-~]{1,255}$'}
    AlarmID:
      name: alarm_id
      in: path
      required: true
      schema: {type: string, pattern: '^[0-9a-f]{32}$'}
    Explain:
      name: explain
      in: query
      description: Add a `reason` to the groups that have filtered out or skipped the message.
      schema: {type: boolean, default: false}
    Sequence:
      name: sequence
      in: path
      required: true
      description: The message's sequence number in its queue, starting at 1.
      schema:
        type: integer
        format: int64
        minimum: 1
    JobID:
      name: job_id
      in: path
      required: true
      schema:
        type: string
        format: uuid
    Include:
      name: include
      in: query
      description: Additional data to return with each message.
      schema: {type: string, enum: [meta]}
  headers:
    RequestID:
      required: true
      description: Identifies the request in the service logs. A valid ID sent by the client is preserved.
      schema: {type: string, pattern: '^[A-Za-z0-9._-]{8,64}$'}
    RetryAfter:
      required: true
      description: Seconds to wait before retrying.
      schema: {type: string, pattern: '^[0-9]+$'}
    Authenticate:
      required: true
      schema: {type: string}
  responses:
    KeystoneBadRequest:
      description: The request is invalid.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/KeystoneError'
    KeystoneUnauthorized:
      description: The credential is missing or not valid.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
        WWW-Authenticate:
          $ref: '#/components/headers/Authenticate'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/KeystoneError'
    KeystoneForbidden:
      description: The caller lacks permission.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/KeystoneError'
    KeystoneNotFound:
      description: The resource was not found.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/KeystoneError'
    KeystoneBadEncoding:
      description: The Content-Encoding is not supported.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/KeystoneError'
    KeystoneTooManyRequests:
      description: Too many requests.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
        Retry-After:
          $ref: '#/components/headers/RetryAfter'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/KeystoneError'
    KeystoneFailed:
      description: Internal error.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/KeystoneError'
    KeystoneUnavailable:
      description: The service is temporarily unavailable.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
        Retry-After:
          $ref: '#/components/headers/RetryAfter'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/KeystoneError'
    Done:
      description: Success, with no content.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
    BadRequest:
      description: The request was rejected and had no effect.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    KeyReused:
      description: |
        The idempotency key was used for a different request in the last two minutes, or its messages
        have since been purged. Nothing was stored.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    TooLate:
      description: Nothing was cancelled, because the message is already due, or was purged, or the queue never had it.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    ProjectHeld:
      description: The project is held, and calls no webhook.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    Unauthorized:
      description: The credential is missing, invalid or for another project.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
        WWW-Authenticate:
          $ref: '#/components/headers/Authenticate'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    Forbidden:
      description: The caller's role does not permit the operation.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    NotFound:
      description: There is no such queue, group or tag in the project.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    BadEncoding:
      description: The Content-Encoding is not supported.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    TooManyRequests:
      description: The project or client address exceeded a rate or concurrency limit.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
        Retry-After:
          $ref: '#/components/headers/RetryAfter'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    Failed:
      description: Internal error.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    Unavailable:
      description: The service is temporarily unavailable. The request may have been applied.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
        Retry-After:
          $ref: '#/components/headers/RetryAfter'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    Problem:
      description: The request was rejected or failed.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/problem+json:
          schema:
            $ref: '#/components/schemas/Problem'
  schemas:
    Problem:
      type: object
      description: RFC 9457 problem details.
      additionalProperties: false
      required: [type, title, status, detail, code, request_id]
      properties:
        type: {type: string, const: 'about:blank'}
        title: {type: string, minLength: 1}
        status: {type: integer, minimum: 400, maximum: 599}
        detail: {type: string, minLength: 1}
        code: {type: string, pattern: '^[a-z_]+$'}
        request_id: {type: string, minLength: 8}
    ProjectLimits:
      type: object
      additionalProperties: false
      properties:
        queues: {type: integer, minimum: 0, maximum: 5000}
        groups_per_queue: {type: integer, minimum: 1, maximum: 100}
        stored_bytes: {type: integer, format: int64, minimum: 1048576}
        topics: {type: integer, minimum: 0, maximum: 5000}
        subscriptions_per_topic: {type: integer, minimum: 0, maximum: 200, description: Also limits the groups with a target of each queue.}
        alarms: {type: integer, minimum: 0, maximum: 5000, description: 0 or absent if monitoring.alarms_per_project applies.}
        requests_per_second:
          type: integer
          minimum: 0
          maximum: 1000000
          description: |
            Requests that send or publish messages, on all nodes together; 0 or absent means no quota. Receiving and settling
            messages is exempt. Other requests have a separate allowance of this size, but of at least 100.
        bytes_per_second:
          type: integer
          format: int64
          minimum: 0
          description: Bytes of the requests that send or publish messages, on all nodes together; 0 or absent means no quota. Otherwise it is at least 1024.
    Project:
      type: object
      additionalProperties: false
      required: [id, name, limits]
      properties:
        id: {type: string, pattern: '^[0-9a-f]{32}$'}
        name: {type: string}
        account: {type: string, pattern: '^[0-9]{12}$', description: The account number that ARNs and policies use.}
        health: {$ref: '#/components/schemas/ProjectHealth'}
        traffic: {$ref: '#/components/schemas/Traffic'}
        limits:
          allOf:
            - $ref: '#/components/schemas/ProjectLimits'
            - required: [queues, groups_per_queue, stored_bytes]
        frozen: {type: boolean, description: Present while the project is frozen.}
        held: {type: boolean, description: Present while the project is held.}
        move:
          type: string
          enum: [outgoing, moved, incoming]
          description: Present while a move keeps the project frozen, as its source, as its handed-over source, or as its copy.
        usage:
          type: object
          description: Present with include_usage, unless the project's storage is unavailable.
          additionalProperties: false
          required: [queues, stored_bytes]
          properties:
            queues: {type: integer, format: int64, minimum: 0}
            topics: {type: integer, format: int64, minimum: 0}
            stored_bytes: {type: integer, format: int64, minimum: 0}
        access_key:
          $ref: '#/components/schemas/AccessKeyWithSecret'
    Traffic:
      type: object
      description: The requests of a project on all nodes. The rates are averages of the last ten seconds.
      additionalProperties: false
      required: [requests_per_second, sends_per_second, sent_bytes_per_second, rejected_per_second, recently_rejected, recently_rate_limited]
      properties:
        requests_per_second: {type: number, description: 'All requests, including rejected ones.'}
        sends_per_second: {type: number, description: Requests that send or publish messages and were within the rate quotas.}
        sent_bytes_per_second: {type: number, description: The bytes of those requests.}
        rejected_per_second: {type: number, description: 'Requests rejected for a rate, concurrency or memory limit, and sends rejected for a storage limit.'}
        recently_rejected: {type: integer, format: int64, description: Such rejections in the last 15 minutes.}
        recently_rate_limited: {type: integer, format: int64, description: Those among them that exceeded a rate quota of the project.}
    ProjectHealth:
      type: object
      description: Present with include_health, unless there is no recent sample of the project.
      additionalProperties: false
      required: [health, problems, backlog, dead_letters]
      properties:
        health: {type: string, description: 'The `health` of the project''s worst problem, or `healthy`.'}
        rank: {type: integer, format: int64, description: Orders projects by health. A higher number is worse; absent if healthy.}
        problems: {type: integer, format: int64}
        backlog: {type: integer, format: int64, description: 'The unsettled messages of all groups, and the messages of queues without a group.'}
        dead_letters: {type: integer, format: int64}
        busiest_queue: {type: string, description: 'The queue or topic with the most requests in the last minute. A topic has the prefix `topic:`.'}
    ServiceHealth:
      type: object
      additionalProperties: false
      required: [sampled_at, missing_nodes, projects, queues, total, problems, busiest]
      properties:
        sampled_at: {type: string, format: date-time}
        missing_nodes: {type: integer, format: int64, description: Nodes that did not respond during the sample.}
        projects: {type: integer, format: int64}
        queues: {type: integer, format: int64, description: The queues and topics of all projects.}
        total: {type: integer, format: int64, description: 'The number of problems, including those that the list omits.'}
        problems:
          type: array
          description: Worst first. The list has at most 20 problems of each project, and at most 1,000 in all.
          items: {$ref: '#/components/schemas/ServiceProblem'}
        busiest:
          type: array
          description: The three projects with the most requests per second, with their traffic and health.
          items: {$ref: '#/components/schemas/Project'}
    ServiceProblem:
      type: object
      description: A problem of a project, of a queue (with `queue`), or of a consumer group or subscription (with `group`).
      additionalProperties: false
      required: [project_id, project_name, health, reason, backlog, in_flight_messages, dead_letters]
      properties:
        project_id: {type: string, pattern: '^[0-9a-f]{32}$'}
        project_name: {type: string}
        queue_id: {type: string}
        queue: {type: string, description: 'The name. A topic has the prefix `topic:`.'}
        group_id: {type: string}
        group: {type: string, description: 'A group''s name. A subscription is `to QUEUE`, `from ACCOUNT:TOPIC`, or `subscription#` with the start of its ID.'}
        health:
          type: string
          description: |
            A group has the values of a project's own health report. A project or queue is `unavailable`, `full`, `rejecting`,
            `frozen`, `held` or `nearly_full`. Later versions may add values.
        reason:
          type: string
          description: |
            A group has the values of `health_reason`. Instead of `target_failing`, it has `target_missing`, `target_full` or
            `endpoint_failing` if the cause is known. A project or queue has `no_leader`, `no_statistics`, `storage_quota`, `max_bytes`,
            `rate_quota`, `other_limit`, `project_frozen` or `project_held`.
        since: {type: string, format: date-time}
        backlog: {type: integer, format: int64}
        in_flight_messages: {type: integer, format: int64}
        dead_letters: {type: integer, format: int64}
        attempts: {type: integer, format: int64, description: The failed attempts of the message that keeps failing.}
    ProjectState:
      type: object
      additionalProperties: false
      required: [frozen, held]
      properties:
        account: {type: string, pattern: '^[0-9]{12}$', description: 'The account number, by which other projects share with this one.'}
        frozen: {type: boolean, description: All other operations of the project get 503 with the code DMS.10250006.}
        held: {type: boolean, description: 'The project calls no HTTP target, SNS subscription over HTTP or alarm webhook.'}
    ProjectList:
      type: object
      additionalProperties: false
      required: [projects]
      properties:
        projects:
          type: array
          items:
            $ref: '#/components/schemas/Project'
        next: {type: string, description: The cursor of the next page; absent on the last.}
    NewProject:
      type: object
      additionalProperties: false
      properties:
        id: {type: string, pattern: '^[0-9a-f]{32}$', description: Generated randomly if omitted.}
        first_key: {type: boolean, description: 'Also create an access key with the manager role, and return it with its secret as access_key. If the caller uses an access key that expires, the new key expires with it.'}
        name: {type: string, maxLength: 64}
        limits:
          $ref: '#/components/schemas/ProjectLimits'
    ProjectChange:
      type: object
      description: Omitted fields are unchanged.
      additionalProperties: false
      properties:
        name: {type: string, maxLength: 64}
        limits:
          $ref: '#/components/schemas/ProjectLimits'
    Cluster:
      type: object
      additionalProperties: false
      required: [verdict, stores, can_lose, size, up, leader, nodes, silent_members]
      properties:
        verdict:
          type: string
          description: A human-readable summary of cluster health and failure tolerance.
          example: 3 of 3, can lose 1
        stores: {type: boolean, description: Whether the cluster accepts writes.}
        can_lose: {type: integer, format: int64, minimum: 0}
        size: {type: integer, format: int64, minimum: 1, description: 'Expected number of nodes, or the actual number during a replacement.'}
        up: {type: integer, format: int64, minimum: 0, description: Number of healthy nodes that agree on a leader.}
        leader: {type: string, description: The cluster leader. Empty if no quorum agrees on one.}
        nodes:
          type: array
          items:
            $ref: '#/components/schemas/ClusterNode'
        silent_members:
          type: array
          description: Nodes that did not respond.
          items: {type: string}
        advice: {type: string, description: 'Advice on increasing capacity, for example when zones are unbalanced. Absent if there is none.'}
        backups:
          type: object
          description: The last backup of each project. Absent if the node cannot tell.
          additionalProperties: false
          required: [projects, projects_without, oldest_age_seconds]
          properties:
            projects: {type: integer, format: int64, minimum: 0, description: Projects that have a backup.}
            projects_without: {type: integer, format: int64, minimum: 0, description: Projects that have none.}
            oldest_project: {type: string, description: The project with the oldest last backup.}
            oldest_age_seconds: {type: integer, format: int64, minimum: 0}
    ClusterNode:
      type: object
      additionalProperties: false
      required: [name, version, uptime_seconds, ready, disk, members, findings]
      properties:
        name: {type: string}
        version: {type: string}
        uptime_seconds: {type: integer, format: int64, minimum: 0, description: Seconds since the process started.}
        ready: {type: boolean, description: The result of /readyz.}
        reason: {type: string, description: Why the node is not ready. Absent if it is ready.}
        keys_differ_from:
          type: array
          description: Nodes whose sealing or store keys conflict with this node's. Absent if there are none.
          items: {type: string}
        disk:
          type: object
          additionalProperties: false
          required: [total_bytes, used_bytes, free_bytes, keep_free_bytes, reserve_bytes, full]
          properties:
            total_bytes: {type: integer, format: int64, minimum: 0}
            used_bytes: {type: integer, format: int64, minimum: 0, description: 'Space used on the file system, including by other programs.'}
            free_bytes: {type: integer, format: int64, minimum: 0, description: Space available for writing.}
            keep_free_bytes: {type: integer, format: int64, minimum: 0, description: Sends are rejected when free space falls below this value.}
            reserve_bytes: {type: integer, format: int64, minimum: 0, description: Space reserved for essential writes.}
            full: {type: boolean}
            limit_used_percent: {type: integer, format: int64, minimum: 0, description: Stored data as a percentage of disk.limit. Sends are rejected at 100. Absent if 0.}
        members:
          type: array
          items:
            $ref: '#/components/schemas/ClusterMember'
        scrub:
          $ref: '#/components/schemas/ClusterScrub'
        findings:
          type: array
          description: Replicas on this node that differed from their peers, oldest first.
          items:
            $ref: '#/components/schemas/ClusterFinding'
    ClusterMember:
      type: object
      additionalProperties: false
      required: [name, up, sees, raft_groups, led_streams, led_consumers, replicas_current, replicas_behind, replicas_offline, stored_bytes, stored_bytes_limit, restarts]
      properties:
        name: {type: string}
        up: {type: boolean, description: Whether the embedded NATS server can store data.}
        reason: {type: string, description: Why the server is down. Absent if it is up.}
        sees: {type: string, description: The cluster leader according to this server. Empty if there is none.}
        raft_groups: {type: integer, format: int64, minimum: 0, description: 'Number of Raft groups on this server, including the metadata group.'}
        led_streams: {type: integer, format: int64, minimum: 0, description: Number of streams that this server leads.}
        led_consumers: {type: integer, format: int64, minimum: 0, description: Number of JetStream consumers that this server leads.}
        replicas_current: {type: integer, format: int64, minimum: 0, description: Number of up-to-date followers of the Raft groups that this server leads.}
        replicas_behind: {type: integer, format: int64, minimum: 0}
        replicas_offline: {type: integer, format: int64, minimum: 0}
        stored_bytes: {type: integer, format: int64, minimum: 0}
        stored_bytes_limit: {type: integer, format: int64, minimum: 0}
        restarts: {type: integer, format: int64, minimum: 0, description: Restarts of the embedded server since the process started.}
        leaving: {type: boolean, description: Present while the node is being retired.}
        zone: {type: string, description: Absent in a cluster without zones.}
    ClusterScrub:
      type: object
      description: Scrub progress since the process started. Absent when one process runs the whole cluster.
      additionalProperties: false
      required: [comparisons, readings, found, repaired]
      properties:
        comparisons: {type: integer, format: int64, minimum: 0, description: Number of message count comparisons.}
        last_comparison: {type: string, format: date-time}
        readings: {type: integer, format: int64, minimum: 0, description: Number of full reads of the stored messages.}
        last_reading: {type: string, format: date-time}
        found: {type: integer, format: int64, minimum: 0, description: Number of replicas that differed from their peers.}
        repaired: {type: integer, format: int64, minimum: 0, description: Number of replicas rebuilt from their peers.}
    ClusterFinding:
      type: object
      description: A replica that differed from its peers.
      additionalProperties: false
      required: [at, member, stream, what, state]
      properties:
        at: {type: string, format: date-time}
        member: {type: string}
        project: {type: string, description: Absent for internal service data.}
        stream: {type: string}
        what: {type: string, description: A human-readable description of the problem.}
        state: {type: string, enum: [found, repairing, repaired, failed]}
    AuditActor:
      type: object
      additionalProperties: false
      properties:
        issuer: {type: string, description: 'The credential''s issuer, or access-key for signed requests.'}
        subject: {type: string}
        client: {type: string, description: The client that the token was issued to.}
        key_id: {type: string, description: Access key.}
        token_id: {type: string, description: Token ID.}
    AuditCount:
      type: object
      additionalProperties: false
      required: [calls]
      properties:
        action: {type: string}
        actor:
          $ref: '#/components/schemas/AuditActor'
        queue: {type: string, description: The queue that was browsed.}
        source: {type: string, description: Client address or IPv6 network of the rejected requests.}
        code: {type: string, description: Error code of the rejected requests.}
        project: {type: string}
        calls: {type: integer, format: int64, minimum: 1}
    AuditRecord:
      type: object
      additionalProperties: false
      required: [sequence, time, kind, node, hash]
      properties:
        sequence: {type: integer, format: int64, minimum: 1}
        time: {type: string, format: date-time}
        kind:
          type: string
          enum: [change, refusal, use]
          description: A single change, a count of rejected requests, or a count of message and token operations.
        node: {type: string, description: The node that wrote the record.}
        actor:
          $ref: '#/components/schemas/AuditActor'
        source: {type: string, description: Address of the client.}
        action: {type: string, description: The operationId.}
        object:
          type: object
          additionalProperties: false
          properties:
            project: {type: string}
            queue: {type: string}
            queues: {type: array, items: {type: string}, description: The queues affected by a batch operation.}
            groups: {type: array, items: {type: string}}
            member: {type: string, description: The affected cluster node.}
            queue_names: {type: array, items: {type: string}, description: Names of deleted queues.}
            sequence: {type: integer, format: int64, description: The skipped or dead-lettered message.}
            targets: {type: array, items: {type: string}, description: IDs of the queues that the groups deliver to.}
            endpoints: {type: array, items: {type: string}, description: 'Scheme, host and port of the URLs that the groups deliver to.'}
            destination: {type: string, description: 'ID of the queue that messages are moved to, or `sources` if they return to their source queues.'}
            attributes: {type: array, items: {type: string}, description: 'SQS attributes and delivery policies that were set, each as `name=value` truncated to 256 bytes.'}
            source: {type: string, description: 'The source of a purge. An SQS purge has `queue`, and includes delayed messages.'}
            messages: {type: integer, format: int64, minimum: 0, description: The number of messages that a purge removed. Absent for a dry run.}
            alarm: {type: string}
            access_key: {type: string}
            token: {type: string, description: Token ID.}
            names:
              type: object
              description: |
                The names that the IDs above had at the time. An SNS subscription has the name of its queue or the
                origin of its URL.
              additionalProperties: {type: string}
            changes:
              type: array
              description: The fields that the call changed. Values are truncated to 256 bytes. A URL has only its origin, and a secret no value.
              items:
                type: object
                additionalProperties: false
                required: [field]
                properties:
                  of: {type: string, description: 'The kind and name of the object, if the record has several.'}
                  field: {type: string, description: 'The name of the field, or `created` or `deleted`.'}
                  from: {type: string}
                  to: {type: string}
            more_changes: {type: integer, format: int64, description: The number of changes that did not fit into the record.}
            unchanged: {type: boolean, description: A definitions file or the creation of an SQS queue or a topic matched what existed.}
        status: {type: integer, format: int64, description: 'HTTP response status. With 5xx, the change may or may not have been applied.'}
        code: {type: string}
        request_id: {type: string}
        dry_run: {type: boolean, description: The call was a dry run and changed nothing. Versions before 0.5.0 do not set it.}
        since: {type: string, format: date-time, description: Start of the counting period.}
        counts:
          type: array
          items:
            $ref: '#/components/schemas/AuditCount'
        hash: {type: string, description: 'Base64 hash of the record, its sequence number and the previous record.'}
    AuditList:
      type: object
      additionalProperties: false
      required: [records]
      properties:
        records:
          type: array
          items:
            $ref: '#/components/schemas/AuditRecord'
        next: {type: string, description: The cursor of the next page; absent on the last.}
    AuditReport:
      type: object
      additionalProperties: false
      required: [intact, records, first, last]
      properties:
        intact: {type: boolean}
        records: {type: integer, format: int64, minimum: 0}
        first: {type: integer, format: int64, minimum: 0, description: Sequence number of the oldest retained record.}
        last: {type: integer, format: int64, minimum: 0}
        from: {type: string, format: date-time}
        to: {type: string, format: date-time}
        head: {type: string, description: Base64 hash of the last record. Save it to verify later that the records up to this one are unchanged.}
        broken:
          type: object
          additionalProperties: false
          required: [sequence, reason]
          properties:
            sequence: {type: integer, format: int64}
            reason: {type: string}
    QueueID:
      type: string
      pattern: '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$'
    GroupID:
      type: string
      pattern: '^g-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$'
    Count:
      type: integer
      minimum: 0
      maximum: 2147483647
      description: A counter, capped at the maximum.
    Mode:
      type: string
      enum: [NORMAL, FIFO]
      description: NORMAL has best-effort ordering. FIFO has strict ordering, with one batch in flight per group key.
    RedrivePolicy:
      type: string
      enum: [enable, disable]
      description: Whether messages are dead-lettered after max_consume_count failed deliveries.
    Error:
      type: object
      additionalProperties: false
      required: [error_code, error_msg, code, message, request_id]
      properties:
        error_code: {type: string, pattern: '^(DMS\.[0-9]{8}|APIGW\.[0-9]{4})$'}
        error_msg: {type: string, minLength: 1}
        code: {type: string, pattern: '^([0-9]{8}|APIGW\.[0-9]{4})$'}
        message: {type: string, minLength: 1}
        request_id: {type: string, minLength: 8}
    NewQueue:
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string, pattern: '^[A-Za-z0-9_-]{1,64}$'}
        queue_mode:
          $ref: '#/components/schemas/Mode'
        description:
          type: [string, 'null']
          maxLength: 160
          description: Must not contain < or >.
        redrive_policy:
          $ref: '#/components/schemas/RedrivePolicy'
        max_consume_count:
          type: integer
          minimum: 1
          maximum: 100
          description: Required if redrive_policy is enable.
        keep:
          $ref: '#/components/schemas/Keep'
        max_bytes: {$ref: '#/components/schemas/MaxBytes'}
        retention_hours:
          type: integer
          format: int64
          description: Rejected on creation. A new queue retains messages for 72 hours; change that with updateQueue.
    Keep:
      type: [string, 'null']
      enum: [retention, until_consumed, null]
      description: |
        With `until_consumed`, a message is deleted once all groups have acknowledged it, or when its
        retention period ends. A group created later starts with the remaining messages. A queue without
        groups deletes nothing early, and a target that was added without a position frees no earlier messages.
    CreatedQueue:
      type: object
      additionalProperties: false
      required: [id, name]
      properties:
        id:
          $ref: '#/components/schemas/QueueID'
        name: {type: string}
    Queue:
      type: object
      additionalProperties: false
      required: [id, name, description, queue_mode, reservation, created, eff_date, max_msg_size_byte, produced_messages, group_count]
      properties:
        id:
          $ref: '#/components/schemas/QueueID'
        name: {type: string}
        description: {type: [string, 'null']}
        queue_mode:
          $ref: '#/components/schemas/Mode'
        reservation: {type: integer, minimum: 1, maximum: 20160, description: Retention period in minutes. Defaults to 4320.}
        created: {type: integer, format: int64, multipleOf: 1000, description: Unix time in milliseconds.}
        eff_date: {type: integer, format: int64, multipleOf: 1000, description: The same as created.}
        max_msg_size_byte: {type: integer, const: 524288}
        produced_messages:
          $ref: '#/components/schemas/Count'
        group_count:
          $ref: '#/components/schemas/Count'
        redrive_policy:
          $ref: '#/components/schemas/RedrivePolicy'
        max_consume_count: {type: integer, minimum: 1, maximum: 1000, description: Above 100 only if an SQS client has set it. Absent when redrive_policy is disable.}
        keep: {type: string, const: until_consumed, description: Absent when messages are kept for the whole retention.}
        max_bytes: {type: integer, format: int64, minimum: 1, description: Absent without a limit.}
        warnings:
          type: array
          items: {type: string}
          description: One entry for each attribute or policy statement that is stored but has no effect, such as KmsMasterKeyId or an Allow that can never grant. Absent if there are none.
        grants:
          type: array
          description: What the policy offers to other accounts, subject to its conditions and denials. Absent if it names none.
          items:
            type: object
            additionalProperties: false
            required: [account, actions, active]
            properties:
              account: {type: string}
              actions: {type: array, items: {type: string}}
              active: {type: boolean, description: 'If false, the grant has no effect until the policy is set again.'}
        subscription_changes:
          type: array
          description: In the response to a change of the policy, the subscriptions and targets that it suspends or resumes.
          items:
            type: object
            additionalProperties: false
            required: [subscription, suspended, backlog]
            properties:
              subscription: {type: string, description: 'The target''s group, or `ACCOUNT:NAME` of the other project''s queue or topic.'}
              suspended: {type: boolean, description: False if this policy allows the subscription again.}
              awaits_queue: {type: boolean, description: 'The topic allows the subscription again, but its queue is missing or does not allow the topic.'}
              redirected: {type: boolean, description: 'Its messages go to its dead-letter queue, if that allows the topic.'}
              backlog: {type: integer, format: int64, description: Messages that waited at the time of the change. They are kept.}
        kind:
          type: string
          enum: [rest, sqs]
          description: How the queue was created. No attribute or policy changes it. Absent for a topic, and for a REST queue without SQS attributes.
        sqs_attributes:
          type: object
          additionalProperties: {type: string}
          description: The queue's SQS attributes. Absent for a REST queue that has none.
        sns_attributes:
          type: object
          additionalProperties: {type: string}
          description: Attributes set through the SNS API. Present only for topics.
        sqs_url: {type: string, description: The queue URL for SQS clients.}
        sqs_arn: {type: string, description: "For a topic, its SNS ARN."}
        dead_letter_queue: {$ref: '#/components/schemas/QueueLink'}
        dead_letter_sources: {type: array, items: {$ref: '#/components/schemas/QueueLink'}, description: The queues whose redrive policy names this queue.}
        sources: {type: array, items: {$ref: '#/components/schemas/QueueLink'}, description: The topics and queues whose subscriptions or targets deliver to this queue.}
    QueueList:
      type: object
      additionalProperties: false
      required: [total, queues]
      properties:
        total:
          $ref: '#/components/schemas/Count'
        queues:
          type: array
          items:
            $ref: '#/components/schemas/Queue'
    NewGroups:
      type: object
      additionalProperties: false
      required: [groups]
      properties:
        groups:
          type: array
          minItems: 1
          items:
            type: object
            additionalProperties: false
            required: [name]
            properties:
              name: {type: string, pattern: '^[A-Za-z0-9_-]{1,32}$'}
              position: {$ref: '#/components/schemas/Position'}
              filter: {$ref: '#/components/schemas/GroupFilter'}
              delivery: {$ref: '#/components/schemas/DeliveryChange'}
              target:
                type: object
                description: |
                  Receives each matching message: either a queue of the same project (`queue_id`), or an HTTP endpoint
                  (`url` and `secret`). The group starts at the end of its queue by default, and only its dead letters
                  can be consumed.
                additionalProperties: false
                properties:
                  queue_id: {$ref: '#/components/schemas/QueueID'}
                  url: {$ref: '#/components/schemas/TargetURL'}
                  secret: {$ref: '#/components/schemas/TargetSecret'}
                  authorization: {$ref: '#/components/schemas/TargetAuthorization'}
                  timeout: {$ref: '#/components/schemas/TargetTimeout'}
                  max_attempts: {$ref: '#/components/schemas/TargetMaxAttempts'}
                  raw: {$ref: '#/components/schemas/TargetRaw'}
    TargetURL:
      type: string
      maxLength: 2048
      description: Receives one POST per message. An HTTPS URL with a public address, unless targets.allow permits others.
    TargetSecret:
      type: string
      minLength: 16
      maxLength: 256
      description: Signs the requests as in Standard Webhooks. It is never returned.
    TargetAuthorization:
      type: string
      maxLength: 4096
      description: |
        The value of the `Authorization` header of each request, such as `Bearer TOKEN`, in printable ASCII. It is never
        returned. The empty string removes it. An update that changes the URL's scheme, host or port must set or remove it.
    EffectiveNumber:
      type: object
      additionalProperties: false
      required: [value, source]
      properties:
        value: {type: number}
        source: {$ref: '#/components/schemas/SettingSource'}
    SettingSource:
      type: string
      description: The group's `delivery` policy, a field of its `target`, the SNS `DeliveryPolicy` of the `subscription` or its `topic`, or the `default`.
      enum: [delivery, target, subscription, topic, default]
    EffectiveSettings:
      type: object
      description: The values that apply to an HTTP target, and where each comes from. Only in group listings. A rate of 0 is no limit.
      additionalProperties: false
      required: [rate, max_in_flight, retry, max_attempts]
      properties:
        rate: {$ref: '#/components/schemas/EffectiveNumber'}
        max_in_flight: {$ref: '#/components/schemas/EffectiveNumber'}
        retry:
          type: object
          additionalProperties: false
          required: [min_seconds, max_seconds, source]
          properties:
            min_seconds: {type: integer, format: int64}
            max_seconds: {type: integer, format: int64}
            source: {$ref: '#/components/schemas/SettingSource'}
        max_attempts: {$ref: '#/components/schemas/EffectiveNumber'}
    TargetTimeout:
      type: integer
      minimum: 1
      maximum: 60
      description: Seconds until a request fails. The default is 15.
    TargetRaw:
      type: boolean
      description: Requests have only the `body` of a message, and a string as its text. Not for SNS subscriptions.
    TargetMaxAttempts:
      type: integer
      minimum: 1
      maximum: 1000
      description: Failed requests after which a message becomes a dead letter. The default is 20.
    GroupFilter:
      type: string
      maxLength: 1024
      description: A CEL expression, as for browsing messages. The group skips messages that do not match. Empty means no filter.
    DeliveryChange:
      type: [object, 'null']
      description: |
        Sets parts of a group's delivery policy. An omitted field keeps its value. `null` removes a field or the whole policy.
        A poll that the policy holds back waits, and ends without messages.
      additionalProperties: false
      properties:
        paused: {type: [boolean, 'null']}
        rate: {type: [number, 'null'], minimum: 0, maximum: 1000000, description: 'Messages a second for the whole group, from 0.001. 0 is no limit.'}
        max_in_flight: {type: [integer, 'null'], minimum: 0, maximum: 120000, description: 0 is no limit.}
        retry:
          type: [object, 'null']
          description: The delay after a failure or timeout, which doubles each time. It is replaced as a whole.
          additionalProperties: false
          properties:
            min_seconds: {type: [integer, 'null'], minimum: 1, maximum: 43200, description: Defaults to 1.}
            max_seconds: {type: [integer, 'null'], minimum: 1, maximum: 43200, description: 'Defaults to 600, or to `min_seconds` if that is more.'}
    DeliveryPolicy:
      type: object
      description: Absent for a group without a policy. A limit that is not set is absent.
      additionalProperties: false
      required: [paused]
      properties:
        paused: {type: boolean}
        rate: {type: number, description: Messages a second.}
        max_in_flight: {type: integer, format: int64}
        retry:
          type: object
          additionalProperties: false
          required: [min_seconds, max_seconds]
          properties:
            min_seconds: {type: integer, format: int64}
            max_seconds: {type: integer, format: int64}
    DeliveryState:
      type: string
      description: |
        Present only while the delivery policy holds messages back. `throttled` means that messages are ready, and that `rate` or
        `max_in_flight` was reached within the last five seconds. It is not reported without message counts.
      enum: [paused, throttled]
    DeliveryDefinition:
      type: object
      description: Replaces the group's delivery policy. Only an omitted `paused` keeps its value.
      additionalProperties: false
      properties:
        paused: {type: boolean, description: 'Stops deliveries to the group.'}
        rate: {type: number, description: 'Messages a second for the whole group. 0 is no limit.'}
        max_in_flight: {type: integer, format: int64, description: 'The most messages that the group has in flight. 0 is no limit.'}
        retry:
          description: 'The delay after a failure or timeout, which doubles each time.'
          type: object
          additionalProperties: false
          properties:
            min_seconds: {type: integer, format: int64, description: 'The first delay. Defaults to 1.'}
            max_seconds: {type: integer, format: int64, description: 'The longest delay. Defaults to 600, or to `min_seconds` if that is more.'}
    GroupChange:
      type: object
      additionalProperties: false
      properties:
        delivery: {$ref: '#/components/schemas/DeliveryChange'}
        filter: {$ref: '#/components/schemas/GroupFilter'}
        target:
          type: object
          additionalProperties: false
          properties:
            queue_id: {$ref: '#/components/schemas/QueueID'}
            url: {$ref: '#/components/schemas/TargetURL'}
            secret: {$ref: '#/components/schemas/TargetSecret'}
            authorization: {$ref: '#/components/schemas/TargetAuthorization'}
            timeout: {$ref: '#/components/schemas/TargetTimeout'}
            max_attempts: {$ref: '#/components/schemas/TargetMaxAttempts'}
            raw: {$ref: '#/components/schemas/TargetRaw'}
    FilterTest:
      type: object
      description: Set one of `filter`, `filter_policy` and `group_id`, and one of `message`, `sequence` and `message_id`.
      additionalProperties: false
      properties:
        filter: {type: [string, 'null'], maxLength: 1024, description: A CEL expression.}
        filter_policy: {type: [object, string, 'null'], description: 'An SNS filter policy, or its JSON text.'}
        filter_policy_scope: {type: [string, 'null'], description: '`MessageAttributes` (default) or `MessageBody`.'}
        group_id: {type: [string, 'null'], description: 'The group whose filter, subscription and tag filter are tested.'}
        message: {$ref: '#/components/schemas/MessageToSend'}
        sequence: {type: [integer, 'null'], format: int64, minimum: 1, description: 'A message that is stored in the queue, or as a dead letter.'}
        message_id: {type: [string, 'null'], description: 'A message that one `locateMessage` call finds, also a delayed one.'}
    FilterTestResult:
      type: object
      additionalProperties: false
      required: [result, delivered]
      properties:
        result: {type: string, enum: [match, no_match, error]}
        delivered: {type: boolean, description: A group with this filter receives the message. That includes `error`.}
        reason: {type: string, description: 'Why the message does not match, or why the filter failed.'}
        unconfirmed: {type: boolean, description: The group is an SNS subscription that skips every message until it is confirmed.}
    PolicyTest:
      type: object
      description: A request. Omitted fields have the values of the call itself.
      additionalProperties: false
      required: [action]
      properties:
        action: {type: string, description: 'An action of SQS for a queue, or of SNS for a topic.', examples: ['sqs:ReceiveMessage']}
        account: {type: string, pattern: '^[0-9]{12}$', description: 'The account of the caller or of `source`, to test a grant to another project.'}
        principal: {type: string, description: 'An access key ID, or `PROVIDER/SUBJECT` for a user. It has only the given `roles`.'}
        roles: {type: array, maxItems: 4, items: {type: string}}
        source: {type: string, description: 'Test a delivery from this queue, or from `topic:NAME`. Excludes all fields except `action` and `account`.'}
        source_ip: {type: string}
        secure_transport: {type: boolean}
        endpoint: {type: string, description: 'For `sns:Subscribe`, the URL or the name of the queue.'}
    PolicyTestResult:
      type: object
      additionalProperties: false
      required: [denied, action, principal, statements]
      properties:
        denied: {type: boolean}
        statement: {type: string, description: 'The name of the statement that denies the request, or that grants it to another project.'}
        action: {type: string}
        principal: {type: string}
        statements:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [name, effect, applies]
            properties:
              name: {type: string, description: 'The `Sid`, or else the position, such as `#2`.'}
              effect: {type: string, enum: [Allow, Deny]}
              applies: {type: boolean}
              reason: {type: string, description: Why the statement does not apply.}
    FilterErrors:
      type: object
      description: Messages that were not selected because the filter failed on them. Absent if there were none.
      additionalProperties: false
      required: [count, first]
      properties:
        count: {type: integer, format: int64}
        first: {type: string, description: The first failure. It contains no message content.}
    LastFilterError:
      type: object
      description: |
        The last failure of the group's current filter or filter policy since the queue's coordinator started. The group received that message.
      additionalProperties: false
      required: [reason, over_limit, at]
      properties:
        reason: {type: string, description: It contains no message content.}
        over_limit: {type: boolean, description: The filter exceeded its cost limit.}
        at: {type: string, format: date-time}
    UpdatedGroup:
      type: object
      additionalProperties: false
      required: [id, name]
      properties:
        id: {$ref: '#/components/schemas/GroupID'}
        name: {type: string}
        filter: {$ref: '#/components/schemas/GroupFilter'}
        target: {$ref: '#/components/schemas/GroupTarget'}
        delivery: {$ref: '#/components/schemas/DeliveryPolicy'}
        delivery_state: {$ref: '#/components/schemas/DeliveryState'}
    GroupTarget:
      type: object
      description: The queue or URL that a group delivers to. An HTTP target has `host`, and an empty `queue_name`. A subscription that is bound to a queue name has no `queue_id`. A queue that the caller may not see has none either, and its name is `(hidden)`.
      additionalProperties: false
      required: [queue_name]
      properties:
        queue_id: {$ref: '#/components/schemas/QueueID'}
        queue_name: {type: string}
        host: {type: string, description: 'Scheme, host and port of the URL.'}
        url: {type: string, description: Only for callers with `manage` on the queue.}
        has_authorization: {type: boolean, description: Requests have an `Authorization` header.}
        protocol: {type: string, enum: [http, https], description: Only for an SNS subscription over HTTP.}
        pending_until: {type: string, format: date-time, description: Present until the endpoint confirms the subscription. After this time it cannot.}
        timeout: {$ref: '#/components/schemas/TargetTimeout'}
        max_attempts: {$ref: '#/components/schemas/TargetMaxAttempts'}
        raw: {$ref: '#/components/schemas/TargetRaw'}
        effective: {$ref: '#/components/schemas/EffectiveSettings'}
        subscription: {type: object, additionalProperties: {type: string}, description: 'The attributes of an SNS subscription. Without `manage` on the topic, a URL in `Endpoint` is reduced to `host`.'}
        dead_letter_queue_name: {type: string, description: From the redrive policy of a subscription.}
        status: {$ref: '#/components/schemas/TargetStatus'}
    CreatedGroups:
      type: object
      additionalProperties: false
      required: [groups]
      properties:
        groups:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [id, name]
            properties:
              id:
                $ref: '#/components/schemas/GroupID'
              name: {type: string}
    GroupList:
      type: object
      additionalProperties: false
      required: [queue_id, queue_name, groups]
      properties:
        queue_id:
          $ref: '#/components/schemas/QueueID'
        queue_name: {type: string}
        redrive_policy:
          $ref: '#/components/schemas/RedrivePolicy'
        groups:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [id, name, produced_messages, consumed_messages, available_messages]
            properties:
              id:
                $ref: '#/components/schemas/GroupID'
              name: {type: string}
              produced_messages:
                $ref: '#/components/schemas/Count'
              consumed_messages:
                $ref: '#/components/schemas/Count'
              available_messages:
                $ref: '#/components/schemas/Count'
              produced_deadletters:
                $ref: '#/components/schemas/Count'
              available_deadletters:
                $ref: '#/components/schemas/Count'
              tags:
                description: The tags that the group consumes. Absent for a group that takes all messages.
                type: array
                items:
                  $ref: '#/components/schemas/Label'
              filter: {$ref: '#/components/schemas/GroupFilter'}
              target: {$ref: '#/components/schemas/GroupTarget'}
              delivery: {$ref: '#/components/schemas/DeliveryPolicy'}
              delivery_state: {$ref: '#/components/schemas/DeliveryState'}
              last_filter_error: {$ref: '#/components/schemas/LastFilterError'}
              tag_type: {type: string, enum: [or, and], description: Whether a message needs one of the tags or all of them.}
              outcomes: {$ref: '#/components/schemas/GroupOutcomes'}
    GroupOutcomes:
      description: >-
        Every message since the group's start or last seek is in the backlog or has one outcome, so `messages` is the sum of the
        other counts. The first outcome is final.
      type: object
      additionalProperties: false
      required: [messages, backlog, acknowledged, dead_lettered, filtered, discarded, skipped, expired, unknown, complete, redriven, filter_errors]
      properties:
        messages: {type: integer, format: int64}
        backlog: {type: integer, format: int64, description: Includes messages that the group's filter or tags have not been applied to yet.}
        acknowledged: {type: [integer, 'null'], format: int64, description: Acknowledged by a consumer or delivered to the target.}
        dead_lettered: {type: [integer, 'null'], format: int64, description: Moved to the group's dead letters or a dead-letter queue.}
        filtered: {type: [integer, 'null'], format: int64, description: Did not match the group's filter or tags.}
        discarded: {type: [integer, 'null'], format: int64, description: Dropped from another project's backlog in a nearly full project or topic.}
        skipped: {type: [integer, 'null'], format: int64, description: Skipped or purged.}
        expired: {type: [integer, 'null'], format: int64, description: 'Reached the end of their retention, read or not.'}
        unknown: {type: integer, format: int64, description: 'Left the backlog without a recorded outcome, for example under an earlier version.'}
        complete: {type: boolean, description: 'If false, each outcome''s count is a lower bound, and null instead of 0.'}
        redriven: {$ref: '#/components/schemas/RedrivenOutcomes'}
        filter_errors: {type: integer, format: int64, description: 'Filter evaluations that failed, and so selected their message. A seek does not reset it.'}
    RedrivenOutcomes:
      description: The same counts for dead letters that were redriven to the group. A seek does not reset them.
      type: object
      additionalProperties: false
      required: [messages, backlog, acknowledged, dead_lettered, filtered, discarded, skipped, expired, unknown, complete]
      properties:
        messages: {type: integer, format: int64}
        backlog: {type: integer, format: int64}
        acknowledged: {type: [integer, 'null'], format: int64}
        dead_lettered: {type: [integer, 'null'], format: int64}
        filtered: {type: [integer, 'null'], format: int64}
        discarded: {type: [integer, 'null'], format: int64}
        skipped: {type: [integer, 'null'], format: int64}
        expired: {type: [integer, 'null'], format: int64}
        unknown: {type: integer, format: int64}
        complete: {type: boolean}
    Label:
      type: string
      pattern: '^[A-Za-z0-9_-]{1,64}$'
    Send:
      type: object
      additionalProperties: false
      required: [messages]
      patternProperties:
        ^returnId$: {type: [boolean, 'null']}
      properties:
        return_id: {type: [boolean, 'null'], default: false, description: Also spelled returnId.}
        messages:
          type: array
          minItems: 1
          maxItems: 10
          items:
            $ref: '#/components/schemas/MessageToSend'
    BulkSend:
      type: object
      additionalProperties: false
      required: [messages]
      patternProperties:
        ^returnId$: {type: [boolean, 'null']}
      properties:
        return_id: {type: [boolean, 'null'], default: false, description: Also spelled returnId.}
        messages:
          type: array
          minItems: 1
          maxItems: 1000
          items:
            $ref: '#/components/schemas/MessageToSend'
    MessageToSend:
      type: object
      additionalProperties: false
      required: [body]
      patternProperties:
        ^delayTime$: {type: [number, 'null']}
      properties:
        body:
          description: Any JSON value except null, nested at most 1000 levels. A topic or an SQS queue rejects the empty string.
        attributes: {type: [object, 'null'], description: 'Nested at most 1000 levels. Names must be unique and not empty. For an SQS queue or a topic, names and values must be valid in SQS.'}
        tags:
          type: [array, 'null']
          maxItems: 3
          items:
            $ref: '#/components/schemas/Label'
        group_key:
          type: [string, 'null']
          minLength: 1
          maxLength: 128
          description: |
            Groups related messages, for example by order number, like MessageGroupId in SQS. A
            FIFO queue preserves order within a key, and keys do not block each other. A NORMAL
            queue delivers round-robin across keys, so a busy key cannot starve the others.
            Messages without a key share one key.
        delay_time:
          type: [number, 'null']
          minimum: 0
          maximum: 31622400000
          description: |
            Milliseconds until the message can be consumed. Also spelled delayTime. On a NORMAL
            queue, it defaults to the SQS attribute DelaySeconds, and 0 overrides that. A FIFO
            queue adds its DelaySeconds to every message.
        deliver_at:
          type: [string, 'null']
          format: date-time
          description: When the message can be consumed, at most 366 days ahead, instead of delay_time. A past time means now.
        deduplication_id:
          type: [string, 'null']
          pattern: '^[!-~]{1,128}$'
          description: |
            The MessageDeduplicationId of SQS and SNS, for FIFO queues and topics. A message that
            repeats an ID within the deduplication window gets the result of the first, and is not
            stored. Either all messages of a request have one, or none; they are stored in order,
            but not atomically. It cannot be combined with a delay or an Idempotency-Key.
            Consumers receive it as the attribute AWS.MessageDeduplicationId.
        source_id:
          type: [string, 'null']
          pattern: '^[!-~]{1,128}$'
          description: |
            The message's ID in the system that it is moved from. It replaces deduplication_id, under
            the same rules, but works on every queue, and consumers do not receive it. The message
            skips the queue's delay. If one message fails, so do the later ones of the request.
        dead_letter_source:
          type: [string, 'null']
          description: |
            The name of the queue in which the message has failed before it was moved. It makes the message a dead
            letter of that queue, to which the caller must be allowed to send. Requires source_id.
    GroupKey: {type: string, minLength: 1, maxLength: 128, description: The group key. Absent if the message was sent without one.}
    SendResult:
      type: object
      additionalProperties: false
      required: [messages]
      properties:
        messages:
          type: array
          minItems: 1
          maxItems: 10
          items:
            $ref: '#/components/schemas/SendOutcome'
    BulkSendResult:
      type: object
      additionalProperties: false
      required: [messages]
      properties:
        messages:
          type: array
          minItems: 1
          maxItems: 1000
          items:
            $ref: '#/components/schemas/SendOutcome'
    SendOutcome:
      type: object
      additionalProperties: false
      required: [error, error_code, state]
      properties:
        error: {type: [string, 'null']}
        error_code: {type: [integer, 'null'], format: int64}
        state: {type: integer, enum: [0, 1], description: 0 is stored and 1 is failed.}
        id: {type: string, minLength: 1, description: Only if return_id was true.}
    Deliveries:
      type: array
      maxItems: 10
      items:
        $ref: '#/components/schemas/Delivery'
    BulkDeliveries:
      type: array
      maxItems: 100
      items:
        $ref: '#/components/schemas/Delivery'
    Delivery:
      type: object
      additionalProperties: false
      required: [message, handler]
      properties:
        message:
          type: object
          additionalProperties: false
          required: [body]
          properties:
            body:
              description: The body, exactly as sent.
            attributes: {type: object}
            group_key: {$ref: '#/components/schemas/GroupKey'}
            tags:
              type: array
              minItems: 1
              maxItems: 3
              items:
                $ref: '#/components/schemas/Label'
        handler: {type: string, minLength: 1, description: 'The receipt handle, used to acknowledge this delivery.'}
        meta: {$ref: '#/components/schemas/DeliveryMeta'}
    DeadDeliveries:
      type: array
      maxItems: 10
      items:
        $ref: '#/components/schemas/DeadDelivery'
    BulkDeadDeliveries:
      type: array
      maxItems: 100
      items:
        $ref: '#/components/schemas/DeadDelivery'
    DeadDelivery:
      type: object
      additionalProperties: false
      required: [message, handler]
      properties:
        message:
          type: object
          additionalProperties: false
          required: [body]
          properties:
            body:
              description: The body, exactly as sent.
            attributes: {type: object}
            group_key: {$ref: '#/components/schemas/GroupKey'}
        handler: {type: string, minLength: 1}
        meta: {$ref: '#/components/schemas/DeliveryMeta'}
    Ack:
      type: object
      additionalProperties: false
      required: [message]
      properties:
        message:
          type: array
          maxItems: 100
          items:
            type: object
            additionalProperties: false
            required: [handler]
            properties:
              handler: {type: string, minLength: 1}
              status:
                type: [string, 'null']
                enum: [success, fail, release, null]
                default: success
                description: '`release` requeues the message without counting a failed attempt.'
              delay: {type: integer, minimum: 0, maximum: 43200, description: 'Seconds until redelivery, for the status fail or release.'}
              reason: {type: string, minLength: 1, maxLength: 256, description: 'The failure reason, for the status fail. Stored with the dead letter.'}
        independent:
          type: [boolean, 'null']
          default: false
          description: |
            Process each receipt handle independently, in any order, and report each in `results`.
            Otherwise, messages are acknowledged in order up to the first failure, later messages are
            redelivered, and one invalid handle rejects the whole request.
    AckResult:
      type: object
      additionalProperties: false
      required: [success, fail]
      properties:
        success:
          $ref: '#/components/schemas/Count'
        fail:
          $ref: '#/components/schemas/Count'
        results:
          description: |
            With `independent`, one result per receipt handle, in request order. `success` means that
            the entry was applied: the message was acknowledged or its failure was counted. A retry
            returns the same result and does not count a failure twice.
          type: array
          items:
            type: object
            additionalProperties: false
            required: [status]
            properties:
              status: {type: string, enum: [success, fail]}
              error_code: {type: string, description: 'The error code, for the status fail.'}
              error_msg: {type: string}
    QuotaList:
      type: object
      additionalProperties: false
      required: [quotas]
      properties:
        quotas:
          type: object
          additionalProperties: false
          required: [resources]
          properties:
            storage:
              type: object
              description: In bytes, for one replica. Present with include_storage.
              additionalProperties: false
              required: [quota, used]
              properties:
                quota: {type: integer, format: int64, minimum: 0}
                used: {type: integer, format: int64, minimum: 0}
            topics:
              type: object
              description: Present with include_topics.
              additionalProperties: false
              required: [quota, used, subscriptions_per_topic]
              properties:
                quota: {type: integer, format: int64, minimum: 0}
                used: {type: integer, format: int64, minimum: 0}
                subscriptions_per_topic: {type: integer, format: int64, minimum: 0}
            alarms:
              type: object
              description: Present with include_limits.
              additionalProperties: false
              required: [quota, used]
              properties:
                quota: {type: integer, format: int64, minimum: 0}
                used: {type: integer, format: int64, minimum: 0}
            limits:
              type: object
              description: Present with include_limits.
              additionalProperties: false
              required: [send_bytes, messages_per_send, delay_seconds, groups_per_queue]
              properties:
                send_bytes: {type: integer, format: int64, description: The largest REST send that is not a bulk send.}
                messages_per_send: {type: integer, format: int64}
                delay_seconds: {type: integer, format: int64, description: The longest delay of a message.}
                groups_per_queue: {type: integer, format: int64}
            rates:
              type: object
              description: Present with include_rates.
              additionalProperties: false
              required: [requests_per_second, bytes_per_second, traffic]
              properties:
                requests_per_second: {type: integer, format: int64, description: The quota on requests that send or publish messages; 0 means none.}
                bytes_per_second: {type: integer, format: int64, description: The quota on the bytes of those requests; 0 means none.}
                traffic: {$ref: '#/components/schemas/Traffic'}
            resources:
              type: array
              items:
                type: object
                additionalProperties: false
                required: [type, quota, used, min, max]
                properties:
                  type: {type: string, const: queue}
                  quota:
                    $ref: '#/components/schemas/Count'
                  used:
                    $ref: '#/components/schemas/Count'
                  min:
                    $ref: '#/components/schemas/Count'
                  max:
                    $ref: '#/components/schemas/Count'
    Tag:
      type: object
      additionalProperties: false
      required: [key, value]
      properties:
        key: {type: string, minLength: 1, maxLength: 36}
        value: {type: string, maxLength: 43}
    OpenTag:
      type: object
      additionalProperties: false
      required: [key]
      properties:
        key: {type: string, minLength: 1, maxLength: 36}
        value: {type: [string, 'null'], maxLength: 43}
    NewTag:
      type: object
      additionalProperties: false
      required: [tag]
      properties:
        tag:
          $ref: '#/components/schemas/OpenTag'
    TagAction:
      type: object
      additionalProperties: false
      required: [action, tags]
      properties:
        action: {type: string, enum: [create, delete]}
        tags:
          type: array
          minItems: 1
          maxItems: 10
          items:
            $ref: '#/components/schemas/OpenTag'
    TagList:
      type: object
      additionalProperties: false
      required: [tags]
      properties:
        tags:
          type: array
          items:
            $ref: '#/components/schemas/Tag'
    TagValuesList:
      type: object
      additionalProperties: false
      required: [tags]
      properties:
        tags:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [key, values]
            properties:
              key: {type: string}
              values:
                type: array
                items: {type: string}
    TagFilter:
      type: array
      maxItems: 10
      items:
        type: object
        additionalProperties: false
        required: [key]
        properties:
          key: {type: string, minLength: 1, maxLength: 127}
          values:
            type: array
            maxItems: 10
            description: Values to match. An empty list matches any value.
            items: {type: string, maxLength: 255}
    TagSearch:
      type: object
      additionalProperties: false
      required: [action]
      properties:
        action: {type: string, enum: [filter, count]}
        limit: {type: [string, integer], description: Defaults to 1000.}
        offset: {type: [string, integer], description: Defaults to 0.}
        tags:
          $ref: '#/components/schemas/TagFilter'
        tags_any:
          $ref: '#/components/schemas/TagFilter'
        not_tags:
          $ref: '#/components/schemas/TagFilter'
        not_tags_any:
          $ref: '#/components/schemas/TagFilter'
        matches:
          type: array
          maxItems: 1
          items:
            type: object
            additionalProperties: false
            required: [key, value]
            properties:
              key: {type: string, const: resource_name}
              value: {type: string}
    FoundQueues:
      type: object
      additionalProperties: false
      required: [total_count]
      properties:
        total_count:
          $ref: '#/components/schemas/Count'
        resources:
          type: array
          description: Absent when queues are only counted.
          items:
            type: object
            additionalProperties: false
            required: [resource_id, resource_name, resource_detail, tags]
            properties:
              resource_id:
                $ref: '#/components/schemas/QueueID'
              resource_name: {type: string}
              resource_detail: {type: 'null'}
              tags:
                type: array
                items:
                  $ref: '#/components/schemas/Tag'
    KeystoneError:
      type: object
      additionalProperties: false
      required: [error]
      properties:
        error:
          type: object
          additionalProperties: false
          required: [code, message, title]
          properties:
            code: {type: integer, minimum: 400, maximum: 599}
            message: {type: string, minLength: 1}
            title: {type: string, minLength: 1}
    Role:
      type: string
      enum: [viewer, producer, consumer, manager, operator]
    SharedUses:
      type: array
      maxItems: 4
      description: A queue has `send` and `receive`. A topic has `publish` and `subscribe`.
      items: {type: string, enum: [send, receive, publish, subscribe]}
    Share:
      type: object
      additionalProperties: false
      description: Has either `account` with `uses`, or `topic_arn`.
      properties:
        account: {type: string, description: The account number of the other project.}
        uses: {$ref: '#/components/schemas/SharedUses'}
        topic_arn: {type: string, description: A topic of another project that may deliver to this queue.}
    Unshare:
      type: object
      additionalProperties: false
      description: Has either `account` or `topic_arn`. Without `uses`, `account` means all uses and all topics of that account.
      properties:
        account: {type: string}
        uses: {$ref: '#/components/schemas/SharedUses'}
        topic_arn: {type: string}
        dry_run: {type: boolean}
        delete_subscriptions:
          type: array
          description: The IDs of the subscriptions whose deletion is confirmed, from a dry run.
          items: {type: string}
    SharingResult:
      type: object
      additionalProperties: false
      required: [account, actions, statements, remaining_statements, subscriptions, warnings]
      properties:
        account: {type: string}
        dry_run: {type: boolean}
        actions: {type: array, items: {type: string}, description: All that the resulting policy offers to the account.}
        statements: {type: array, items: {type: string}, description: The statements that the request adds or removes.}
        remaining_statements:
          type: array
          items: {type: string}
          description: The statements that were written by hand, and still grant access that `unshareQueue` was to end.
        subscriptions:
          type: array
          description: The subscriptions that `unshareQueue` ends.
          items:
            type: object
            additionalProperties: false
            required: [id, name, messages, deleted]
            properties:
              id: {type: string}
              name: {type: string, description: '`ACCOUNT:NAME` of the other project''s queue or topic.'}
              messages: {type: integer, format: int64, description: The messages and dead letters that its deletion loses.}
              deleted: {type: boolean, description: 'False in a dry run, and for a subscription that `delete_subscriptions` omits.'}
        warnings: {type: array, items: {type: string}}
    QueuePermissions:
      type: object
      additionalProperties: false
      required: [queue_id, permissions]
      properties:
        queue_id:
          type: string
          description: |
            A queue's ID; a name prefix such as `payments*` or `topic:payments*`, which also covers later queues; or the ARN of another
            project's queue or topic, which is returned without its region. Such a queue allows `observe`, `produce` and `consume`, and
            such a topic `produce`.
        permissions:
          type: array
          minItems: 1
          maxItems: 5
          items: {type: string, enum: [observe, produce, consume, manage, inspect]}
    AccessKeyChange:
      type: object
      additionalProperties: false
      properties:
        description: {type: [string, 'null'], maxLength: 160}
        roles:
          type: [array, 'null']
          description: The key's project-wide roles.
          maxItems: 5
          items:
            $ref: '#/components/schemas/Role'
        queues:
          type: [array, 'null']
          description: Per-queue permissions, instead of roles. The key has no access to other queues.
          maxItems: 50
          items:
            $ref: '#/components/schemas/QueuePermissions'
        expires_at: {type: [string, 'null'], format: date-time, description: Null means that the key never expires.}
        basic_auth:
          type: [boolean, 'null']
          description: Allows HTTP Basic authentication for sending messages. The key must not be able to do more than send and observe.
    NewAccessKey:
      description: Either roles or queues must be given.
      allOf:
        - $ref: '#/components/schemas/AccessKeyChange'
    Rotation:
      type: object
      additionalProperties: false
      properties:
        overlap_seconds: {type: [integer, 'null'], minimum: 0, maximum: 604800, default: 86400}
    AccessKey:
      type: object
      additionalProperties: false
      required: [id, description, roles, queues, created_at, created_by, expires_at, last_used_at, rotated_at, overlap_ends_at, deletable]
      properties:
        id: {type: string, pattern: '^[A-Za-z0-9_-]{1,64}$'}
        description: {type: string}
        roles:
          type: array
          items:
            $ref: '#/components/schemas/Role'
        queues:
          type: array
          items:
            $ref: '#/components/schemas/QueuePermissions'
        created_at: {type: [string, 'null'], format: date-time, description: Null for a configured key.}
        created_by: {type: string}
        expires_at: {type: [string, 'null'], format: date-time}
        last_used_at: {type: [string, 'null'], format: date-time, description: Accurate to about ten minutes. Null if unknown.}
        rotated_at: {type: [string, 'null'], format: date-time}
        overlap_ends_at: {type: [string, 'null'], format: date-time, description: When the previous secret expires.}
        deletable: {type: boolean, description: False for keys in the configuration of the service.}
        basic_auth: {type: boolean, description: Present if the key allows HTTP Basic authentication.}
    AccessKeyWithSecret:
      type: object
      additionalProperties: false
      required: [id, secret, description, roles, queues, created_at, created_by, expires_at, last_used_at, rotated_at, overlap_ends_at, deletable]
      properties:
        id: {type: string, pattern: '^[A-Za-z0-9_-]{1,64}$'}
        description: {type: string}
        roles:
          type: array
          items:
            $ref: '#/components/schemas/Role'
        queues:
          type: array
          items:
            $ref: '#/components/schemas/QueuePermissions'
        created_at: {type: [string, 'null'], format: date-time, description: Null for a configured key.}
        created_by: {type: string}
        expires_at: {type: [string, 'null'], format: date-time}
        last_used_at: {type: [string, 'null'], format: date-time, description: Accurate to about ten minutes. Null if unknown.}
        rotated_at: {type: [string, 'null'], format: date-time}
        overlap_ends_at: {type: [string, 'null'], format: date-time, description: When the previous secret expires.}
        deletable: {type: boolean, description: False for keys in the configuration of the service.}
        basic_auth: {type: boolean, description: Present if the key allows HTTP Basic authentication.}
        secret: {type: string, pattern: '^[A-Za-z0-9]{40}$'}
    AccessKeyList:
      type: object
      additionalProperties: false
      required: [access_keys, total]
      properties:
        access_keys:
          type: array
          items:
            $ref: '#/components/schemas/AccessKey'
        total: {type: integer, format: int64}
    Scope:
      description: |
        The token's scope. Defaults to the caller's only project, or to unscoped if there are several.
        If the caller has exactly one project, the region name is an alias for it. The domain name is
        ignored.
      oneOf:
        - type: 'null'
        - type: string
          enum: [unscoped]
        - type: object
          additionalProperties: false
          properties:
            project:
              type: object
              additionalProperties: false
              properties:
                id: {type: string}
                name: {type: string}
                domain:
                  $ref: '#/components/schemas/Domain'
            domain:
              $ref: '#/components/schemas/Domain'
            unscoped: {type: object}
    TokenExchange:
      type: object
      additionalProperties: false
      required: [auth]
      properties:
        auth:
          type: object
          additionalProperties: false
          required: [id_token]
          properties:
            id_token:
              type: object
              additionalProperties: false
              required: [id]
              properties:
                id: {type: string, description: The ID token. White space around it is ignored.}
            scope:
              $ref: '#/components/schemas/Scope'
    Authentication:
      type: object
      additionalProperties: false
      required: [auth]
      properties:
        auth:
          type: object
          additionalProperties: false
          required: [identity]
          properties:
            identity:
              type: object
              additionalProperties: false
              required: [methods]
              properties:
                methods:
                  type: array
                  minItems: 1
                  maxItems: 1
                  items: {type: string, enum: [password, token, application_credential]}
                password:
                  type: object
                  additionalProperties: false
                  required: [user]
                  properties:
                    user:
                      type: object
                      additionalProperties: false
                      required: [password]
                      properties:
                        id: {type: string, description: ID of an access key.}
                        name: {type: string, description: Alias of id.}
                        password: {type: string, description: Secret of the access key.}
                        domain:
                          $ref: '#/components/schemas/Domain'
                token:
                  type: object
                  additionalProperties: false
                  required: [id]
                  properties:
                    id: {type: string, description: 'A token issued by DMS, or an access token from the identity provider.'}
                application_credential:
                  type: object
                  additionalProperties: false
                  required: [secret]
                  properties:
                    id: {type: string, description: ID of an access key.}
                    name: {type: string, description: Alias of id.}
                    secret: {type: string}
                    user: {type: object}
            scope:
              $ref: '#/components/schemas/Scope'
    VersionItem:
      type: object
      additionalProperties: false
      required: [id, status, updated, media-types, links]
      properties:
        id: {type: string}
        status: {type: string}
        updated: {type: string}
        media-types:
          type: array
          items: {type: object}
        links:
          type: array
          items:
            type: object
            required: [rel, href]
            properties:
              rel: {type: string}
              href: {type: string}
    Versions:
      type: object
      additionalProperties: false
      required: [versions]
      properties:
        versions:
          type: object
          additionalProperties: false
          required: [values]
          properties:
            values:
              type: array
              items:
                $ref: '#/components/schemas/VersionItem'
    Version:
      type: object
      additionalProperties: false
      required: [version]
      properties:
        version:
          $ref: '#/components/schemas/VersionItem'
    CatalogEntries:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [id, type, name, endpoints]
        properties:
          id: {type: string}
          type: {type: string}
          name: {type: string}
          endpoints:
            type: array
            items:
              type: object
              additionalProperties: false
              required: [id, interface, region, region_id, url]
              properties:
                id: {type: string}
                interface: {type: string}
                region: {type: string}
                region_id: {type: string}
                url: {type: string}
    Catalog:
      type: object
      additionalProperties: false
      required: [catalog]
      properties:
        catalog:
          $ref: '#/components/schemas/CatalogEntries'
    ListLinks:
      type: object
      additionalProperties: false
      required: [self, previous, next]
      properties:
        self: {type: string}
        previous: {type: 'null'}
        next: {type: 'null'}
    OwnProjectList:
      type: object
      additionalProperties: false
      required: [projects, links]
      properties:
        projects:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [id, name, domain_id, parent_id, description, enabled, is_domain]
            properties:
              id: {type: string}
              name: {type: string}
              domain_id: {type: string}
              parent_id: {type: string}
              description: {type: string}
              enabled: {type: boolean}
              is_domain: {type: boolean}
        links:
          $ref: '#/components/schemas/ListLinks'
    DomainList:
      type: object
      additionalProperties: false
      required: [domains, links]
      properties:
        domains:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [id, name, description, enabled]
            properties:
              id: {type: string}
              name: {type: string}
              description: {type: string}
              enabled: {type: boolean}
        links:
          $ref: '#/components/schemas/ListLinks'
    UserList:
      type: object
      additionalProperties: false
      required: [users, links]
      properties:
        users:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [id, name, domain_id, enabled]
            properties:
              id: {type: string}
              name: {type: string}
              domain_id: {type: string}
              enabled: {type: boolean}
        links:
          $ref: '#/components/schemas/ListLinks'
    Domain:
      type: object
      additionalProperties: false
      properties:
        id: {type: string}
        name: {type: string}
    Named:
      type: object
      additionalProperties: false
      required: [id, name]
      properties:
        id: {type: string}
        name: {type: string}
    IssuedToken:
      type: object
      additionalProperties: false
      required: [token]
      properties:
        token:
          type: object
          additionalProperties: false
          required: [expires_at, issued_at, methods, user, roles, catalog]
          properties:
            expires_at: {type: string, pattern: '^[0-9T:.-]+Z$'}
            issued_at: {type: string, pattern: '^[0-9T:.-]+Z$'}
            methods:
              type: array
              items: {type: string}
            user:
              type: object
              additionalProperties: false
              required: [id, name, domain]
              properties:
                id: {type: string}
                name: {type: string}
                domain:
                  $ref: '#/components/schemas/Named'
                OS-FEDERATION: {type: object}
            audit_ids:
              type: array
              items: {type: string}
            domain:
              $ref: '#/components/schemas/Named'
            project:
              type: object
              additionalProperties: false
              required: [id, name, domain]
              properties:
                id: {type: string}
                name: {type: string}
                domain:
                  $ref: '#/components/schemas/Named'
            roles:
              type: array
              items:
                $ref: '#/components/schemas/Named'
            catalog:
              $ref: '#/components/schemas/CatalogEntries'
    Metrics:
      oneOf:
        - type: object
          additionalProperties: false
          required: [metrics]
          properties:
            metrics:
              type: array
              items:
                type: object
                additionalProperties: false
                required: [id, level, kind, unit, description]
                properties:
                  id: {type: string}
                  level: {type: string, enum: [queue, group]}
                  kind: {type: string, enum: [gauge, total]}
                  unit: {type: string, enum: [count, bytes, seconds, boolean]}
                  description: {type: string}
        - type: object
          additionalProperties: false
          required: [from, to, step, series]
          properties:
            from: {type: integer, format: int64, description: Unix time in milliseconds.}
            to: {type: integer, format: int64}
            step: {type: integer, format: int64, description: Seconds.}
            series:
              type: array
              items:
                type: object
                additionalProperties: false
                required: [metric, unit, queue_id, points]
                properties:
                  metric: {type: string}
                  unit: {type: string}
                  queue_id:
                    $ref: '#/components/schemas/QueueID'
                  group_id:
                    $ref: '#/components/schemas/GroupID'
                  points:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [timestamp, value]
                      properties:
                        timestamp: {type: integer, format: int64}
                        value: {type: [number, 'null']}
    NewAlarm:
      type: object
      additionalProperties: false
      required: [name, metric, comparison, threshold]
      properties:
        name: {type: string, minLength: 1, maxLength: 64}
        description: {type: [string, 'null'], maxLength: 256}
        metric: {type: string, description: An identifier from the list of metrics.}
        comparison: {type: string, enum: ['>', '>=', '<', '<=']}
        threshold: {type: number}
        for_seconds: {type: [number, 'null'], minimum: 0, maximum: 86400, default: 0}
        resolve_threshold: {type: [number, 'null'], description: Defaults to threshold.}
        resolve_for_seconds: {type: [number, 'null'], minimum: 0, maximum: 86400, default: 0}
        queue_id: {type: [string, 'null'], description: All queues by default.}
        group_id: {type: [string, 'null'], description: All groups by default.}
        severity: {type: [string, 'null'], enum: [critical, major, minor, info, null], default: major}
        enabled: {type: [boolean, 'null'], default: true}
        webhooks:
          type: [array, 'null']
          maxItems: 3
          items:
            type: object
            additionalProperties: false
            required: [url]
            properties:
              url: {type: string, description: 'An HTTPS URL with a public address, unless monitoring.webhook_allow permits others.'}
              secret: {type: [string, 'null'], minLength: 16, maxLength: 256, description: 'The signing secret, which is never returned. Required, except that an update keeps the secret of a URL that the alarm already has.'}
    Alarm:
      type: object
      additionalProperties: false
      required: [id, name, description, metric, comparison, threshold, for_seconds, resolve_threshold, resolve_for_seconds, queue_id, group_id, severity, enabled, webhooks, muted_until, created, changed, status, targets, notifications_waiting]
      properties:
        id: {type: string, pattern: '^[0-9a-f]{32}$'}
        name: {type: string}
        description: {type: string}
        metric: {type: string}
        comparison: {type: string}
        threshold: {type: number}
        for_seconds: {type: number}
        resolve_threshold: {type: [number, 'null']}
        resolve_for_seconds: {type: number}
        queue_id: {type: [string, 'null']}
        group_id: {type: [string, 'null']}
        severity: {type: string, enum: [critical, major, minor, info]}
        enabled: {type: boolean}
        webhooks:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [url]
            properties:
              url: {type: string, description: 'The full URL for callers with the manage permission. Others see the scheme and host, followed by `/...`.'}
        muted_until: {type: [integer, 'null'], format: int64, description: Unix time in milliseconds.}
        created: {type: integer, format: int64}
        changed: {type: integer, format: int64}
        status: {type: string, enum: [ok, pending, firing, muted, disabled]}
        targets:
          type: array
          description: Queues or groups that are not ok.
          items:
            type: object
            additionalProperties: false
            required: [queue_id, queue_name, status, since, no_data_since, value]
            properties:
              queue_id: {type: string}
              queue_name: {type: string}
              group_id: {type: string}
              group_name: {type: string}
              status: {type: string, enum: [pending, firing]}
              since: {type: integer, format: int64}
              no_data_since: {type: [integer, 'null'], format: int64}
              value: {type: [number, 'null'], description: The metric value when the status changed.}
        notifications_waiting: {type: integer, format: int64}
        notification_errors: {type: array, items: {type: string}, description: The error of each webhook whose last notification attempt failed. Tests do not count.}
        queue_name: {type: string, description: 'If the queue is deleted, the alarm follows a new or restored queue of this name, and `queue_id` changes.'}
        group_name: {type: string, description: The alarm follows a recreated group likewise.}
        missing: {type: string, enum: [queue, group], description: 'Present while the queue or group does not exist. The alarm then watches nothing, whatever its `status` is.'}
    AlarmList:
      type: object
      additionalProperties: false
      required: [total, alarms]
      properties:
        total: {type: integer, format: int64}
        alarms:
          type: array
          items:
            $ref: '#/components/schemas/Alarm'
    Mute:
      type: object
      additionalProperties: false
      required: [seconds]
      properties:
        seconds: {type: integer, minimum: 0, maximum: 2592000, description: Mute duration. 0 unmutes the alarm.}
    Notification:
      type: object
      additionalProperties: false
      required: [notification_id, url, attempt, success, error, given_up]
      properties:
        notification_id: {type: string, description: The same for every attempt.}
        url: {type: string}
        attempt: {type: integer, format: int64}
        success: {type: boolean}
        error: {type: string}
        given_up: {type: boolean}
    Notifications:
      type: object
      additionalProperties: false
      required: [deliveries]
      properties:
        deliveries:
          type: array
          items:
            $ref: '#/components/schemas/Notification'
    AlarmHistory:
      type: object
      additionalProperties: false
      required: [history]
      properties:
        history:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [at, change, delivery]
            properties:
              at: {type: integer, format: int64}
              change:
                oneOf:
                  - type: 'null'
                  - type: object
                    additionalProperties: false
                    required: [queue_id, queue_name, from, to, value, reason]
                    properties:
                      queue_id: {type: string}
                      queue_name: {type: string}
                      group_id: {type: string}
                      group_name: {type: string}
                      from: {type: string, enum: [ok, pending, firing]}
                      to: {type: string, enum: [ok, pending, firing]}
                      value: {type: [number, 'null']}
                      reason: {type: string}
              delivery:
                oneOf:
                  - type: 'null'
                  - $ref: '#/components/schemas/Notification'
    MaxBytes:
      type: [integer, 'null']
      format: int64
      minimum: 0
      maximum: 1125899906842624
      description: |
        Limits the size of the queue's messages, delayed messages and dead letters. From 90% of this size, the
        queue rejects sends that do not fit. 0 is no limit. SQS and SNS clients use the attribute DMS.MaxBytes.
    QueueChange:
      type: object
      additionalProperties: false
      properties:
        description: {type: [string, 'null'], maxLength: 160}
        redrive_policy: {type: [string, 'null'], enum: [enable, disable, null]}
        max_consume_count: {type: [integer, 'null'], minimum: 1, maximum: 100}
        retention_hours: {type: [integer, 'null'], minimum: 1, maximum: 336}
        keep:
          $ref: '#/components/schemas/Keep'
        max_bytes: {$ref: '#/components/schemas/MaxBytes'}
    Definitions:
      type: object
      additionalProperties: false
      properties:
        format: {type: integer, minimum: 1, maximum: 2, description: 'The version of the file format. Exports write 2.'}
        owner: {type: string, description: Marks the objects that the file creates. Only these are pruned.}
        source: {type: string, description: 'The text of a file that declares `variables` or `secrets`. Send only `values` with it.'}
        values: {type: object, additionalProperties: {type: string}, description: 'The value of each name that `source` declares.'}
        queues:
          type: array
          items:
            $ref: '#/components/schemas/QueueDefinition'
        topics:
          type: array
          items:
            $ref: '#/components/schemas/TopicDefinition'
        alarms:
          type: array
          items:
            $ref: '#/components/schemas/AlarmDefinition'
        omitted:
          type: array
          description: Settings that the export has left out. Ignored in a request.
          items: {type: string}
    QueueDefinition:
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string}
        external: {type: boolean, description: 'The file only adds groups to the queue, and never owns it.'}
        queue_mode: {type: string, enum: [NORMAL, FIFO], description: 'A standard or a FIFO queue. It is fixed at creation.'}
        description: {type: string}
        retention_hours: {type: integer, minimum: 1, maximum: 336, description: 'Messages expire after this time, even if unconsumed.'}
        keep: {type: string, enum: [retention, until_consumed], description: 'Whether acknowledged messages stay until they expire, or only until every group has consumed them.'}
        max_bytes: {type: [integer, string], format: int64, description: 'Bytes, or a size such as 512MiB. 0 is no limit.'}
        redrive_policy: {type: string, enum: [enable, disable], description: 'Turns dead-lettering on or off. `enable` needs `max_consume_count`.'}
        max_consume_count: {type: integer, minimum: 0, maximum: 1000, description: 'Failed attempts after which a message becomes a dead letter, at most 100 on a REST queue. 0 disables dead-lettering.'}
        dead_letter_queue: {type: string, description: Name of the SQS dead-letter queue.}
        subscribes_to:
          type: array
          description: Subscriptions to topics of other projects.
          items:
            type: object
            additionalProperties: false
            required: [topic]
            properties:
              topic: {type: string, description: The topic's ARN.}
              attributes: {type: object, description: 'Attributes of the subscription, as in the SNS action Subscribe.'}
              dead_letter_queue: {type: string, description: 'Name of the subscription''s dead-letter queue.'}
        kind:
          type: string
          enum: [rest, sqs]
          description: By default, `sqs_attributes`, `dead_letter_queue` or a name that ends in `.fifo` make a new queue an SQS queue.
        sqs_attributes: {type: object, additionalProperties: {type: string}, description: 'Attributes as in the SQS action CreateQueue.'}
        sqs_group: {type: boolean, description: Create the consumer group of SQS clients. The default is true for SQS queues.}
        sqs_group_name:
          type: string
          enum: [sqs, sqs-clients]
          description: The name of that group, if it is created. The default is `sqs` unless that name is taken.
        groups:
          description: 'Consumer groups.'
          type: array
          items:
            type: object
            additionalProperties: false
            required: [name]
            properties:
              name: {type: string}
              filter: {type: string, description: A CEL expression. The empty string removes the filter.}
              delivery: {$ref: '#/components/schemas/DeliveryDefinition'}
              target:
                type: object
                additionalProperties: false
                description: Either `queue` or `url`. Exports omit `secret`, and a target without one delivers nothing.
                properties:
                  queue: {type: string, description: Queue name.}
                  url: {$ref: '#/components/schemas/TargetURL'}
                  secret: {$ref: '#/components/schemas/TargetSecret'}
                  authorization: {type: string, minLength: 1, maxLength: 4096, description: The value of the `Authorization` header. Exports omit it.}
                  remove_authorization: {type: boolean, description: Removes the stored value.}
                  timeout: {$ref: '#/components/schemas/TargetTimeout'}
                  max_attempts: {$ref: '#/components/schemas/TargetMaxAttempts'}
                  raw: {$ref: '#/components/schemas/TargetRaw'}
        tags: {type: object, additionalProperties: {type: string}, description: 'Queue tags, as keys and values.'}
    TopicDefinition:
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string}
        external: {type: boolean, description: 'The file only adds subscriptions and groups to the topic, and never owns it.'}
        region: {type: string, description: Region of the TopicArn in envelopes.}
        attributes: {type: object, additionalProperties: {type: string}, description: 'Attributes as in the SNS action CreateTopic.'}
        subscriptions:
          type: array
          items:
            type: object
            additionalProperties: false
            description: Has either `queue` or `url`.
            properties:
              queue: {type: string, description: 'Name of the subscribed queue.'}
              url: {type: string, description: 'An endpoint that expects the requests of Amazon SNS. It must confirm the subscription.'}
              dead_letter_queue: {type: string, description: 'Name of the subscription''s dead-letter queue.'}
              delivery: {$ref: '#/components/schemas/DeliveryDefinition'}
              attributes: {type: object, additionalProperties: {type: string}, description: 'Attributes as in the SNS action Subscribe, such as `RawMessageDelivery` and `FilterPolicy`.'}
        groups: {type: array, items: {type: object}, description: 'Consumer groups other than subscriptions, with the fields of a queue''s groups.'}
        tags: {type: object, additionalProperties: {type: string}, description: 'Tags, as keys and values.'}
    AlarmDefinition:
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string}
        description: {type: string}
        queue: {type: string, description: Queue name.}
        group: {type: string, description: Consumer group name.}
        metric: {type: string, description: 'An identifier from the list of metrics. A new alarm needs it.'}
        comparison: {type: string, enum: [">", ">=", "<", "<="], description: 'How the metric is compared with `threshold`. A new alarm needs it.'}
        threshold: {type: number, description: 'A new alarm needs it.'}
        for_seconds: {type: number, description: 'How long the comparison must hold before the alarm fires. The default is 0.'}
        resolve_threshold: {type: number, description: 'The threshold at which a firing alarm resolves. The default is `threshold`.'}
        resolve_for_seconds: {type: number, description: 'How long the metric must stay resolved before the alarm resolves. The default is 0.'}
        severity: {type: string, enum: [critical, major, minor, info], description: 'The default is `major`.'}
        enabled: {type: boolean, description: 'The default is true.'}
        webhooks:
          description: 'Up to three URLs to notify. The list replaces the alarm''s own.'
          type: array
          items:
            type: object
            additionalProperties: false
            required: [url]
            properties:
              url: {type: string}
              secret: {type: string, description: Never exported. A new webhook without it is skipped with a warning.}
    AppliedDefinitions:
      type: object
      additionalProperties: false
      required: [dry_run, changes, warnings, remaining]
      properties:
        dry_run: {type: boolean}
        changes:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [kind, name, action, details]
            properties:
              kind: {type: string}
              name: {type: string}
              action:
                type: string
                enum: [create, update, unchanged, differs]
                description: With `differs`, a setting is not applied because it is immutable or could delete messages.
              details: {type: array, items: {type: string}}
        warnings: {type: array, items: {type: string}}
        extra:
          type: array
          description: The objects and fields that exist but are not in the file, removals first.
          items:
            type: object
            additionalProperties: false
            required: [kind, name, action, messages, drift]
            properties:
              kind: {type: string}
              name: {type: string}
              field: {type: string}
              value: {type: string}
              action: {type: string, enum: [delete, reset, keep], description: What pruning does.}
              reason: {type: string, description: Why pruning keeps it.}
              owner: {type: string, description: 'Its owner, if that is another file.'}
              messages: {type: integer, format: int64, description: How many messages its removal can lose.}
              drift: {type: boolean, description: 'False for what belongs to others, and for what files leave alone.'}
        prune: {type: string, description: The `prune` parameter of the next request.}
        remaining: {type: integer, format: int64, description: Objects that the next request continues with.}
    DeleteQueues:
      type: object
      additionalProperties: false
      required: [queues]
      properties:
        queues: {type: array, minItems: 1, maxItems: 100, items: {type: string}}
    DeletedQueues:
      type: object
      additionalProperties: false
      required: [queues]
      properties:
        queues:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [id, deleted]
            properties:
              id: {type: string}
              deleted: {type: boolean}
              error_code: {type: string}
              error_msg: {type: string}
    PeekedMessage:
      type: object
      additionalProperties: false
      required: [sequence, sent, size, labels, body]
      properties:
        sequence: {type: integer, format: int64, minimum: 1}
        id: {type: string}
        sent: {type: string, format: date-time}
        size: {type: integer, format: int64, minimum: 1, description: Bytes as stored.}
        labels: {type: array, maxItems: 3, items: {type: string}}
        state: {$ref: '#/components/schemas/MessageState'}
        leased_until: {type: string, format: date-time}
        failures:
          type: integer
          format: int64
          description: |
            The attempts that have failed or timed out so far. A listing has them for the sources of a group, and for an SQS queue.
            Absent if there is none.
        due: {type: string, format: date-time, description: When a delayed message becomes visible.}
        dead: {$ref: '#/components/schemas/DeadLetter'}
        body: {}
        attributes: {type: object}
        group_key: {$ref: '#/components/schemas/GroupKey'}
    MessageState:
      type: string
      description: |
        The message's state in a group. `in_flight`: delivered or being requeued. `delivered`: in
        flight, or settled while an earlier message is in flight. `skipped`: before the group's
        position.
      enum: [waiting, in_flight, delivered, acked, skipped, dead, not_selected]
    DeadLetter:
      type: object
      additionalProperties: false
      description: |
        Where and why a message failed. A dead letter of an earlier version lacks some fields. If the caller may not see the
        source queue, `queue_name` is `(hidden)` and the other fields about the source are absent or 0.
      required: [source_sequence, failures, reason]
      properties:
        queue_id: {type: string, description: The queue or topic in which the message failed.}
        queue_name: {type: string}
        group_id: {type: string, description: The group or subscription in which the message failed.}
        group_name: {type: string}
        dead_letter_queue_id: {type: string, description: 'The dead-letter queue that stores the message, and that its `sequence` refers to. Absent if its group stores it.'}
        first_received: {type: string, format: date-time, description: When the message was first delivered.}
        source_sequence: {type: integer, format: int64, description: The message's sequence number in its source queue.}
        failures: {type: integer, format: int64}
        reason: {type: string, description: The reason for the last failure.}
        cause: {type: string, description: The first line of the reason with numbers and IDs masked.}
        died: {type: string, format: date-time, description: When the message was dead-lettered. Its retention and from_time refer to this time.}
    MessagePage:
      type: object
      additionalProperties: false
      required: [messages, scanned]
      properties:
        messages: {type: array, maxItems: 200, items: {$ref: '#/components/schemas/PeekedMessage'}}
        scanned: {type: integer, format: int64, description: Number of messages scanned.}
        filter_errors: {$ref: '#/components/schemas/FilterErrors'}
        last_sequence: {type: integer, format: int64, description: "The last sequence number that was assigned before the page was read, even if that message has been deleted."}
        next: {type: string, description: Cursor of the next page; absent when there is nothing more.}
    MessageHistory:
      type: object
      additionalProperties: false
      required: [message, groups]
      properties:
        message: {$ref: '#/components/schemas/PeekedMessage'}
        groups: {type: array, items: {$ref: '#/components/schemas/GroupHistory'}}
    MessageLocation:
      type: object
      additionalProperties: false
      required: [status, groups, scanned]
      properties:
        status:
          type: string
          description: |
            `consumed`: removed because all groups have settled it. `gone`: it has left the queue, but
            a dead letter or its FIFO ID shows that it was there. `unknown`: not found.
          enum: [stored, delayed, cancelled, consumed, gone, unknown]
        sequence: {type: integer, format: int64, minimum: 1, description: The message's sequence number in the queue.}
        due: {type: string, format: date-time, description: When a delayed message becomes visible.}
        groups: {type: array, items: {$ref: '#/components/schemas/GroupHistory'}}
        scanned: {type: integer, format: int64, description: Number of messages scanned.}
        next: {type: string, description: Cursor that continues the search. Present if the message was not found and older messages remain.}
        message: {$ref: '#/components/schemas/PeekedMessage'}
    GroupHistory:
      type: object
      description: One message in one group. `state` is present if the message is in the queue.
      additionalProperties: false
      required: [group_id, name, failures]
      properties:
        group_id: {type: string}
        name: {type: string}
        state: {$ref: '#/components/schemas/MessageState'}
        outcome: {$ref: '#/components/schemas/MessageOutcome'}
        reason: {type: string, description: 'With `explain`: why the current filter rejects a `filtered` message, or why it was `skipped`. It can quote the message.'}
        leased_until: {type: string, format: date-time}
        failures: {type: integer, format: int64, description: Number of recorded failed deliveries.}
        last_error: {type: string, description: The reason for the last failure of an unsettled message.}
        dead: {$ref: '#/components/schemas/DeadLetter'}
        dead_letter_sequence: {type: integer, format: int64, minimum: 1, description: Selects the dead letter in a redrive or a purge.}
        redriven:
          type: object
          description: The dead letter after its latest redrive to the group.
          additionalProperties: false
          required: [outcome]
          properties:
            state: {$ref: '#/components/schemas/MessageState'}
            outcome: {$ref: '#/components/schemas/MessageOutcome'}
        copy: {$ref: '#/components/schemas/MessageReference'}
        dead_letter_copy: {$ref: '#/components/schemas/MessageReference'}
    MessageOutcome:
      type: string
      description: |
        How the message left the group's backlog. `pending`: it has not. `delivered`: to the group's
        target. `filtered`: filtered out by the group's filter, filter policy or tags. `skipped`: also
        purged, before the group's start, or missed by an unconfirmed subscription. `settled`: the outcome
        is neither recorded nor proven by the group's counts, dead letters or filter.
      enum: [pending, acknowledged, delivered, dead_lettered, filtered, discarded, skipped, expired, cancelled, settled, unknown]
    MessageReference:
      type: object
      description: The message in a target or a dead-letter queue. Absent if the caller cannot see that queue.
      additionalProperties: false
      required: [queue_id, queue_name, message_id, confirmed]
      properties:
        queue_id: {type: string}
        queue_name: {type: string}
        message_id: {type: string, description: Finds the message in that queue.}
        confirmed: {type: boolean, description: "If false, the outcome is not recorded, and the message may be in that queue."}
    Purge:
      type: object
      additionalProperties: false
      required: [source]
      properties:
        source: {type: string, enum: [queue, backlog, dead_letters, delayed]}
        group_id: {type: [string, 'null'], description: 'The group, needed for backlog.'}
        dry_run: {type: [boolean, 'null']}
        sequences:
          type: array
          minItems: 1
          maxItems: 1000
          items: {type: integer, format: int64, minimum: 1}
          description: The dead letters that the group stores or, without group_id, the messages of the dead-letter queue. In-flight ones are skipped. If omitted, all are purged.
        message_ids: {$ref: '#/components/schemas/DeadLetterIDs'}
        numbering: {$ref: '#/components/schemas/Numbering'}
        cause: {type: string, minLength: 1, description: Purge only dead letters with this cause. Repeat the request if it times out.}
        filter: {type: string, minLength: 1, maxLength: 1024, description: Purge only dead letters that match this CEL expression.}
    DeadLetterIDs:
      type: array
      minItems: 1
      maxItems: 1000
      items: {type: string}
      description: Selects the dead letters that have one of these message IDs, or had it before a copy or redrive. An alternative to `sequences`.
    Numbering:
      type: string
      enum: [store, queue]
      default: store
      description: |
        What `sequence` means in a filter. `store` is the field `sequence` of a listed message, which numbers dead letters
        and delayed messages separately. `queue` is the number that the message has or had in the queue of the URL, as the
        CLI and the console show it: `dead.source_sequence` unless that queue stores the dead letter, and 0 while it is delayed.
    Purged:
      type: object
      additionalProperties: false
      required: [source, dry_run, messages]
      properties:
        source: {type: string}
        dry_run: {type: boolean}
        messages: {type: integer, format: int64, minimum: 0}
        in_flight: {type: integer, format: int64, minimum: 1, description: 'Selected dead letters that stay, because they are in flight or follow such a one with the same FIFO key.'}
        of_other_queues: {type: integer, format: int64, minimum: 1, description: 'Selected dead letters that this queue stores as a dead-letter queue, including those in flight.'}
    Position:
      type: object
      additionalProperties: false
      required: [to]
      properties:
        to: {type: string, enum: [begin, end, time, sequence]}
        time: {type: [string, 'null'], format: date-time, description: Selects the first message visible at or after this time.}
        sequence: {type: [integer, 'null'], format: int64, minimum: 1}
    Move:
      type: object
      additionalProperties: false
      required: [to]
      properties:
        to: {type: string, enum: [begin, end, time, sequence]}
        time: {type: [string, 'null'], format: date-time, description: Selects the first message visible at or after this time.}
        sequence: {type: [integer, 'null'], format: int64, minimum: 1}
        dry_run: {type: [boolean, 'null']}
    MoveResult:
      type: object
      additionalProperties: false
      required: [dry_run, from_sequence, to_sequence, skipped, repeated, exact]
      properties:
        dry_run: {type: boolean}
        from_sequence: {type: integer, format: int64}
        to_sequence: {type: integer, format: int64}
        skipped: {type: integer, format: int64, minimum: 0, description: Messages not settled that will not be delivered.}
        repeated: {type: integer, format: int64, minimum: 0, description: Settled messages that will be delivered again.}
        exact: {type: boolean, description: Whether the counts are exact. They are estimates if messages were settled after one that is in flight.}
    Consumers:
      type: object
      additionalProperties: false
      required: [consumers, since, complete]
      properties:
        consumers: {type: array, items: {$ref: '#/components/schemas/Consumer'}}
        since: {type: string, format: date-time, description: A complete list includes every consumer active since this time.}
        complete:
          type: boolean
          description: |
            False if a node did not respond or exceeded its
            tracking limits.
    Consumer:
      type: object
      additionalProperties: false
      required: [actor, waiting_polls, in_flight_messages]
      properties:
        actor: {$ref: '#/components/schemas/AuditActor'}
        address: {type: string, description: Client address. Shown to operators and callers with the manage permission.}
        user_agent: {type: string, maxLength: 128, description: Start of the User-Agent header of the latest poll. Shown to the same callers as the address.}
        waiting_polls: {type: integer, format: int64, minimum: 0, description: Number of waiting long polls.}
        last_poll: {type: string, format: date-time, description: When a poll last began or ended.}
        last_ack: {type: string, format: date-time, description: When an acknowledgement last succeeded.}
        in_flight_messages: {type: integer, format: int64, minimum: 0, description: Messages delivered to this consumer and not yet acknowledged.}
        leased_since: {type: string, format: date-time, description: When the oldest in-flight message was delivered.}
        leased_until: {type: string, format: date-time, description: When the last visibility timeout expires.}
    Extend:
      type: object
      additionalProperties: false
      required: [message]
      properties:
        message:
          type: array
          minItems: 1
          maxItems: 100
          items:
            type: object
            additionalProperties: false
            required: [handler, ack_wait]
            properties:
              handler: {type: string}
              ack_wait: {type: integer, minimum: 0, maximum: 43200, description: Seconds from now.}
    Extended:
      type: object
      additionalProperties: false
      required: [message]
      properties:
        message:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [handler]
            properties:
              handler: {type: string}
    Redrive:
      type: object
      additionalProperties: false
      required: [target]
      properties:
        group_id: {type: string, description: The group that owns the dead letters. Omit it for all dead letters in a dead-letter queue.}
        target: {type: string, enum: [group, queue, other]}
        queue_id: {type: [string, 'null'], description: The destination queue for the target `other`. The caller needs the manage permission on it too.}
        sequences: {type: array, minItems: 1, maxItems: 1000, items: {type: integer, format: int64, minimum: 1}, description: 'The dead letters that the group stores or, without group_id, the messages of the dead-letter queue. Omit for all. Null and an empty array are rejected.'}
        message_ids: {$ref: '#/components/schemas/DeadLetterIDs'}
        numbering: {$ref: '#/components/schemas/Numbering'}
        cause: {type: string, minLength: 1}
        group_key: {type: string, minLength: 1}
        labels: {type: [array, 'null'], items: {type: string}}
        attributes: {type: [array, 'null'], maxItems: 10, items: {type: object, additionalProperties: false, properties: {name: {type: string}, value: {type: string}}}}
        text: {type: [string, 'null'], maxLength: 1024}
        filter: {type: [string, 'null'], maxLength: 1024}
        rate: {type: [integer, 'null'], minimum: 0, maximum: 10000, description: Maximum messages per second. 0 means unlimited.}
        all_messages: {type: [boolean, 'null'], description: 'Also moves the messages of a dead-letter queue that have not failed. Requires the target `other`, and no group_id.'}
        stop_on_failure: {type: [boolean, 'null']}
        dry_run: {type: [boolean, 'null']}
    Job:
      type: object
      additionalProperties: false
      required: [type, state, queue_id, group_id, target, rate, total, moved, skipped, failed, created, updated]
      properties:
        id: {type: string, description: Absent for a dry run.}
        type: {type: string, enum: [redrive]}
        state: {type: string, enum: [running, done, cancelled, failed]}
        queue_id: {type: string}
        group_id: {type: string}
        target: {type: string}
        target_queue_id: {type: string}
        dead_letter_queue_job:
          $ref: '#/components/schemas/Job'
          description: The next job, in the response to a redrive whose dead letters are in several groups or dead-letter queues. It can have a next job itself.
        dry_run: {type: boolean}
        rate: {type: integer, format: int64}
        total: {type: integer, format: int64, description: 'Number of dead letters when the job started. In a dead-letter queue, it includes those of other sources until the job ends.'}
        moved: {type: integer, format: int64}
        skipped: {type: integer, format: int64, description: Dead letters that did not match the filter or were in flight.}
        failed: {type: integer, format: int64, description: Dead letters that could not be moved and remain in place.}
        problem: {type: string}
        filter_errors: {$ref: '#/components/schemas/FilterErrors'}
        created: {type: string, format: date-time}
        updated: {type: string, format: date-time}
    LiveQueues:
      description: The data of an event `queues`.
      type: object
      additionalProperties: false
      required: [full, changed, removed]
      properties:
        full: {type: boolean, description: 'If true, `changed` is a full snapshot that replaces the client''s state.'}
        changed: {type: array, items: {$ref: '#/components/schemas/LiveQueue'}}
        removed: {type: array, items: {type: string}, description: IDs of removed items.}
    LiveQueue:
      type: object
      additionalProperties: false
      required: [id, name, queue_mode, messages, bytes, produced_messages, scheduled_messages]
      properties:
        id: {$ref: '#/components/schemas/QueueID'}
        name: {type: string}
        queue_mode: {type: string}
        messages: {type: integer, format: int64, description: Messages the queue retains.}
        bytes: {type: integer, format: int64, description: 'Size of the retained messages, excluding replication.'}
        produced_messages: {type: integer, format: int64, description: Messages ever stored in the queue.}
        scheduled_messages: {type: integer, format: int64, description: Messages sent with a delay that are not due yet. Not part of `messages`.}
        full: {type: boolean, description: 'Present if the queue has almost no room left below its `max_bytes`, so that sends are likely to be rejected.'}
    LiveGroups:
      description: The data of an event `groups`.
      type: object
      additionalProperties: false
      required: [full, changed, removed]
      properties:
        full: {type: boolean, description: 'If true, `changed` is a full snapshot that replaces the client''s state.'}
        changed: {type: array, items: {$ref: '#/components/schemas/LiveGroup'}}
        removed: {type: array, items: {type: string}, description: IDs of removed items.}
    LiveGroup:
      type: object
      additionalProperties: false
      required: [id, queue_id, name, available_messages, in_flight_messages, dead_letters, waiting_consumers, oldest_message_at,
        ready_messages, delayed_messages, blocked_keys, consumed_total, dead_letter_queue, state, reason, since,
        health, recently_discarded, recently_expired, in_per_second, out_per_second, health_reason, health_since, needs_attention]
      properties:
        id: {$ref: '#/components/schemas/GroupID'}
        queue_id: {$ref: '#/components/schemas/QueueID'}
        name: {type: string}
        available_messages: {type: integer, format: int64, description: 'The backlog: messages the group has not settled, in flight or not.'}
        in_flight_messages: {type: integer, format: int64, description: Messages delivered and not yet acknowledged.}
        dead_letters: {type: integer, format: int64, description: Unacknowledged dead letters.}
        waiting_consumers: {type: integer, format: int64, description: Consumers that wait for messages of a NORMAL queue.}
        oldest_message_at: {type: [string, 'null'], format: date-time, description: When the oldest message that is not settled was stored.}
        ready_messages: {type: integer, format: int64, description: Unsettled messages that are neither in flight nor delayed.}
        delayed_messages: {type: integer, format: int64, description: 'Messages hidden by a send, queue or retry delay.'}
        blocked_keys: {type: integer, format: int64, description: Group keys whose first message has failed.}
        failing_messages:
          description: The unsettled messages of a standard queue that have failed or timed out at least five times. Absent if there is none.
          type: object
          additionalProperties: false
          required: [count]
          properties:
            count: {type: integer, format: int64}
            sequence: {type: integer, format: int64, description: The message that has failed most often. Absent if all are redriven messages.}
            attempts: {type: integer, format: int64, description: The failed attempts of that message.}
        held_since: {type: string, format: date-time, description: When the oldest message in flight was delivered. Present only with the `health_reason` `not_acknowledging`.}
        holder:
          description: |
            The consumer that holds the messages of a group with `held_since`. Absent if the node that delivered them has restarted,
            and beyond the first 32 such groups. In events, only the project's managers see its address and user agent.
          allOf: [{$ref: '#/components/schemas/Consumer'}]
        consumed_total: {type: [integer, 'null'], format: int64, description: Messages ever settled as of the latest sample.}
        dead_letter_queue: {type: boolean, description: The backlog is the content of a dead-letter queue and is included in dead_letters.}
        has_delivery_settings: {type: boolean, description: 'The group has a target or a delivery policy, which the list of the queue''s groups shows.'}
        state: {$ref: '#/components/schemas/GroupState'}
        reason: {$ref: '#/components/schemas/GroupReason'}
        since: {type: [string, 'null'], format: date-time, description: When the problem began. Null if healthy or unknown.}
        health:
          description: |
            The service's verdict on the group, worst first. Show this field rather than `state`, which describes only the
            backlog. Later versions may add values; `needs_attention` covers them.
          type: string
          enum: [discarding, expiring, unconfirmed, held, suspended, paused, failing, stuck, blocked, expires_soon, falling_behind, dead_letters, unknown, healthy]
        health_reason:
          description: |
            The cause of `health`. A group that has lost messages in the last 15 minutes has the reason of its other problem,
            or `none`. A healthy group has `none`, `throttled`, or `paused` while it has no backlog.
          type: string
          enum: [not_confirmed, project_held, grant_missing, paused, needs_secret, target_failing, no_consumer, not_acknowledging, failing_message, near_retention,
            backlog_growing, has_dead_letters, dead_letter_queue, no_recent_sample, throttled, none]
        health_since: {type: [string, 'null'], format: date-time, description: 'When the problem in `health_reason` began, if that is known.'}
        shared_topic:
          type: boolean
          description: |
            The entry is the queue's subscription to a topic of another project, whose account and name `name` gives. Its messages
            wait in that project. It is not among the queue's consumer groups; see `listSharedTopics`.
        missing_queue: {type: string, description: 'With `shared_topic`, the name of the subscribed queue if that does not exist. `queue_id` then identifies no queue.'}
        needs_attention: {type: boolean, description: True unless `health` is `healthy` or `unknown`. Alarms can watch the metric of this name.}
        delivery_state: {$ref: '#/components/schemas/DeliveryState'}
        recently_discarded: {type: [integer, 'null'], format: int64, description: 'Messages discarded in the last 15 minutes, as of the latest sample.'}
        recently_expired: {type: [integer, 'null'], format: int64, description: 'Messages that expired in the backlog in the last 15 minutes, as of the latest sample.'}
        in_per_second: {type: [number, 'null'], description: Rate at which messages entered the group's backlog in the last minute.}
        out_per_second: {type: [number, 'null'], description: 'Rate at which messages left the group''s backlog in the last minute, with any outcome.'}
    GroupState:
      type: string
      enum: [stuck, blocked, falling_behind, dead_letters, unknown, healthy]
    GroupReason:
      type: string
      enum: [no_consumer, not_acknowledging, target_failing, failing_message, backlog_growing, has_dead_letters, dead_letter_queue, no_recent_sample, none]
    Health:
      type: object
      additionalProperties: false
      required: [complete, threshold_seconds, queues, groups]
      properties:
        complete: {type: boolean, description: False if the groups of some queue are missing.}
        threshold_seconds: {type: number, description: How long a problem must last to change a state.}
        queues: {type: array, items: {$ref: '#/components/schemas/LiveQueue'}}
        groups: {type: array, items: {$ref: '#/components/schemas/LiveGroup'}}
    QueueLink:
      type: object
      additionalProperties: false
      required: [id, name]
      properties:
        id: {$ref: '#/components/schemas/QueueID'}
        name: {type: string}
    NewTopic:
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string, minLength: 1, maxLength: 256}
        attributes: {type: object, additionalProperties: {type: string}, description: 'SNS attributes, such as DisplayName.'}
    TopicList:
      type: object
      additionalProperties: false
      required: [topics]
      properties:
        topics: {type: array, items: {$ref: '#/components/schemas/Queue'}, description: 'The names have no `topic:` prefix.'}
    NewSubscription:
      type: object
      additionalProperties: false
      description: Set either `queue` or `url`.
      properties:
        queue: {type: string, description: 'The name of a queue, or its ARN in any project. As in SNS, the queue need not exist yet.'}
        url: {type: string, description: An HTTP or HTTPS endpoint that speaks the SNS protocol.}
        attributes: {$ref: '#/components/schemas/SubscriptionAttributes'}
        dead_letter_queue: {$ref: '#/components/schemas/SubscriptionDeadLetterQueue'}
    SubscriptionChange:
      type: object
      additionalProperties: false
      properties:
        attributes: {$ref: '#/components/schemas/SubscriptionAttributes'}
        dead_letter_queue: {$ref: '#/components/schemas/SubscriptionDeadLetterQueue'}
    SubscriptionAttributes:
      type: object
      additionalProperties: {type: string}
      description: SNS attributes, such as FilterPolicy and RawMessageDelivery. An empty FilterPolicy removes the filter.
    SubscriptionDeadLetterQueue:
      type: string
      description: The name or ARN of the queue for undeliverable messages, in place of the attribute RedrivePolicy. The empty string removes it.
    TargetStatus:
      type: object
      description: Since the queue's coordinator started. It restarts after a failover or five idle minutes.
      additionalProperties: false
      required: [delivered, filtered, discarded, dead_lettered, failing]
      properties:
        delivered: {type: integer, format: int64}
        filtered: {type: integer, format: int64, description: Messages that did not match.}
        discarded: {type: integer, format: int64, description: Messages dropped from another project's backlog in a nearly full project or topic.}
        dead_lettered: {type: integer, format: int64, description: Messages that went to the group's dead letters or the subscription's dead-letter queue.}
        failing: {type: boolean, description: 'The latest attempt failed and will be retried. For a pending subscription, the latest confirmation request failed.'}
        last_success_at: {type: string, format: date-time}
        last_error: {type: string}
        last_error_at: {type: string, format: date-time}
        last_status: {type: integer, format: int64, description: The HTTP status of the latest request. Absent if it got no response.}
        last_response:
          type: string
          maxLength: 512
          description: |
            The start of the response that caused `last_error`, as one line of text, with `[hidden]` for the target's
            secrets. Only for callers with `manage`, and `inspect` or `consume`, on the queue.
        last_response_withheld: {type: boolean, description: 'Only `targets.allow` opens the address, and the operator has not set `targets.show_responses`.'}
        probing: {type: boolean, description: 'The endpoint keeps failing, so it gets one retry at a time.'}
        needs_secret: {type: boolean, description: Nothing is delivered until `target.secret` is set.}
        needs_authorization: {type: boolean, description: Nothing is delivered until `target.authorization` is set again or removed.}
    SharedTopicList:
      type: object
      additionalProperties: false
      required: [topics]
      properties:
        topics:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [arn, backlog]
            properties:
              arn: {type: string}
              unavailable: {type: boolean, description: 'The topic cannot be read now, so the other fields are unknown.'}
              attributes: {$ref: '#/components/schemas/SubscriptionAttributes'}
              dead_letter_queue: {type: string}
              backlog: {type: integer, format: int64, description: Messages that wait in the topic.}
              paused: {type: boolean, description: The topic's project has paused the delivery.}
              revoked: {type: boolean, description: The topic's policy no longer allows the subscription.}
              suspended: {type: boolean, description: 'The policy of the topic or of the queue lacks a grant, so messages wait.'}
              status: {$ref: '#/components/schemas/TargetStatus'}
    SubscriptionList:
      type: object
      additionalProperties: false
      required: [subscriptions]
      properties:
        subscriptions: {type: array, items: {$ref: '#/components/schemas/UpdatedGroup'}}
    NewSQSQueue:
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string, minLength: 1, maxLength: 80}
        attributes: {type: object, additionalProperties: {type: string}}
    SQSAttributeChange:
      type: object
      additionalProperties: false
      required: [attributes]
      properties:
        attributes: {type: object, minProperties: 1, additionalProperties: {type: string}}
    SourceRedrive:
      type: object
      additionalProperties: false
      properties:
        queue_id: {type: [string, 'null'], description: A destination other than the source queues.}
        rate: {type: [integer, 'null'], minimum: 0, maximum: 500, description: Maximum messages per second. 0 means unlimited.}
    ManualDeadLetter:
      type: object
      additionalProperties: false
      properties:
        reason: {type: [string, 'null'], maxLength: 256, description: Defaults to the reason for the last failure.}
    Causes:
      type: object
      additionalProperties: false
      required: [causes, counted, other, complete]
      properties:
        causes: {type: array, maxItems: 100, items: {$ref: '#/components/schemas/Cause'}}
        counted: {type: integer, format: int64}
        other: {type: integer, format: int64, description: Counted dead letters whose cause is not listed.}
        complete: {type: boolean, description: False if a limit ended the scan.}
    Cause:
      type: object
      additionalProperties: false
      required: [cause, count, example, last_at]
      properties:
        cause: {type: string}
        count: {type: integer, format: int64}
        example: {type: string, description: The reason of the newest dead letter.}
        last_at: {type: string, format: date-time}
    BlockedKeys:
      type: object
      additionalProperties: false
      required: [total, keys, last_failure]
      properties:
        total: {type: integer, format: int64}
        keys: {type: array, maxItems: 100, items: {$ref: '#/components/schemas/BlockedKey'}}
        last_failure:
          type: [object, 'null']
          description: Null if the queue is empty or nothing has failed since its coordinator started.
          additionalProperties: false
          required: [at, reason]
          properties:
            at: {type: string, format: date-time}
            reason: {type: string}
    BlockedKey:
      type: object
      additionalProperties: false
      required: [group_key, sequence, message_id, failures, last_error, messages_behind, since, in_flight, next_attempt]
      properties:
        group_key: {type: string, description: Empty for messages without a key.}
        sequence: {type: integer, format: int64, description: The first unsettled message of the key.}
        message_id: {type: string}
        failures: {type: integer, format: int64}
        last_error: {type: string}
        messages_behind: {type: integer, format: int64, description: A lower bound.}
        since: {type: string, format: date-time, description: The first delivery of the message.}
        in_flight: {type: boolean}
        next_attempt: {type: [string, 'null'], format: date-time, description: When the delay or visibility timeout ends. Null if deliverable now.}
    LiveAlarms:
      description: The data of an event `alarms`.
      type: object
      additionalProperties: false
      required: [full, changed, removed]
      properties:
        full: {type: boolean, description: 'If true, `changed` is a full snapshot that replaces the client''s state.'}
        changed: {type: array, items: {$ref: '#/components/schemas/Alarm'}}
        removed: {type: array, items: {type: string}, description: IDs of removed items.}
    LiveJobs:
      description: The data of an event `jobs`.
      type: object
      additionalProperties: false
      required: [full, changed, removed]
      properties:
        full: {type: boolean, description: 'If true, `changed` is a full snapshot that replaces the client''s state.'}
        changed: {type: array, items: {$ref: '#/components/schemas/Job'}}
        removed: {type: array, items: {type: string}, description: IDs of removed items.}
    LiveStatus:
      description: The data of an event `status`.
      type: object
      additionalProperties: false
      required: [full, changed, removed]
      properties:
        full: {type: boolean, description: 'If true, `changed` is a full snapshot that replaces the client''s state.'}
        changed: {type: array, items: {$ref: '#/components/schemas/LiveTopic'}}
        removed: {type: array, items: {type: string}, description: IDs of removed items.}
    LiveTopic:
      type: object
      additionalProperties: false
      required: [id, state]
      properties:
        id: {type: string, enum: [queues, groups, alarms, jobs], description: The event type.}
        state: {type: string, enum: [current, stale], description: Whether events of this type are up to date.}
    LiveEnd:
      description: The data of the event `bye`, after which the service ends the stream.
      type: object
      additionalProperties: false
      required: [reason, detail]
      properties:
        reason: {type: string, enum: [time, draining, signed_out, refused]}
        detail: {type: string}
    JobList:
      type: object
      additionalProperties: false
      required: [jobs]
      properties:
        jobs: {type: array, items: {$ref: '#/components/schemas/Job'}}
    DeliveryMeta:
      type: object
      additionalProperties: false
      required: [sequence, sent, delivery_count]
      properties:
        id: {type: string}
        sequence: {type: integer, format: int64, description: The message's sequence number in its queue.}
        sent: {type: string, format: date-time}
        labels: {type: array, maxItems: 3, items: {type: string}, description: 'The message tags of a dead letter, which has no tags field.'}
        delivery_count: {type: integer, format: int64, minimum: 1, description: 'One more than the number of failed deliveries to the group. Released deliveries do not count.'}
        first_delivered: {type: string, format: date-time, description: 'Absent on a redelivery if the first delivery was not recorded, as on queues without dead-lettering.'}
