openapi: 3.1.0
info:
  title: Distributed Message Service
  version: "2.0"
  summary: Queues over REST, in the interface of the public cloud service of the same name.
  description: |
    The operations are the same under `/v1`, `/v1.0` and `/v2`.

    Every error of a project's operations is an object of five strings; `error_code`
    and `code` are the same code in the forms that newer and older clients expect.
    Every answer carries the header `X-Request-Id`. `HEAD` is answered like `GET`, but for the
    operations that consume, which take `GET` alone. Slashes that are doubled or at the end of a
    URL do not matter.

    In request bodies null means that a member is absent, unless its description gives null a
    meaning. A number may be written as text, and an empty object as an empty list. A refused
    list names what is wrong with it, as in `message 3: delay_time must be 0 to 604800000 milliseconds`.

    A consumer group gets every message of its queue. Consuming hides messages from
    the group for `ack_wait` seconds; what is not acknowledged by then is delivered
    again. Acknowledgements must keep the order of consumption: the first failed
    message fails those after it.
  license:
    name: Apache 2.0
    identifier: Apache-2.0
servers:
  - url: /v2
  - url: /v1.0
  - url: /v1
security:
  - token: []
  - bearer: []
  - signature: []
  - session: []
tags:
  - name: queues
  - name: groups
  - name: messages
  - name: dead letters
  - name: tags
    description: Resource tags of queues, which have nothing to do with the tags of messages.
  - name: quotas
  - name: audit
  - name: access keys
    description: Keys that sign requests, with roles in the project or with permissions on single queues.
  - name: tokens
  - name: identity
    description: |
      The part of OpenStack's identity service that clients of this service need. Its errors
      are objects with a member `error` of `code`, `message` and `title`.
  - name: operators
    description: Calls on the whole service. Their errors are problems of RFC 9457.
  - name: description
  - name: metrics
  - name: alarms
  - name: jobs
    description: Redrives of dead letters.
  - name: events
paths:
  /{project_id}/queues:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    post:
      operationId: createQueue
      tags: [queues]
      summary: Create a queue
      description: |
        Name and mode of a queue are immutable.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewQueue'
      responses:
        "201":
          description: The queue can be used.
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
      tags: [queues]
      summary: List the queues of the project, newest first
      parameters:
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
  /{project_id}/queues/{queue_id}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    get:
      operationId: showQueue
      tags: [queues]
      summary: Show a queue
      parameters:
        - $ref: '#/components/parameters/IncludeDeadletter'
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
  /{project_id}/queues/{queue_id}/groups:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: createGroups
      tags: [groups]
      summary: Create consumer groups, all or none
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
      tags: [groups]
      summary: List the consumer groups of a queue
      parameters:
        - $ref: '#/components/parameters/IncludeDeadletter'
        - $ref: '#/components/parameters/IncludeMessagesNum'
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
  /{project_id}/queues/{queue_id}/resourcePathGroups:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    get:
      operationId: listGroupsAlias
      tags: [groups]
      summary: List the consumer groups of a queue, for a client that misspells the URL
      parameters:
        - $ref: '#/components/parameters/IncludeDeadletter'
        - $ref: '#/components/parameters/IncludeMessagesNum'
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
  /{project_id}/queues/{queue_id}/groups/{group_id}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    delete:
      operationId: deleteGroup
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
  /{project_id}/queues/{queue_id}/messages:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: sendMessages
      tags: [messages]
      summary: Send 1 to 10 messages
      description: |
        A message with state 0 is on disk on a quorum of replicas. Bodies and attributes are
        kept byte for byte. All bodies and attributes together may have 524288 bytes, white
        space outside strings not counted.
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
  /{project_id}/queues/{queue_id}/groups/{group_id}/messages:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    get:
      operationId: consumeMessages
      tags: [messages]
      summary: Consume messages
      parameters:
        - $ref: '#/components/parameters/MaxMsgs'
        - $ref: '#/components/parameters/TimeWait'
        - $ref: '#/components/parameters/AckWait'
        - $ref: '#/components/parameters/Tag'
        - $ref: '#/components/parameters/TagType'
        - $ref: '#/components/parameters/Include'
      responses:
        "200":
          description: Messages in the order in which they must be acknowledged; an empty array if there were none in time.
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
  /{project_id}/queues/{queue_id}/groups/{group_id}/ack:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    post:
      operationId: ackMessages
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
          description: How many at the start of the list were acknowledged, or of each handler whether it had its effect.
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
  /{project_id}/queues/{queue_id}/groups/{group_id}/deadletters:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    get:
      operationId: consumeDeadLetters
      tags: [dead letters]
      summary: Consume the dead letters of a group
      parameters:
        - $ref: '#/components/parameters/MaxMsgs'
        - $ref: '#/components/parameters/TimeWait'
        - $ref: '#/components/parameters/AckWait'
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
  /{project_id}/queues/{queue_id}/groups/{group_id}/deadletters/ack:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    post:
      operationId: ackDeadLetters
      tags: [dead letters]
      summary: Acknowledge dead letters
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Ack'
      responses:
        "200":
          description: How many at the start of the list were acknowledged, or of each handler whether it had its effect.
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
  /{project_id}/quotas/dms:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: showQuotasDMS
      tags: [quotas]
      summary: Show the quotas of the project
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
  /{project_id}/quotas:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: showQuotas
      tags: [quotas]
      summary: Show the quotas of the project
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
  /{project_id}/queue/{queue_id}/tags/action:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: changeTags
      tags: [tags]
      summary: Add or remove tags of a queue
      description: |
        Adding a tag with the key of another replaces it. Removing an absent tag succeeds.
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
  /{project_id}/queue/{queue_id}/tags:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    get:
      operationId: queueTags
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
  /{project_id}/queue/{queue_id}/tags/{key}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    delete:
      operationId: deleteTag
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
  /{project_id}/queue/{queue_id}/tags/:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    delete:
      operationId: deleteTagWithoutKey
      tags: [tags]
      summary: Refused since the key is missing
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
  /{project_id}/queue/tags:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: projectTags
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
  /{project_id}/queue/resource_instances/action:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    post:
      operationId: findQueues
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
  /{project_id}/audit:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: listAudit
      tags: [audit]
      summary: List the records of who did what in the project
      description: |
        A page may be short, or empty, and still have a next one.
      parameters:
        - $ref: '#/components/parameters/From'
        - $ref: '#/components/parameters/To'
        - $ref: '#/components/parameters/Action'
        - $ref: '#/components/parameters/Actor'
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
  /{project_id}/audit/verify:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: verifyAudit
      tags: [audit]
      summary: Check that no record was changed, removed or added
      responses:
        "200":
          description: What the check found.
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
  /{project_id}/access-keys:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: listAccessKeys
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
      tags: [access keys]
      summary: Make an access key
      description: |
        The answer holds the secret. It is shown this once and cannot be read again.
        A key cannot permit more than its creator's own roles do; one made with an access key
        does not outlive that key.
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
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /{project_id}/access-keys/{access_key_id}:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/AccessKeyID'
    get:
      operationId: showAccessKey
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
      tags: [access keys]
      summary: Change an access key
      description: |
        What is left out stays as it is. Roles take permissions on queues away, and the other
        way round. The caller must be permitted everything the key permits, before and after.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/AccessKeyChange'
      responses:
        "200":
          description: The changed key.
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
      tags: [access keys]
      summary: Delete an access key
      description: |
        The key, and tokens it was exchanged for, are refused everywhere within seconds.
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
  /{project_id}/access-keys/{access_key_id}/rotate:
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/AccessKeyID'
    post:
      operationId: rotateAccessKey
      tags: [access keys]
      summary: Give an access key a new secret
      description: |
        The secret before stays valid for the overlap. What was obtained with it ends with it.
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
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /:
    servers:
      - url: /
    get:
      operationId: listVersions
      tags: [identity]
      summary: Versions of the identity operations
      description: A browser, which asks for a page, is sent to the console.
      security: []
      responses:
        "302":
          description: The console, for browsers.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
            Location:
              required: true
              schema: {type: string}
        "300":
          description: There is one.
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
    servers:
      - url: /
    get:
      operationId: showVersion
      tags: [identity]
      summary: The version of the identity operations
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
    servers:
      - url: /
    get:
      operationId: showVersionAlias
      tags: [identity]
      summary: The same as /v3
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
    servers:
      - url: /
    post:
      operationId: createToken
      tags: [identity]
      summary: Get a token for an access key or for another token
      description: |
        The user of the method password, and the application credential, are access keys: the
        name is the ID of one, the password its secret. After five wrong secrets in a row the
        key is refused from the same address for five minutes.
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
      summary: Show what a token is for
      parameters:
        - name: X-Subject-Token
          in: header
          required: true
          description: The token that is meant.
          schema: {type: string}
      responses:
        "200":
          description: What the token is for.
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
        The token, and tokens it was exchanged for, are refused everywhere within seconds.
      parameters:
        - name: X-Subject-Token
          in: header
          required: true
          description: The token that is meant.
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
    servers:
      - url: /
    get:
      operationId: showCatalog
      tags: [identity]
      summary: Where the service is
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
    servers:
      - url: /
    get:
      operationId: listAuthProjects
      tags: [identity]
      summary: Projects the caller can get tokens for
      parameters:
        - name: name
          in: query
          description: Show only what has this name.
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
    servers:
      - url: /
    get:
      operationId: listOwnProjects
      tags: [identity]
      summary: The caller's projects
      description: |
        The name of the region stands for the only project of a caller with one project.
      parameters:
        - name: name
          in: query
          description: Show only what has this name.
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
    servers:
      - url: /
    get:
      operationId: listDomains
      tags: [identity]
      summary: The one domain
      parameters:
        - name: name
          in: query
          description: Show only what has this name.
          schema: {type: string}
      responses:
        "200":
          description: The domain. It answers to every name.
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
    servers:
      - url: /
    get:
      operationId: listUsers
      tags: [identity]
      summary: The caller as a user
      parameters:
        - name: name
          in: query
          description: Show only what has this name.
          schema: {type: string}
      responses:
        "200":
          description: The caller, or nobody.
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
    servers:
      - url: /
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
      summary: Exchange a bearer token of an identity provider for a token without a project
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
      summary: Exchange a bearer token of an identity provider for a token without a project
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
    servers:
      - url: /
    post:
      operationId: exchangeToken
      tags: [tokens]
      summary: Exchange an ID token for a token of a project, of the domain, or of neither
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
    servers:
      - url: /
    get:
      operationId: listProjects
      tags: [operators]
      summary: List the projects
      description: What another node has changed shows within seconds.
      parameters:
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
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewProject'
      responses:
        "201":
          description: The project can be used.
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
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: showProject
      tags: [operators]
      summary: Show a project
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
      summary: Change the name or the limits of a project
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ProjectChange'
      responses:
        "200":
          description: The project as it is now.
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
      summary: Delete a project with all that it holds
      description: |
        When it succeeds nothing of the project is left. What cannot be finished at once, as
        while a node is down, goes on by itself; repeat it to learn when it is done. Deleting
        what is not there succeeds. Where projects are made at their first use, a caller with
        a credential for it makes it again, empty.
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
  /admin/v1/cluster:
    servers:
      - url: /
    get:
      operationId: showCluster
      tags: [operators]
      summary: Say how many members store, and how many may be lost
      description: >-
        Every node is heard; one that does not answer within two seconds is left out and its member is listed as silent.
        The answer comes also while nothing can be stored, as long as the caller's credential can be verified.
      responses:
        "200":
          description: What the nodes say of themselves, and a verdict.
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
    servers:
      - url: /
    parameters:
      - name: member
        in: path
        required: true
        description: The name of a member.
        schema: {type: string, minLength: 1, maxLength: 64}
    delete:
      operationId: removeMember
      tags: [operators]
      summary: Forget a member that is lost for good
      description: >-
        What it held is stored by the other members from then on. It must not run, and as many others as messages are stored
        on must store, in as many zones if there are zones: start the member that takes its place, under a name of its own, first. A
        member that comes back under its name, with an empty data folder, need not be removed.
      responses:
        "204":
          description: The member is forgotten.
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
    servers:
      - url: /
    parameters:
      - name: member
        in: path
        required: true
        description: The name of a member.
        schema: {type: string, minLength: 1, maxLength: 64}
    post:
      operationId: retireMember
      tags: [operators]
      summary: Have a member leave the cluster
      description: >-
        Its replicas move to other members, a few at a time, while everything goes on. When it has none left its node stops, and the
        cluster forgets it. Until then `raft_groups` of the member says how much is left. Its name cannot be used again. As many other
        members as messages are stored on must store, in as many zones if there are zones. The request may be repeated.
      responses:
        "204":
          description: The member leaves.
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
    servers:
      - url: /
    get:
      operationId: listServiceAudit
      tags: [operators]
      summary: List the records of operators' calls, and of refusals that concern no project
      parameters:
        - $ref: '#/components/parameters/From'
        - $ref: '#/components/parameters/To'
        - $ref: '#/components/parameters/Action'
        - $ref: '#/components/parameters/Actor'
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
    servers:
      - url: /
    get:
      operationId: verifyServiceAudit
      tags: [operators]
      summary: Check that none of these records was changed, removed or added
      responses:
        "200":
          description: What the check found.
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
    servers:
      - url: /
    get:
      operationId: document
      tags: [description]
      summary: This document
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
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: showMetrics
      tags: [metrics]
      summary: Which metrics there are or what they were
      description: |
        Without `metric` it lists the metrics. With it, it answers one series for each metric
        and each queue or group: the mean of a gauge, the last value of a total, and null
        where nothing is known, which is not the same as zero. Samples are kept for 6 hours,
        and one of each minute for 72 hours.
      parameters:
        - name: metric
          in: query
          description: Identifiers of metrics, at most 10. A value may join several with commas.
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
          description: Only these queues, at most 100, with commas between their ids.
          schema: {type: string}
        - name: group
          in: query
          description: Only this consumer group.
          schema:
            $ref: '#/components/schemas/GroupID'
        - name: from
          in: query
          description: Milliseconds since 1970; an hour before `to` by default.
          schema: {type: integer, minimum: 0}
        - name: to
          in: query
          description: Milliseconds since 1970; now by default.
          schema: {type: integer, minimum: 0}
        - name: step
          in: query
          description: Seconds between points, of which there may be 2000.
          schema: {type: integer, minimum: 1, maximum: 86400}
      responses:
        "200":
          description: Which metrics there are or what they were.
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
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: listAlarms
      tags: [alarms]
      summary: List the alarms of the project
      parameters:
        - name: format
          in: query
          description: prometheus answers the rules in the format of Prometheus' rule files.
          schema: {type: string, enum: [json, prometheus], default: json}
      responses:
        "200":
          description: List the alarms of the project.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AlarmList'
            application/yaml:
              schema: {type: object, description: A file of rules.}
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
        The alarm judges every queue or group that it selects by itself. It fires when the
        metric has been on the bad side of the threshold for `for_seconds`, and resolves when
        it has been on the good side of `resolve_threshold` for `resolve_for_seconds`. While a
        metric is not known nothing changes. Notifications are CloudEvents in JSON, signed as
        Standard Webhooks specify, with the bytes of `secret` as the key.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewAlarm'
      responses:
        "201":
          description: Create an alarm.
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
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/AlarmID'
    get:
      operationId: showAlarm
      tags: [alarms]
      summary: Show an alarm
      responses:
        "200":
          description: Show an alarm.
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
      summary: Change an alarm
      description: |
        A webhook without a secret keeps the one that its URL had.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewAlarm'
      responses:
        "200":
          description: Change an alarm.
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
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/AlarmID'
    post:
      operationId: muteAlarm
      tags: [alarms]
      summary: Tell nobody for some time
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Mute'
      responses:
        "200":
          description: Tell nobody for some time.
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
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/AlarmID'
    post:
      operationId: testAlarm
      tags: [alarms]
      summary: Send a test notification to every webhook
      responses:
        "200":
          description: Send a test notification to every webhook.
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
        "415":
          $ref: '#/components/responses/BadEncoding'
        "429":
          $ref: '#/components/responses/TooManyRequests'
        "500":
          $ref: '#/components/responses/Failed'
        "503":
          $ref: '#/components/responses/Unavailable'
  /v2/{project_id}/alarms/{alarm_id}/history:
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/AlarmID'
    get:
      operationId: alarmHistory
      tags: [alarms]
      summary: What happened to the alarm
      description: |
        The newest comes first.
      responses:
        "200":
          description: What happened to the alarm.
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
  /v2/{project_id}/queues/delete:
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    post:
      operationId: deleteQueues
      tags: [queues]
      summary: Delete several queues
      description: |
        Each queue is deleted, or not, by itself; the answer tells of each.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/DeleteQueues'
      responses:
        "200":
          description: What became of each queue.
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
  /v2/{project_id}/queues/{queue_id}:
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    patch:
      operationId: updateQueue
      tags: [queues]
      summary: Change a queue
      description: |
        What is left out stays as it is. Dead letters can be switched on and off: what failed
        before does not count. A shorter retention removes older messages at once.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/QueueChange'
      responses:
        "200":
          description: The queue as it is now.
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
  /v2/{project_id}/queues/{queue_id}/messages:
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    get:
      operationId: peekMessages
      tags: [messages]
      summary: Look at messages
      description: |
        Nothing is consumed: no counter, no order and no delivery changes. A search looks at so
        many messages only in one request; as long as there is next it can go on there, even
        when a page is empty.
      parameters:
        - name: source
          in: query
          description: Where to look.
          schema: {type: string, enum: [queue, backlog, in_flight, dead_letters, delayed], default: queue}
        - name: group_id
          in: query
          description: The group, for backlog and in_flight, and for the dead letters of one group.
          schema: {type: string}
        - name: order
          in: query
          description: Which messages come first.
          schema: {type: string, enum: [oldest, newest], default: oldest}
        - name: from_sequence
          in: query
          description: The place to begin at.
          schema: {type: integer, minimum: 1}
        - name: from_time
          in: query
          description: The time to begin at, RFC 3339.
          schema: {type: string, format: date-time}
        - name: limit
          in: query
          description: How many messages to show.
          schema: {type: integer, minimum: 1, maximum: 200, default: 100}
        - name: cursor
          in: query
          description: next of the page before; the other parameters must be repeated.
          schema: {type: string}
        - name: label
          in: query
          description: A label that the message must have; up to 3.
          schema: {type: array, items: {type: string}}
        - name: attribute
          in: query
          description: An attribute that the message must have, as name=value; up to 10.
          schema: {type: array, items: {type: string}}
        - name: text
          in: query
          description: A text that the body must hold, whatever the case of its letters and however they were escaped in the JSON.
          schema: {type: string, maxLength: 1024}
        - name: filter
          in: query
          description: A CEL expression over sequence, id, sent, labels, size, body, attributes and reason.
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
  /v2/{project_id}/queues/{queue_id}/messages/{sequence}:
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/Sequence'
    get:
      operationId: showMessage
      tags: [messages]
      summary: Show one message and what became of it for every group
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
  /v2/{project_id}/queues/{queue_id}/purge:
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: purgeQueue
      tags: [queues]
      summary: Throw messages away
      description: |
        What is sent while the request runs stays. A backlog is thrown away for its group
        only: the queue keeps the messages. With dry_run nothing happens.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Purge'
      responses:
        "200":
          description: How many messages.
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
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
    post:
      operationId: redriveDeadLetters
      tags: [dead letters]
      summary: Give dead letters another chance
      description: |
        A job moves the dead letters there were when it began, but for those that a consumer of
        dead letters has or has acknowledged. Each is stored at its target before it ceases to
        be a dead letter. When a node dies in between, a message may be delivered twice.
        
        The target group is the group they died in, and nobody else; they are consumed ahead of
        the queue's messages. The target queue makes new messages of them, which all groups get.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Redrive'
      responses:
        "200":
          description: What a dry run found.
          headers:
            X-Request-Id:
              $ref: '#/components/headers/RequestID'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Job'
        "202":
          description: The job has begun.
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
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/consumers:
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    get:
      operationId: listConsumers
      tags: [groups]
      summary: See who consumes from a group, and who holds its messages
      description: |
        One for each caller and address, who was there last first. Polls for dead letters, and
        their acknowledgements, are left out.

        The nodes have this in memory only. They remember a caller for an hour after the last
        poll or acknowledgement, and for as long as it has messages in flight: 100 callers of a
        group and 10,000 in all on each node, with 2,000 batches of a group and 20,000 in all.
        A node that starts anew knows nothing from before, and one that does not answer within a
        second is left out. What was acknowledged through another node than it was consumed from
        counts as in flight for a second or two more, and what a group was given before it was
        moved, until its time is over.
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
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    post:
      operationId: moveGroup
      tags: [groups]
      summary: Make a group go on reading somewhere else
      description: |
        Handlers of messages in flight become invalid, and failures before the move do not
        count any more. Dead letters stay. With dry_run nothing happens.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Move'
      responses:
        "200":
          description: What the move does.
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
  /v2/{project_id}/queues/{queue_id}/groups/{group_id}/extend:
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    post:
      operationId: extendMessages
      tags: [messages]
      summary: Take more time for messages
      description: |
        Each handler is answered by a new one that is good for ack_wait seconds from now; the
        old one stays good for as long as it was. In all a delivery can be held for 12 hours.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Extend'
      responses:
        "200":
          description: New handlers, in the order of the request.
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
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/QueueID'
      - $ref: '#/components/parameters/GroupID'
    post:
      operationId: extendDeadLetters
      tags: [dead letters]
      summary: Take more time for dead letters
      description: |
        Each handler is answered by a new one that is good for ack_wait seconds from now; the
        old one stays good for as long as it was. In all a delivery can be held for 12 hours.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Extend'
      responses:
        "200":
          description: New handlers, in the order of the request.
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
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: streamEvents
      tags: [events]
      summary: Follow what changes in the project
      description: |
        A stream of server-sent events (HTML, section 9.2) that goes on until the client
        leaves. What changes is told within about a second, and not more often. The data of
        the events `queues`, `groups`, `alarms`, `jobs` and `status` is a LiveQueues,
        LiveGroups, LiveAlarms, LiveJobs or LiveStatus: the first one of each names all there
        is and says `full`, later ones name what has changed or is gone. What cannot be known
        at the moment is not named, and `status` tells of which events that is so.

        A client that comes back with `Last-Event-ID`, as browsers do, is told what it missed,
        or everything again. A comment is sent every 15 seconds. The event `bye`, with a
        LiveEnd, comes before the service ends the stream: after an hour, when the node
        stops, or within seconds when the caller may no longer see the project, be it that
        the access key was deleted or the token revoked. A caller with permissions on single
        queues gets the events of these queues only.
      parameters:
        - name: seconds
          in: query
          description: How long the stream lasts at most, for scripts.
          schema: {type: integer, minimum: 1, maximum: 3600}
        - name: Last-Event-ID
          in: header
          description: The id of the last event that the client has got.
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
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
    get:
      operationId: listJobs
      tags: [jobs]
      summary: List jobs, newest first
      description: |
        Jobs that have ended are listed for a week.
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
    servers:
      - url: /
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
    servers:
      - url: /
    parameters:
      - $ref: '#/components/parameters/ProjectID'
      - $ref: '#/components/parameters/JobID'
    post:
      operationId: cancelJob
      tags: [jobs]
      summary: Cancel a job
      description: |
        What it has moved stays moved. A job that has ended stays as it is.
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
      description: A token of the exchange, or an access token of the identity provider.
    bearer:
      type: http
      scheme: bearer
      bearerFormat: JWT
    signature:
      type: apiKey
      in: header
      name: Authorization
      description: A signature made with an access key, SDK-HMAC-SHA256 or V11-HMAC-SHA256.
    session:
      type: apiKey
      in: cookie
      name: __Host-dms-session
      description: Who has signed in to the console. Requests of other sites are refused.
  parameters:
    ProjectID:
      name: project_id
      in: path
      required: true
      schema: {type: string, pattern: '^[0-9a-f]{32}$'}
    QueueID:
      name: queue_id
      in: path
      required: true
      schema:
        $ref: '#/components/schemas/QueueID'
    GroupID:
      name: group_id
      in: path
      required: true
      schema:
        $ref: '#/components/schemas/GroupID'
    AccessKeyID:
      name: access_key_id
      in: path
      required: true
      schema: {type: string}
    IncludeDeadletter:
      name: include_deadletter
      in: query
      description: Whether to tell about dead letters. Case does not matter.
      schema: {type: boolean, default: false}
    IncludeMessagesNum:
      name: include_messages_num
      in: query
      description: Whether to count messages; all counters are 0 otherwise.
      schema: {type: boolean, default: true}
    IncludeMessagesNumIgnored:
      name: include_messages_num
      in: query
      description: Has no effect; messages are always counted.
      schema: {type: boolean, default: false}
    PageSize:
      name: page_size
      in: query
      description: Groups per page. Paging needs current_page as well.
      schema: {type: integer, minimum: 1}
    CurrentPage:
      name: current_page
      in: query
      description: Page to show; the first is 1.
      schema: {type: integer, minimum: 1}
    From:
      name: from
      in: query
      description: Only records made then or later.
      schema: {type: string, format: date-time}
    To:
      name: to
      in: query
      description: Only records made before.
      schema: {type: string, format: date-time}
    Action:
      name: action
      in: query
      description: Only records of this operation, named as in this document.
      schema: {type: string}
    Actor:
      name: actor
      in: query
      description: Only records of this caller; the subject, access key or client of its credential.
      schema: {type: string}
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
      description: The next of the page before, whose other parameters must be the same.
      schema: {type: string}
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
      description: Seconds until messages that are not acknowledged are delivered again, up to 12 hours.
      schema: {type: integer, minimum: 0, maximum: 43200, default: 30}
    Tag:
      name: tag
      in: query
      description: Consume only messages with these tags, at most 3. A value may join several with commas. A group keeps to the set of its first consume until its position is moved.
      style: form
      explode: true
      schema:
        type: array
        items: {type: string}
    TagType:
      name: tag_type
      in: query
      description: Whether a message needs one of the tags or all of them.
      schema: {type: string, enum: [or, and], default: or}
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: |
        Makes the request repeatable: repeated under the same key within two minutes it is stored
        once, and answered as before. Another request under the key is refused.
      schema: {type: string, pattern: '^[!-~]{1,255}$'}
    AlarmID:
      name: alarm_id
      in: path
      required: true
      schema: {type: string, pattern: '^[0-9a-f]{32}$'}
    Sequence:
      name: sequence
      in: path
      required: true
      description: The message's place in its queue, from 1.
      schema:
        type: integer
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
      description: What to tell of each message beside it.
      schema: {type: string, enum: [meta]}
  headers:
    RequestID:
      required: true
      description: Names the request in the logs of the service. A good one of the caller is kept.
      schema: {type: string, pattern: '^[A-Za-z0-9._-]{8,64}$'}
    RetryAfter:
      required: true
      description: Seconds to wait before the request is repeated.
      schema: {type: string, pattern: '^[0-9]+$'}
    Authenticate:
      required: true
      schema: {type: string}
  responses:
    KeystoneBadRequest:
      description: The request is not what this operation takes.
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
      description: The caller may not do this.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/KeystoneError'
    KeystoneNotFound:
      description: There is no such thing.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/KeystoneError'
    KeystoneBadEncoding:
      description: The request body is encoded.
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
      description: The service failed.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/KeystoneError'
    KeystoneUnavailable:
      description: The service cannot answer at the moment.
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
      description: Done.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
    BadRequest:
      description: The request was refused and had no effect.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    KeyReused:
      description: |
        The key was used for another request less than two minutes ago, or what was stored under it
        has been purged since. Nothing was stored.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    Unauthorized:
      description: The caller is not known or not of this project.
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
      description: Request bodies must not be encoded.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    TooManyRequests:
      description: The project, or the address, makes too many requests.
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
      description: The service failed.
      headers:
        X-Request-Id:
          $ref: '#/components/headers/RequestID'
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    Unavailable:
      description: The service cannot answer for certain. The request may have had its effect.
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
      description: The request was refused, or failed.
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
      description: A problem of RFC 9457.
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
        queues: {type: integer, minimum: 0, maximum: 500}
        groups_per_queue: {type: integer, minimum: 1, maximum: 100}
        stored_bytes: {type: integer, minimum: 1048576}
    Project:
      type: object
      additionalProperties: false
      required: [id, name, limits]
      properties:
        id: {type: string, pattern: '^[0-9a-f]{32}$'}
        name: {type: string}
        limits:
          allOf:
            - $ref: '#/components/schemas/ProjectLimits'
            - required: [queues, groups_per_queue, stored_bytes]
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
        id: {type: string, pattern: '^[0-9a-f]{32}$', description: Made at random if absent.}
        name: {type: string, maxLength: 64}
        limits:
          $ref: '#/components/schemas/ProjectLimits'
    ProjectChange:
      type: object
      description: What is absent stays as it is.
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
          description: How many members store and how many may be lost, in words.
          example: 3 of 3, can lose 1
        stores: {type: boolean, description: What is sent is stored.}
        can_lose: {type: integer, minimum: 0}
        size: {type: integer, minimum: 1, description: 'Members there should be, or are while one takes the place of another.'}
        up: {type: integer, minimum: 0, description: Members that store and agree on a leader.}
        leader: {type: string, description: The member that leads the cluster; empty while a quorum has none.}
        nodes:
          type: array
          items:
            $ref: '#/components/schemas/ClusterNode'
        silent_members:
          type: array
          description: Members of which no node spoke.
          items: {type: string}
        advice: {type: string, description: 'How the cluster would carry more, in words, as when its zones have unequal numbers of nodes; absent otherwise.'}
    ClusterNode:
      type: object
      additionalProperties: false
      required: [name, version, uptime_seconds, ready, disk, members, findings]
      properties:
        name: {type: string}
        version: {type: string}
        uptime_seconds: {type: integer, minimum: 0, description: Since its process started.}
        ready: {type: boolean, description: As /readyz says.}
        reason: {type: string, description: Why it is not ready; absent when it is.}
        disk:
          type: object
          additionalProperties: false
          required: [total_bytes, used_bytes, free_bytes, keep_free_bytes, reserve_bytes, full]
          properties:
            total_bytes: {type: integer, minimum: 0}
            used_bytes: {type: integer, minimum: 0, description: By all that is on the disk.}
            free_bytes: {type: integer, minimum: 0, description: That may still be written.}
            keep_free_bytes: {type: integer, minimum: 0, description: With less free nothing more is stored.}
            reserve_bytes: {type: integer, minimum: 0, description: Held back for what must be written all the same.}
            full: {type: boolean}
        members:
          type: array
          items:
            $ref: '#/components/schemas/ClusterMember'
        scrub:
          $ref: '#/components/schemas/ClusterScrub'
        findings:
          type: array
          description: Replicas of this node that were not what the others are, oldest first.
          items:
            $ref: '#/components/schemas/ClusterFinding'
    ClusterMember:
      type: object
      additionalProperties: false
      required: [name, up, sees, raft_groups, led_streams, led_consumers, replicas_current, replicas_behind, replicas_offline, stored_bytes, stored_bytes_limit, restarts]
      properties:
        name: {type: string}
        up: {type: boolean, description: It can store.}
        reason: {type: string, description: Why it cannot; absent when it can.}
        sees: {type: string, description: The member that it takes for the leader of the cluster; empty for none.}
        raft_groups: {type: integer, minimum: 0, description: 'Raft groups that it takes part in, the cluster''s own included.'}
        led_streams: {type: integer, minimum: 0, description: Streams that it leads.}
        led_consumers: {type: integer, minimum: 0, description: Consumers that it leads.}
        replicas_current: {type: integer, minimum: 0, description: 'Replicas, on other members, of what it leads, that have all of it.'}
        replicas_behind: {type: integer, minimum: 0}
        replicas_offline: {type: integer, minimum: 0}
        stored_bytes: {type: integer, minimum: 0}
        stored_bytes_limit: {type: integer, minimum: 0}
        restarts: {type: integer, minimum: 0, description: 'Of the member, since its process started.'}
        leaving: {type: boolean, description: Its replicas move to other members; absent otherwise.}
        zone: {type: string, description: Absent in a cluster without zones.}
    ClusterScrub:
      type: object
      description: How far the node has compared its replicas with those of the others since its process started. Absent where one process is the whole cluster.
      additionalProperties: false
      required: [comparisons, readings, found, repaired]
      properties:
        comparisons: {type: integer, minimum: 0, description: Of how many messages there are.}
        last_comparison: {type: string, format: date-time}
        readings: {type: integer, minimum: 0, description: Of all messages on the disk.}
        last_reading: {type: string, format: date-time}
        found: {type: integer, minimum: 0, description: Replicas that were not what the others are.}
        repaired: {type: integer, minimum: 0, description: 'Of these, rebuilt from the others.'}
    ClusterFinding:
      type: object
      description: A replica that was not what the others are.
      additionalProperties: false
      required: [at, member, stream, what, state]
      properties:
        at: {type: string, format: date-time}
        member: {type: string}
        project: {type: string, description: Absent for what the service itself stores.}
        stream: {type: string}
        what: {type: string, description: 'What is wrong, in words.'}
        state: {type: string, enum: [found, repairing, repaired, failed]}
    AuditActor:
      type: object
      additionalProperties: false
      properties:
        issuer: {type: string, description: Who vouches for the subject; access-key for signed requests.}
        subject: {type: string}
        client: {type: string, description: Program that the token was issued to.}
        key_id: {type: string, description: Access key.}
        token_id: {type: string, description: Name of the token.}
    AuditCount:
      type: object
      additionalProperties: false
      required: [calls]
      properties:
        action: {type: string}
        actor:
          $ref: '#/components/schemas/AuditActor'
        queue: {type: string, description: Queue whose messages were looked at.}
        source: {type: string, description: 'Address, or network of IPv6 addresses, of refused calls.'}
        code: {type: string, description: Why the calls were refused.}
        project: {type: string}
        calls: {type: integer, minimum: 1}
    AuditRecord:
      type: object
      additionalProperties: false
      required: [sequence, time, kind, node, hash]
      properties:
        sequence: {type: integer, minimum: 1}
        time: {type: string, format: date-time}
        kind:
          type: string
          enum: [change, refusal, use]
          description: One call that changed something; or counts of calls that were refused, or that moved messages or issued tokens.
        node: {type: string, description: Node that made the record.}
        actor:
          $ref: '#/components/schemas/AuditActor'
        source: {type: string, description: Address of the client.}
        action: {type: string, description: 'Operation, named as in this document.'}
        object:
          type: object
          additionalProperties: false
          properties:
            project: {type: string}
            queue: {type: string}
            queues: {type: array, items: {type: string}, description: Of a change to several queues.}
            groups: {type: array, items: {type: string}}
            member: {type: string, description: Member of the storage cluster.}
            alarm: {type: string}
            access_key: {type: string}
            token: {type: string, description: Name of the token.}
        status: {type: integer, description: Of the answer. With 5xx it is not known what was changed.}
        code: {type: string}
        request_id: {type: string}
        since: {type: string, format: date-time, description: When counting began.}
        counts:
          type: array
          items:
            $ref: '#/components/schemas/AuditCount'
        hash: {type: string, description: 'Hash over the record, its place and the record before; base64.'}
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
        records: {type: integer, minimum: 0}
        first: {type: integer, minimum: 0, description: Sequence of the first record that is kept.}
        last: {type: integer, minimum: 0}
        from: {type: string, format: date-time}
        to: {type: string, format: date-time}
        head: {type: string, description: 'Hash of the last record, base64. Keep it to see later that the records up to here are the same.'}
        broken:
          type: object
          additionalProperties: false
          required: [sequence, reason]
          properties:
            sequence: {type: integer}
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
      description: A counter. Larger numbers are shown as the maximum.
    Mode:
      type: string
      enum: [NORMAL, FIFO]
      description: NORMAL keeps the order as far as it can; FIFO keeps it strictly and delivers one batch at a time.
    RedrivePolicy:
      type: string
      enum: [enable, disable]
      description: Whether messages that fail too often become dead letters.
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
          description: Needed if redrive_policy is enable.
        keep:
          $ref: '#/components/schemas/Keep'
        retention_hours:
          type: integer
          description: "Refused: a new queue keeps messages for 72 hours, until updateQueue changes that."
    Keep:
      type: [string, 'null']
      enum: [retention, until_consumed, null]
      description: |
        With `until_consumed` messages go when all groups have acknowledged them, and with the retention
        at the latest. A group made later starts with what is there. Without groups nothing goes early.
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
        reservation: {type: integer, minimum: 1, maximum: 20160, description: 'Retention in minutes, 4320 unless it was changed.'}
        created: {type: integer, multipleOf: 1000, description: Milliseconds since 1970.}
        eff_date: {type: integer, multipleOf: 1000, description: The same as created.}
        max_msg_size_byte: {type: integer, const: 524288}
        produced_messages:
          $ref: '#/components/schemas/Count'
        group_count:
          $ref: '#/components/schemas/Count'
        redrive_policy:
          $ref: '#/components/schemas/RedrivePolicy'
        max_consume_count: {type: integer, minimum: 1, maximum: 100, description: Absent when redrive_policy is disable.}
        keep: {type: string, const: until_consumed, description: Absent when messages are kept for the whole retention.}
        sqs_attributes:
          type: object
          additionalProperties: {type: string}
          description: What clients of Amazon SQS have set. Absent for a queue that none of them has made.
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
              tag_type: {type: string, enum: [or, and], description: Whether a message needs one of the tags or all of them.}
    Label:
      type: string
      pattern: '^[A-Za-z0-9_-]{1,64}$'
    Send:
      type: object
      additionalProperties: false
      required: [messages]
      properties:
        return_id: {type: [boolean, 'null'], default: false, description: Also spelled returnId.}
        returnId: {type: [boolean, 'null']}
        messages:
          type: array
          minItems: 1
          maxItems: 10
          items:
            type: object
            additionalProperties: false
            required: [body]
            properties:
              body:
                description: Any JSON value but null, at most 1000 deep.
              attributes: {type: [object, 'null'], description: At most 1000 deep.}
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
                  What the message belongs together with, for example the number of an order. A FIFO queue
                  keeps the order of messages with the same key, and keys do not wait for each other. On a
                  NORMAL queue keys take turns, so that one with many messages does not keep others waiting.
                  Messages without one are one key.
              delay_time:
                type: [number, 'null']
                minimum: 0
                maximum: 604800000
                description: Milliseconds until the message can be consumed. Also spelled delayTime.
              delayTime: {type: [number, 'null']}
    GroupKey: {type: string, minLength: 1, maxLength: 128, description: What the message belongs together with; absent if it was sent without one.}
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
            type: object
            additionalProperties: false
            required: [error, error_code, state]
            properties:
              error: {type: [string, 'null']}
              error_code: {type: [integer, 'null']}
              state: {type: integer, enum: [0, 1], description: 0 is stored and 1 is failed.}
              id: {type: string, minLength: 1, description: Only if return_id was true.}
    Deliveries:
      type: array
      maxItems: 10
      items:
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
                description: As it was sent.
              attributes: {type: object}
              group_key: {$ref: '#/components/schemas/GroupKey'}
              tags:
                type: array
                minItems: 1
                maxItems: 3
                items:
                  $ref: '#/components/schemas/Label'
          handler: {type: string, minLength: 1, description: Acknowledges this delivery.}
          meta: {$ref: '#/components/schemas/DeliveryMeta'}
    DeadDeliveries:
      type: array
      maxItems: 10
      items:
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
                description: As it was sent.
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
                description: '`release` gives the message back, and counts no failure.'
              delay: {type: integer, minimum: 0, maximum: 43200, description: 'With the status fail or release, seconds until the message is delivered again.'}
              reason: {type: string, minLength: 1, maxLength: 256, description: 'With the status fail, why; kept with a dead letter.'}
        independent:
          type: [boolean, 'null']
          default: false
          description: |
            Let each handler count by itself, in any order, and answer for each in `results`.
            Without it messages are acknowledged in order up to the first that fails: those
            behind it come again, and a single invalid handler has the whole request refused.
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
            Only with `independent`: one for each handler, in the order of the request. `success` says
            that the entry has its effect: the message is acknowledged, or its failure counts. The
            same request again gives the same answer, and a failure counts once.
          type: array
          items:
            type: object
            additionalProperties: false
            required: [status]
            properties:
              status: {type: string, enum: [success, fail]}
              error_code: {type: string, description: 'With the status fail, why.'}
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
            description: Values to look for; none means any.
            items: {type: string, maxLength: 255}
    TagSearch:
      type: object
      additionalProperties: false
      required: [action]
      properties:
        action: {type: string, enum: [filter, count]}
        limit: {type: [string, integer], default: "1000"}
        offset: {type: [string, integer], default: "0"}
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
    QueuePermissions:
      type: object
      additionalProperties: false
      required: [queue_id, permissions]
      properties:
        queue_id:
          $ref: '#/components/schemas/QueueID'
        permissions:
          type: array
          minItems: 1
          maxItems: 4
          items: {type: string, enum: [observe, produce, consume, manage, inspect]}
    AccessKeyChange:
      type: object
      additionalProperties: false
      properties:
        description: {type: [string, 'null'], maxLength: 160}
        roles:
          type: [array, 'null']
          description: What the key may do in the whole project.
          maxItems: 5
          items:
            $ref: '#/components/schemas/Role'
        queues:
          type: [array, 'null']
          description: In place of roles, what the key may do on single queues, and nowhere else.
          maxItems: 50
          items:
            $ref: '#/components/schemas/QueuePermissions'
        expires_at: {type: [string, 'null'], format: date-time, description: Null means that the key does not end.}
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
        last_used_at: {type: [string, 'null'], format: date-time, description: 'To about ten minutes; null means not known.'}
        rotated_at: {type: [string, 'null'], format: date-time}
        overlap_ends_at: {type: [string, 'null'], format: date-time, description: Until when the secret before is accepted as well.}
        deletable: {type: boolean, description: False for keys in the configuration of the service.}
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
        last_used_at: {type: [string, 'null'], format: date-time, description: 'To about ten minutes; null means not known.'}
        rotated_at: {type: [string, 'null'], format: date-time}
        overlap_ends_at: {type: [string, 'null'], format: date-time, description: Until when the secret before is accepted as well.}
        deletable: {type: boolean, description: False for keys in the configuration of the service.}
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
        total: {type: integer}
    Scope:
      description: |
        What the token shall be for. When it is left out: the caller's only project, or
        nothing if there are several. The name of the region stands for the only project of a
        caller with one project. The domain has no meaning; every name names the same.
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
                        name: {type: string, description: The same.}
                        password: {type: string, description: Secret of the access key.}
                        domain:
                          $ref: '#/components/schemas/Domain'
                token:
                  type: object
                  additionalProperties: false
                  required: [id]
                  properties:
                    id: {type: string, description: 'A token of ours, or an access token of the identity provider.'}
                application_credential:
                  type: object
                  additionalProperties: false
                  required: [secret]
                  properties:
                    id: {type: string, description: ID of an access key.}
                    name: {type: string, description: The same.}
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
            from: {type: integer, description: Milliseconds since 1970.}
            to: {type: integer}
            step: {type: integer, description: Seconds.}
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
                        timestamp: {type: integer}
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
        resolve_threshold: {type: [number, 'null'], description: The threshold itself by default.}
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
              url: {type: string, description: 'https, at a public address unless the operator allows others.'}
              secret: {type: [string, 'null'], minLength: 16, maxLength: 256, description: Never shown again.}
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
              url: {type: string, description: 'Whole for those who may manage; others are told the scheme and the host, and `/...` for the rest.'}
        muted_until: {type: [integer, 'null'], description: Milliseconds since 1970.}
        created: {type: integer}
        changed: {type: integer}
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
              since: {type: integer}
              no_data_since: {type: [integer, 'null']}
              value: {type: [number, 'null'], description: When the status changed.}
        notifications_waiting: {type: integer}
    AlarmList:
      type: object
      additionalProperties: false
      required: [total, alarms]
      properties:
        total: {type: integer}
        alarms:
          type: array
          items:
            $ref: '#/components/schemas/Alarm'
    Mute:
      type: object
      additionalProperties: false
      required: [seconds]
      properties:
        seconds: {type: integer, minimum: 0, maximum: 2592000, description: 0 ends it.}
    Notification:
      type: object
      additionalProperties: false
      required: [notification_id, url, attempt, success, error, given_up]
      properties:
        notification_id: {type: string, description: The same for every attempt.}
        url: {type: string}
        attempt: {type: integer}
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
              at: {type: integer}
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
        sequence: {type: integer, minimum: 1}
        id: {type: string}
        sent: {type: string, format: date-time}
        size: {type: integer, minimum: 1, description: Bytes as stored.}
        labels: {type: array, maxItems: 3, items: {type: string}}
        state: {$ref: '#/components/schemas/MessageState'}
        leased_until: {type: string, format: date-time}
        due: {type: string, format: date-time, description: When a delayed message becomes visible.}
        dead: {$ref: '#/components/schemas/DeadLetter'}
        body: {}
        attributes: {type: object}
        group_key: {$ref: '#/components/schemas/GroupKey'}
    MessageState:
      type: string
      description: |
        What became of a message for a group. `in_flight` is handed out or on its way back;
        `delivered` is in flight, or settled while an earlier one is in flight; `skipped`
        lies before the position of the group.
      enum: [waiting, in_flight, delivered, acked, skipped, dead, not_selected]
    DeadLetter:
      type: object
      additionalProperties: false
      required: [group_id, source_sequence, failures, reason]
      properties:
        group_id: {type: string}
        source_sequence: {type: integer, description: The place that the message had in its queue.}
        failures: {type: integer}
        reason: {type: string, description: Of the last failure.}
        died: {type: string, format: date-time, description: 'When it became a dead letter. It is kept for 72 hours from then on, and from_time means this time.'}
    MessagePage:
      type: object
      additionalProperties: false
      required: [messages, scanned]
      properties:
        messages: {type: array, maxItems: 200, items: {$ref: '#/components/schemas/PeekedMessage'}}
        scanned: {type: integer, description: How many messages were looked at.}
        next: {type: string, description: Cursor of the next page; absent when there is nothing more.}
    MessageHistory:
      type: object
      additionalProperties: false
      required: [message, groups]
      properties:
        message: {$ref: '#/components/schemas/PeekedMessage'}
        groups:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [group_id, name, state, failures]
            properties:
              group_id: {type: string}
              name: {type: string}
              state: {$ref: '#/components/schemas/MessageState'}
              leased_until: {type: string, format: date-time}
              failures: {type: integer, description: Failed deliveries on record.}
              dead: {$ref: '#/components/schemas/DeadLetter'}
    Purge:
      type: object
      additionalProperties: false
      required: [source]
      properties:
        source: {type: string, enum: [queue, backlog, dead_letters, delayed]}
        group_id: {type: [string, 'null'], description: 'The group, needed for backlog and for sequences.'}
        dry_run: {type: [boolean, 'null']}
        sequences:
          type: array
          minItems: 1
          maxItems: 1000
          items: {type: integer, minimum: 1}
          description: Single dead letters, without those that are handed out. Without it all are thrown away.
    Purged:
      type: object
      additionalProperties: false
      required: [source, dry_run, messages]
      properties:
        source: {type: string}
        dry_run: {type: boolean}
        messages: {type: integer, minimum: 0}
    Position:
      type: object
      additionalProperties: false
      required: [to]
      properties:
        to: {type: string, enum: [begin, end, time, sequence]}
        time: {type: [string, 'null'], format: date-time, description: The first message visible then or later.}
        sequence: {type: [integer, 'null'], minimum: 1}
    Move:
      type: object
      additionalProperties: false
      required: [to]
      properties:
        to: {type: string, enum: [begin, end, time, sequence]}
        time: {type: [string, 'null'], format: date-time, description: The first message visible then or later.}
        sequence: {type: [integer, 'null'], minimum: 1}
        dry_run: {type: [boolean, 'null']}
    MoveResult:
      type: object
      additionalProperties: false
      required: [dry_run, from_sequence, to_sequence, skipped, repeated, exact]
      properties:
        dry_run: {type: boolean}
        from_sequence: {type: integer}
        to_sequence: {type: integer}
        skipped: {type: integer, minimum: 0, description: Messages not settled that will not be delivered.}
        repeated: {type: integer, minimum: 0, description: Settled messages that will be delivered again.}
        exact: {type: boolean, description: 'Whether the counts are exact, which they always are unless messages were settled behind one in flight.'}
    Consumers:
      type: object
      additionalProperties: false
      required: [consumers, since, complete]
      properties:
        consumers: {type: array, items: {$ref: '#/components/schemas/Consumer'}}
        since: {type: string, format: date-time, description: 'Whoever has polled or acknowledged since then is named, if the list is complete.'}
        complete:
          type: boolean
          description: |
            False if a node did not answer, be it down or of an earlier version, or may have
            more in flight than it remembers.
    Consumer:
      type: object
      additionalProperties: false
      required: [actor, waiting_polls, in_flight_messages]
      properties:
        actor: {$ref: '#/components/schemas/AuditActor'}
        address: {type: string, description: 'Address of the client, for operators and those who may change the queue.'}
        waiting_polls: {type: integer, minimum: 0, description: Polls that wait for messages now.}
        last_poll: {type: string, format: date-time, description: When a poll last began or ended.}
        last_ack: {type: string, format: date-time, description: When an acknowledgement last succeeded.}
        in_flight_messages: {type: integer, minimum: 0, description: Messages that the caller was given and has not acknowledged.}
        leased_since: {type: string, format: date-time, description: When the first of these was handed out.}
        leased_until: {type: string, format: date-time, description: When the last of these is offered again.}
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
      required: [group_id, target]
      properties:
        group_id: {type: string, description: The group whose dead letters they are.}
        target: {type: string, enum: [group, queue, other]}
        queue_id: {type: [string, 'null'], description: 'The queue, for the target other. The caller must be permitted to manage it as well.'}
        sequences: {type: array, minItems: 1, maxItems: 1000, items: {type: integer, minimum: 1}, description: 'Chosen ones; left out all. Null and an empty array are refused.'}
        labels: {type: [array, 'null'], items: {type: string}}
        attributes: {type: [array, 'null'], maxItems: 10, items: {type: object, additionalProperties: false, properties: {name: {type: string}, value: {type: string}}}}
        text: {type: [string, 'null'], maxLength: 1024}
        filter: {type: [string, 'null'], maxLength: 1024}
        rate: {type: [integer, 'null'], minimum: 0, maximum: 10000, description: Messages in a second at most; 0 is no limit.}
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
        dry_run: {type: boolean}
        rate: {type: integer}
        total: {type: integer, description: Dead letters there were to look at when it began.}
        moved: {type: integer}
        skipped: {type: integer, description: 'Not wanted, or in the hands of a consumer.'}
        failed: {type: integer, description: Still dead letters.}
        problem: {type: string}
        created: {type: string, format: date-time}
        updated: {type: string, format: date-time}
    LiveQueues:
      description: The data of an event `queues`.
      type: object
      additionalProperties: false
      required: [full, changed, removed]
      properties:
        full: {type: boolean, description: '`changed` names all there is, and what the client knew from before is void.'}
        changed: {type: array, items: {$ref: '#/components/schemas/LiveQueue'}}
        removed: {type: array, items: {type: string}, description: Ids of what is gone.}
    LiveQueue:
      type: object
      additionalProperties: false
      required: [id, name, queue_mode, messages, bytes, produced_messages]
      properties:
        id: {$ref: '#/components/schemas/QueueID'}
        name: {type: string}
        queue_mode: {type: string}
        messages: {type: integer, description: Messages the queue retains.}
        bytes: {type: integer, description: 'Bytes these take, counted once and not per replica.'}
        produced_messages: {type: integer, description: Messages ever stored in the queue.}
    LiveGroups:
      description: The data of an event `groups`.
      type: object
      additionalProperties: false
      required: [full, changed, removed]
      properties:
        full: {type: boolean, description: '`changed` names all there is, and what the client knew from before is void.'}
        changed: {type: array, items: {$ref: '#/components/schemas/LiveGroup'}}
        removed: {type: array, items: {type: string}, description: Ids of what is gone.}
    LiveGroup:
      type: object
      additionalProperties: false
      required: [id, queue_id, name, available_messages, in_flight_messages, dead_letters, waiting_consumers, oldest_message_at]
      properties:
        id: {$ref: '#/components/schemas/GroupID'}
        queue_id: {$ref: '#/components/schemas/QueueID'}
        name: {type: string}
        available_messages: {type: integer, description: 'Messages the group has not settled, in flight or not.'}
        in_flight_messages: {type: integer, description: Messages handed out and not acknowledged yet.}
        dead_letters: {type: integer, description: Dead letters that nobody has acknowledged.}
        waiting_consumers: {type: integer, description: Consumers that wait for messages of a NORMAL queue.}
        oldest_message_at: {type: [string, 'null'], format: date-time, description: When the oldest message that is not settled was stored.}
    LiveAlarms:
      description: The data of an event `alarms`.
      type: object
      additionalProperties: false
      required: [full, changed, removed]
      properties:
        full: {type: boolean, description: '`changed` names all there is, and what the client knew from before is void.'}
        changed: {type: array, items: {$ref: '#/components/schemas/Alarm'}}
        removed: {type: array, items: {type: string}, description: Ids of what is gone.}
    LiveJobs:
      description: The data of an event `jobs`.
      type: object
      additionalProperties: false
      required: [full, changed, removed]
      properties:
        full: {type: boolean, description: '`changed` names all there is, and what the client knew from before is void.'}
        changed: {type: array, items: {$ref: '#/components/schemas/Job'}}
        removed: {type: array, items: {type: string}, description: Ids of what is gone.}
    LiveStatus:
      description: The data of an event `status`.
      type: object
      additionalProperties: false
      required: [full, changed, removed]
      properties:
        full: {type: boolean, description: '`changed` names all there is, and what the client knew from before is void.'}
        changed: {type: array, items: {$ref: '#/components/schemas/LiveTopic'}}
        removed: {type: array, items: {type: string}, description: Ids of what is gone.}
    LiveTopic:
      type: object
      additionalProperties: false
      required: [id, state]
      properties:
        id: {type: string, enum: [queues, groups, alarms, jobs], description: The events that it is about.}
        state: {type: string, enum: [current, stale], description: Whether they tell how things are now.}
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
        sequence: {type: integer, description: The message's place in its queue.}
        sent: {type: string, format: date-time}
        labels: {type: array, maxItems: 3, items: {type: string}, description: 'Of a dead letter, which comes without its tags.'}
        delivery_count: {type: integer, minimum: 1, description: 'How often the message was offered to the group, this time included. On NORMAL queues that counts deliveries which found nobody waiting any more, and which fail nobody.'}
        first_delivered: {type: string, format: date-time, description: 'Absent for a repeated delivery whose first one is not on record, as on queues without dead letters.'}
