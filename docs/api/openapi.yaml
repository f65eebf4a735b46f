openapi: 3.1.0
info:
  title: ngx_queues Queues API
  version: v1
  description: >-
    Standard queues, FIFO queues and signed webhooks. queues.md has examples and
    links to the guides. x-permission is the permission that an operation needs. In
    requests, null is the same as omitting a field, except for redrivePolicy,
    retryPolicy and messageIds.
    Responses may gain fields. Unknown request fields get 400, and so do unknown or
    repeated query parameters in lists and peek. Content-Encoding may be gzip, x-gzip
    or deflate (zlib or raw); identity, utf-8, utf8 and an empty value are ignored.
    If a request has receipt handles of several projects and one shard is unavailable,
    it gets 503 although the other handles were processed.
  license: {name: BSD-2-Clause, identifier: BSD-2-Clause}
servers:
  - url: /
security:
  - bearer: []

paths:
  /v1/organizations/-/projects:
    get:
      operationId: ListProjects
      summary: List the projects that the credential may use
      parameters:
        - $ref: '#/components/parameters/pageSize'
        - $ref: '#/components/parameters/pageToken'
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ProjectPage'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/-/diagnostics:
    get:
      operationId: GetDiagnostics
      summary: Check the Redis setup for risks
      x-permission: queues.diagnostics
      responses:
        '200':
          description: OK, also while Redis is unavailable
          content: {application/json: {schema: {$ref: '#/components/schemas/Diagnostics'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/backlog/check:
    get:
      operationId: CheckBacklog
      summary: Compare this node's backlog directory with Redis
      description: >-
        Lists the forgotten folders, then the missing ones. An empty page can
        have a nextPageToken. The permission must cover all projects.
      x-permission: queues.diagnostics
      parameters:
        - $ref: '#/components/parameters/pageToken'
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/BacklogCheck'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/backlog/forgotten/{org}/{project}/{folder}:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - {name: folder, in: path, required: true, schema: {type: string, pattern: '^[0-9a-f]{16}$'}}
    delete:
      operationId: DeleteForgottenFolder
      summary: Delete a backlog folder that Redis does not know
      description: >-
        Fails with 409 failed_precondition if the folder is not forgotten, or
        until the node has proof that all nodes share the directory and that no
        other deployment uses it. The permission must cover all projects.
      x-permission: queues.backlog.manage
      responses:
        '200':
          description: Deleted, or it did not exist
          content: {application/json: {schema: {type: object, properties: {}}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/backlog/adopt:
    post:
      operationId: AdoptBacklog
      summary: Declare that only this deployment uses the backlog directory
      description: >-
        Drops the tokens of nodes that Redis does not know, and of stopped nodes
        whose writes are not in the directory. Nodes then delete unused folders
        again, and missing files count as lost. Fails with 409
        failed_precondition if the node has no directory, or running nodes do
        not share it. The permission must cover all projects.
      x-permission: queues.backlog.manage
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Adoption'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
    post:
      operationId: CreateQueue
      summary: Create a queue
      x-permission: queues.create
      parameters:
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/NewQueue'}}}
      responses:
        '201':
          description: Created
          content: {application/json: {schema: {$ref: '#/components/schemas/Queue'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    get:
      operationId: ListQueues
      summary: List queues by name
      x-permission: queues.list
      parameters:
        - $ref: '#/components/parameters/prefix'
        - $ref: '#/components/parameters/view'
        - $ref: '#/components/parameters/pageSize'
        - $ref: '#/components/parameters/pageToken'
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/QueuePage'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
    get:
      operationId: GetQueue
      summary: Get a queue with its counts and totals
      x-permission: queues.get
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Queue'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    patch:
      operationId: UpdateQueue
      summary: Change a queue's settings
      x-permission: queues.update
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/QueueSettings'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Queue'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: DeleteQueue
      summary: Delete a queue with its messages and subscription
      x-permission: queues.delete
      responses:
        '204':
          description: No content
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}/purge:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
    post:
      operationId: PurgeQueue
      summary: Delete all messages
      x-permission: queues.purge
      responses:
        '202':
          description: Accepted
          content: {application/json: {schema: {$ref: '#/components/schemas/Empty'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}/history:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
    get:
      operationId: GetQueueHistory
      summary: Get a queue's traffic and backlog over time
      x-permission: queues.get
      parameters:
        - $ref: '#/components/parameters/range'
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/QueueHistory'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}/pause:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
    post:
      operationId: PauseQueue
      summary: Stop receives and push deliveries
      x-permission: queues.pause
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Queue'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}/resume:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
    post:
      operationId: ResumeQueue
      summary: Resume receives and push deliveries
      x-permission: queues.pause
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Queue'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}/redrive:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
    post:
      operationId: RedriveMessages
      summary: Move messages to their source or another queue
      x-permission: queues.redrive
      requestBody:
        content: {application/json: {schema: {$ref: '#/components/schemas/RedriveRequest'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/RedriveResult'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}/messages:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
    post:
      operationId: SendMessages
      summary: Send one message, or a batch atomically
      x-permission: queues.messages.send
      parameters:
        - $ref: '#/components/parameters/idempotencyKey'
        - {name: Idempotency-Slot, in: header, description: 'Printable ASCII; needs an Idempotency-Key. A standard queue then remembers only the latest send of this principal and slot.', schema: {type: string, minLength: 1, maxLength: 64}}
        - {name: maxMessages, in: query, description: 'The limit for messages. Another number is clamped; nginx then logs a warning.', schema: {type: integer, minimum: 10, maximum: 100, default: 10}}
        - {name: delaySeconds, in: query, description: 'For messages without their own delay. Ignored in a FIFO queue, and if it is too long for the retention; nginx then logs a warning.', schema: {type: integer, minimum: 0, maximum: 34560000}}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/SendRequest'}}}
      responses:
        '201':
          description: Created
          content: {application/json: {schema: {$ref: '#/components/schemas/SendResult'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    get:
      operationId: PeekMessages
      summary: List messages without receiving them
      x-permission: queues.messages.peek
      parameters:
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/state'
        - {name: key, in: query, description: 'Lists only the unreceived message with this job key. Standard queues only, and not with state or pageToken.', schema: {$ref: '#/components/schemas/JobKey'}}
        - $ref: '#/components/parameters/pageToken'
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/MessagePage'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}/messages/import:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
    post:
      operationId: ImportMessages
      summary: Restore up to 10 exported messages atomically
      x-permission: queues.import
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/ImportRequest'}}}
      responses:
        '201':
          description: Created
          content: {application/json: {schema: {$ref: '#/components/schemas/SendResult'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}/messages/receive:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
    post:
      operationId: ReceiveMessages
      summary: Receive messages
      description: >-
        A field in the body wins over the query parameter of the same name. A query value that is
        out of range is clamped, and one that is not a non-negative integer is ignored.
        A long poll returns empty if nginx reloads or quits, or if its JWT expires, and 404 if the queue is deleted.
        If Redis is still unavailable at the end of the wait, it gets 503, or returns empty with Cluster or Sentinel.
      x-permission: queues.messages.receive
      parameters:
        - {name: maxMessages, in: query, schema: {type: integer, minimum: 1, maximum: 10}}
        - {name: waitSeconds, in: query, schema: {type: integer, minimum: 0, maximum: 20}}
        - {name: visibilityTimeoutSeconds, in: query, schema: {$ref: '#/components/schemas/VisibilityTimeout'}}
      requestBody:
        content: {application/json: {schema: {$ref: '#/components/schemas/ReceiveRequest'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ReceiveResult'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}/messages/delete:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
    post:
      operationId: DeleteMessages
      summary: Delete up to 100 messages by id or job key
      x-permission: queues.messages.delete
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/DeleteMessagesRequest'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/DeleteMessagesResult'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}/messages/run-now:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
    post:
      operationId: RunMessagesNow
      summary: Make waiting retries, or delayed messages by id, due now
      x-permission: queues.redrive
      requestBody:
        content: {application/json: {schema: {$ref: '#/components/schemas/RunNowRequest'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/RunNowResult'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}/messages/{messageId}:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
      - $ref: '#/components/parameters/messageId'
    get:
      operationId: GetMessage
      summary: Get a message without receiving it, or the record of a finished job
      x-permission: queues.messages.peek
      parameters:
        - {name: waitSeconds, in: query, description: 'Waits until the job has finished, and otherwise returns the message. Above 0, it needs finishedRetentionSeconds. The wait ends early if nginx quits or the JWT expires.', schema: {type: integer, minimum: 0, maximum: 20, default: 0}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/MessageOrRecord'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: DeleteMessage
      summary: Delete a message in any state
      x-permission: queues.messages.delete
      responses:
        '204':
          description: No content
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}/schedules/{schedule}/run-now:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
      - {name: schedule, in: path, required: true, schema: {type: string}}
    post:
      operationId: RunScheduleNow
      summary: Send an extra run of a schedule
      description: Also needs queues.messages.send.
      x-permission: queues.redrive
      responses:
        '201':
          description: Created
          content: {application/json: {schema: {$ref: '#/components/schemas/SendResult'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/queues/{queue}/workers:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/queue'
    post:
      operationId: CheckInWorker
      summary: List a worker for 60 seconds, and offer its schedules
      x-permission: queues.messages.receive
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/CheckInRequest'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/CheckInResult'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    get:
      operationId: ListWorkers
      summary: List the workers that have checked in
      x-permission: queues.get
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/WorkerList'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/receipts/ack:
    post:
      operationId: AcknowledgeMessages
      summary: Delete received messages
      security: []
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AckRequest'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ReceiptResults'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    options:
      operationId: PreflightAcknowledge
      summary: CORS preflight
      security: []
      responses:
        '204':
          description: No content
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/receipts/visibility:
    post:
      operationId: ChangeMessageVisibility
      summary: Extend or release received messages
      security: []
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/VisibilityRequest'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ReceiptResults'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    options:
      operationId: PreflightVisibility
      summary: CORS preflight
      security: []
      responses:
        '204':
          description: No content
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/receipts/dead-letter:
    post:
      operationId: DeadLetterMessages
      summary: Move received messages to the dead-letter queue
      security: []
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/DeadLetterRequest'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ReceiptResults'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    options:
      operationId: PreflightDeadLetter
      summary: CORS preflight
      security: []
      responses:
        '204':
          description: No content
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/receipts/reply:
    post:
      operationId: ReplyToMessages
      summary: Acknowledge received messages, and reply to their senders
      security: []
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/ReplyRequest'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ReceiptResults'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    options:
      operationId: PreflightReply
      summary: CORS preflight
      security: []
      responses:
        '204':
          description: No content
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/subscriptions:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
    post:
      operationId: CreateSubscription
      summary: Push a queue's messages to a target
      x-permission: queues.subscriptions.create
      parameters:
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/NewSubscription'}}}
      responses:
        '201':
          description: Created
          content: {application/json: {schema: {$ref: '#/components/schemas/Subscription'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    get:
      operationId: ListSubscriptions
      summary: List subscriptions in creation order
      x-permission: queues.subscriptions.list
      parameters:
        - $ref: '#/components/parameters/queueFilter'
        - $ref: '#/components/parameters/pageSize'
        - $ref: '#/components/parameters/pageToken'
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/SubscriptionPage'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/subscriptions/{subscription}:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/subscription'
    get:
      operationId: GetSubscription
      summary: Get a subscription
      x-permission: queues.subscriptions.get
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Subscription'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    patch:
      operationId: UpdateSubscription
      summary: Change a subscription's settings
      x-permission: queues.subscriptions.update
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/SubscriptionSettings'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Subscription'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: DeleteSubscription
      summary: Delete a subscription
      x-permission: queues.subscriptions.delete
      responses:
        '204':
          description: No content
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/subscriptions/{subscription}/pause:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/subscription'
    post:
      operationId: PauseSubscription
      summary: Stop starting deliveries
      x-permission: queues.subscriptions.pause
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Subscription'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/subscriptions/{subscription}/resume:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/subscription'
    post:
      operationId: ResumeSubscription
      summary: Resume deliveries
      x-permission: queues.subscriptions.pause
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Subscription'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/subscriptions/{subscription}/rotate-secret:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/subscription'
    post:
      operationId: RotateSubscriptionSecret
      summary: Create or import a new signing secret
      description: Importing the newest secret again changes nothing, unless queues_secret_file has a new first key, with which it is then encrypted.
      x-permission: queues.subscriptions.update
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                signingSecret: {$ref: '#/components/schemas/ExistingSigningSecret'}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Subscription'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/gates:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
    get:
      operationId: ListGates
      summary: List the gates by name
      x-permission: queues.gates.list
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/GateList'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/gates/{gate}:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/gate'
    get:
      operationId: GetGate
      summary: Get a gate with its counts
      x-permission: queues.gates.get
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Gate'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}
    patch:
      operationId: UpdateGate
      summary: Change a gate's limits
      x-permission: queues.gates.update
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/GateLimits'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Gate'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/gates/{gate}/pause:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/gate'
    post:
      operationId: PauseGate
      summary: Stop starting requests
      x-permission: queues.gates.pause
      requestBody:
        content: {application/json: {schema: {$ref: '#/components/schemas/GatePause'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Gate'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/organizations/{org}/projects/{project}/gates/{gate}/resume:
    parameters:
      - $ref: '#/components/parameters/org'
      - $ref: '#/components/parameters/project'
      - $ref: '#/components/parameters/gate'
    post:
      operationId: ResumeGate
      summary: End a pause
      x-permission: queues.gates.pause
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Gate'}}}
        4XX: {$ref: '#/components/responses/Error'}
        default: {$ref: '#/components/responses/Error'}

webhooks:
  delivery:
    post:
      operationId: DeliverMessages
      summary: A batch of messages for a subscription's target
      description: Verify a signature before you trust the body. queues_push_header_prefix changes the EZGH prefix.
      security: []
      parameters:
        - {name: EZGH-Signature, in: header, required: true, schema: {type: string, pattern: '^t=\d+(,v1=[0-9a-f]{64})+$'}}
        - {name: EZGH-Delivery-Id, in: header, required: true, schema: {$ref: '#/components/schemas/Uuid'}}
        - {name: webhook-id, in: header, required: true, description: The same in every attempt with the same messages, schema: {$ref: '#/components/schemas/Uuid'}}
        - {name: webhook-timestamp, in: header, required: true, schema: {type: string, pattern: '^\d+$'}}
        - {name: webhook-signature, in: header, required: true, schema: {type: string, pattern: '^v1,'}}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/Delivery'}}}
      responses:
        2XX:
          description: Acknowledges the batch, except the messages in failed. The body is optional.
          content:
            application/json:
              schema:
                type: object
                properties:
                  failed: {type: array, items: {$ref: '#/components/schemas/Uuid'}}
        4XX:
          description: The batch is retried. Retry-After on a 429 replaces the backoff.
        default:
          description: The batch is retried. Retry-After on a 503 replaces the backoff.
  rawDelivery:
    post:
      operationId: DeliverRawMessage
      summary: One message's body, for a target with the format raw
      description: Verify a signature before you trust the body. queues_push_header_prefix changes the EZGH prefix.
      security: []
      parameters:
        - {name: EZGH-Signature, in: header, required: true, schema: {type: string, pattern: '^t=\d+(,v1=[0-9a-f]{64})+$'}}
        - {name: EZGH-Delivery-Id, in: header, required: true, schema: {$ref: '#/components/schemas/Uuid'}}
        - {name: EZGH-Message-Id, in: header, required: true, schema: {$ref: '#/components/schemas/Uuid'}}
        - {name: EZGH-Receive-Count, in: header, required: true, schema: {type: string, pattern: '^\d+$'}}
        - {name: EZGH-Sent-At, in: header, required: true, schema: {$ref: '#/components/schemas/Timestamp'}}
        - {name: webhook-id, in: header, required: true, description: 'The messageId, or the attribute that target.attributeHeaders names', schema: {type: string, pattern: '^[A-Za-z0-9_:-]{1,128}$'}}
        - {name: webhook-timestamp, in: header, required: true, schema: {type: string, pattern: '^\d+$'}}
        - {name: webhook-signature, in: header, required: true, schema: {type: string, pattern: '^v1,'}}
        - {name: traceparent, in: header, description: The attribute of this name if it is valid, schema: {type: string}}
        - {name: tracestate, in: header, description: The attribute of this name if both are valid, schema: {type: string}}
      requestBody:
        description: The message's body, with its kept Content-Type or else application/json
        content: {'*/*': {}}
      responses:
        2XX:
          description: Acknowledges the message. The body is ignored.
        4XX:
          description: The message is retried. Retry-After on a 429 replaces the backoff.
        default:
          description: The message is retried. Retry-After on a 503 replaces the backoff.

components:
  securitySchemes:
    bearer: {type: http, scheme: bearer, description: An API key or JWT}

  parameters:
    org: {name: org, in: path, required: true, schema: {type: string, pattern: '^[A-Za-z0-9_-]{1,64}$'}}
    project: {name: project, in: path, required: true, schema: {type: string, pattern: '^[A-Za-z0-9_-]{1,64}$'}}
    queue: {name: queue, in: path, required: true, schema: {$ref: '#/components/schemas/QueueReference'}}
    subscription: {name: subscription, in: path, required: true, description: A subscriptionId or qsb_ id, schema: {type: string}}
    gate: {name: gate, in: path, required: true, schema: {type: string, pattern: '^[A-Za-z0-9_-]{1,64}$'}}
    messageId: {name: messageId, in: path, required: true, schema: {$ref: '#/components/schemas/Uuid'}}
    idempotencyKey:
      name: Idempotency-Key
      in: header
      description: >-
        Printable ASCII. For a creation, a key is scoped to one principal, project and operation, and lasts 24 hours;
        a rejected request does not use it up. For a send, it lasts for the queue's deduplication window, or else 5 minutes.
      schema: {type: string, minLength: 1, maxLength: 255}
    pageSize: {name: pageSize, in: query, schema: {type: integer, minimum: 1, maximum: 100, default: 50}}
    pageToken: {name: pageToken, in: query, description: The previous nextPageToken, schema: {type: string}}
    prefix: {name: prefix, in: query, schema: {type: string, maxLength: 80}}
    view: {name: view, in: query, description: 'schedules returns only the queues that have schedules (with queues.get), without their messages and options. full adds problems, counts and totals (with queues.get), which can be estimates, and subscription (with queues.subscriptions.list)', schema: {type: string, enum: [full, schedules]}}
    queueFilter: {name: queue, in: query, schema: {$ref: '#/components/schemas/QueueReference'}}
    limit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100, default: 10}}
    range: {name: range, in: query, schema: {type: string, enum: [3h, 7d], default: 3h}}
    state: {name: state, in: query, schema: {type: string, enum: [visible, inFlight, running, retrying, delayed, finished], default: visible}}

  responses:
    Error:
      description: An error
      headers:
        Retry-After: {description: 'Seconds, with 429 and 503', schema: {type: integer}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}

  schemas:
    Uuid: {type: string, format: uuid}
    Timestamp: {type: string, format: date-time}
    Count: {type: integer, format: int64, minimum: 0}
    QueueReference: {type: string, description: "A queue name, queueId or que_ id. If one queue's name equals another's id, the id wins."}
    QueueShortId: {type: string, pattern: '^que_[0-9a-z]{12}$'}
    SubscriptionShortId: {type: string, pattern: '^qsb_[0-9a-z]{12}$'}
    NextPageToken: {type: [string, 'null'], description: Null after the last page. Earlier pages can be short or empty.}
    VisibilityTimeout: {type: integer, minimum: 0, maximum: 43200}
    Empty: {type: object, properties: {}}

    Error:
      type: object
      required: [error, message]
      properties:
        error:
          type: string
          enum: [invalid_json, invalid_argument, unauthenticated, permission_denied, queue_not_found, subscription_not_found,
                 message_not_found, not_found, method_not_allowed, queue_exists, subscription_exists, queue_in_use,
                 idempotency_conflict, request_too_large, unsupported_media_type, rate_limited, queue_full,
                 project_limit, failed_precondition, gate_not_found, schedule_not_found, internal, unavailable]
        message: {type: string}
        field: {type: string, description: The path of the field that caused the error}

    GateLimits:
      type: object
      additionalProperties: false
      properties:
        maxConcurrency: {type: integer, minimum: 1, maximum: 10000}
        maxConcurrencyPerGroup: {type: integer, minimum: 0, maximum: 10000, description: 0 means no limit}
        maxWaiting: {type: integer, minimum: 1, maximum: 10000}

    GatePause:
      type: object
      additionalProperties: false
      properties:
        durationSeconds: {type: integer, minimum: 1, maximum: 86400, description: 'Without it, the pause lasts until a resume'}

    Problems:
      type: array
      description: What is wrong with the resource, worst first
      items:
        type: object
        required: [code, title, severity, rank, message, advice]
        properties:
          code: {type: string, description: Later versions can add codes}
          title: {type: string}
          severity: {type: string, enum: [error, warning, info]}
          rank: {type: integer, description: 'For sorting: lower is worse. The values can change between versions.'}
          message: {type: string, description: 'Plain text, which can quote a sender or an endpoint'}
          advice: {type: string}
          minor: {type: boolean, const: true, description: Present if the problem counts as one level less severe}

    Gate:
      type: object
      required: [name, state, maxConcurrency, maxConcurrencyPerGroup, maxWaiting, counts]
      properties:
        name: {type: string}
        state: {type: string, enum: [active, paused]}
        pausedUntil: {$ref: '#/components/schemas/Timestamp'}
        maxConcurrency: {type: integer}
        maxConcurrencyPerGroup: {type: integer}
        maxWaiting: {type: integer}
        problems: {$ref: '#/components/schemas/Problems'}
        counts:
          type: object
          required: [running, waiting]
          properties:
            running: {$ref: '#/components/schemas/Count'}
            waiting: {$ref: '#/components/schemas/Count'}
            incomplete: {type: boolean, description: 'Present and true while nodes register their requests, so the counts may be too low'}

    GateList:
      type: object
      required: [gates]
      properties:
        gates: {type: array, maxItems: 1000, items: {$ref: '#/components/schemas/Gate'}}

    ProjectPage:
      type: object
      required: [projects, nextPageToken]
      properties:
        projects:
          type: array
          items:
            type: object
            required: [organization, project]
            properties: {organization: {type: string}, project: {type: string}}
        nextPageToken: {$ref: '#/components/schemas/NextPageToken'}

    Diagnostics:
      type: object
      required: [findings]
      properties:
        findings:
          type: array
          items:
            type: object
            required: [check, level, shard, message, fix]
            properties:
              check: {type: string}
              level: {type: string, enum: [error, warn, note, unknown]}
              shard: {type: [string, 'null'], description: "The primary's address, or null for the whole setup"}
              message: {type: string}
              fix: {type: string}

    BacklogCheck:
      type: object
      required: [directoryId, folders, nextPageToken]
      properties:
        directoryId: {type: [string, 'null'], description: "The id of this node's directory, or null if it has none"}
        folders:
          type: array
          items:
            type: object
            required: [organization, project, folder, state, bytes]
            properties:
              organization: {type: string}
              project: {type: string}
              folder: {type: string}
              state:
                type: string
                enum: [forgotten, missing]
                description: >-
                  A forgotten folder is over a minute old, and Redis does not
                  know it. A missing one is needed by a queue, but has no file
                  in this node's directory.
              bytes: {type: integer, description: Each file counts as at least 4 KiB}
              directoryId: {type: string, description: The id of the directory that a missing folder was written to}
        nextPageToken: {$ref: '#/components/schemas/NextPageToken'}

    Adoption:
      type: object
      required: [droppedTokens]
      properties:
        droppedTokens: {type: integer}

    QueueSettings:
      type: object
      properties:
        visibilityTimeoutSeconds: {$ref: '#/components/schemas/VisibilityTimeout'}
        receiveWaitSeconds: {type: integer, minimum: 0, maximum: 20}
        retentionSeconds: {type: integer, minimum: 60, maximum: 34560000}
        delaySeconds: {type: integer, minimum: 0, maximum: 900, description: Less than retentionSeconds}
        maxMessageBytes: {type: integer, minimum: 1024, maximum: 1048576}
        maxBacklog: {type: integer, minimum: 0, maximum: 1000000000, description: 'Stored messages at which sends get 429 queue_full. 0: no limit'}
        deduplicationWindowSeconds: {type: integer, minimum: 0, maximum: 86400, description: 'How long a standard queue drops duplicates. 0: no window'}
        finishedRetentionSeconds: {type: integer, minimum: 0, maximum: 2592000, description: 'How long a standard queue keeps the records of finished jobs. A change applies to stored records too. 0: none'}
        finishedBodies: {type: boolean, description: 'Whether the records of acknowledged jobs keep bodies of up to 16 KiB. Needs finishedRetentionSeconds'}
        contentBasedDeduplication: {type: boolean}
        fairGroups: {type: boolean, description: Message groups take turns. Standard queues only}
        maxInFlightPerGroup: {type: integer, minimum: 0, maximum: 10000, description: 'Above 0, it turns fairGroups on. 0: no limit, which leaves fairGroups on'}
        priorities: {type: boolean, description: 'Allows a priority in sends. Standard queues only. If it is turned off, stored messages are delivered in any order'}
        rateLimit:
          type: [object, 'null']
          description: Limits the messages that receives return. Push deliveries ignore it. An update replaces the whole limit; null removes it
          required: [messages]
          properties:
            messages: {type: integer, minimum: 1, maximum: 1000000}
            periodSeconds: {type: integer, minimum: 1, maximum: 604800, description: 'Default: 1'}
            burst: {type: integer, minimum: 1, maximum: 10000, description: 'Default: 1'}
        redrivePolicy:
          type: [object, 'null']
          required: [deadLetterQueueId, maxReceiveCount]
          properties:
            deadLetterQueueId: {$ref: '#/components/schemas/QueueReference'}
            maxReceiveCount: {type: integer, minimum: 1, maximum: 1000}
            onExpiry:
              type: string
              enum: [deadLetter, delete]
              description: >-
                What happens to an expired message. Returned only if set; a policy without it unsets it.
                Unset means deadLetter if the queue or its subscription has a retry policy
        retryPolicy:
          type: [object, 'null']
          description: Delays before a message is redelivered. An update replaces the whole policy; null removes it
          required: [delaysSeconds]
          properties:
            delaysSeconds: {type: array, minItems: 1, maxItems: 20, description: The last delay repeats, items: {type: integer, minimum: 1, maximum: 86400}}
        schedules:
          type: [array, 'null']
          description: >-
            At most 100. Setting it also needs queues.messages.send. An update replaces the whole list; null removes it.
            A get, view=schedules and requests that set the list return it. This node's queues_schedule directives come first.
          items: {$ref: '#/components/schemas/Schedule'}

    Schedule:
      type: object
      description: Has either cron or everySeconds
      required: [name]
      properties:
        name: {type: string, pattern: '^[A-Za-z0-9_-]{1,64}$'}
        cron: {type: [string, 'null'], description: The expression as written; null with everySeconds}
        everySeconds: {type: integer, minimum: 1, maximum: 604800}
        timeZone: {type: string, description: 'With cron, an IANA name. Default: UTC'}
        body: {type: string, minLength: 1, description: 'Default: {}'}
        attributes: {type: object, maxProperties: 10, additionalProperties: {type: string}}
        groupId: {type: string, minLength: 1, maxLength: 128, description: 'Needs a FIFO queue or fairGroups. Default in a FIFO queue: the name'}
        priority: {type: integer, minimum: 0, maximum: 9, description: As in a send}
        overlap: {type: string, enum: [allow, skip], description: 'Default: allow'}
        catchUpSeconds: {type: integer, minimum: 10, maximum: 31536000, description: 'How late a run may still be sent. Default: no limit'}
        declared: {type: boolean, readOnly: true, description: Whether it is a queues_schedule directive}
        overridden: {type: boolean, const: true, readOnly: true, description: Present if a declared schedule of the same name runs instead}
        nextRunAt: {type: [string, 'null'], format: date-time, readOnly: true, description: Null if it is overridden or this node lacks the time zone}
        lastRunAt: {type: [string, 'null'], format: date-time, readOnly: true, description: The last run that was sent}
        lastMessageId: {type: string, format: uuid, readOnly: true, description: 'The message of that run, if there was one'}
        overdueSince: {type: string, format: date-time, readOnly: true, description: Present if an unsent run is over 10 seconds late}

    CheckInRequest:
      type: object
      required: [workerId, name]
      properties:
        workerId: {type: string, pattern: '^[ -~]{1,128}$'}
        name: {type: string, pattern: '^[ -~]{1,128}$'}
        state: {type: string, enum: [starting, running, stopped], description: 'Default: running'}
        concurrency: {type: integer, minimum: 0, maximum: 1000000}
        running: {type: integer, minimum: 0, maximum: 1000000}
        schedules:
          type: [array, 'null']
          maxItems: 100
          description: Needs the permissions of an update. Stored if the worker is starting, or if the workers with the stored list have gone.
          items: {$ref: '#/components/schemas/Schedule'}

    CheckInResult:
      type: object
      required: [listed, schedulesChanged]
      properties:
        listed: {type: boolean, description: False if the worker has stopped or the list is full}
        schedulesChanged: {type: boolean}

    WorkerList:
      type: object
      required: [workers]
      properties:
        workers:
          type: array
          items:
            type: object
            required: [workerId, name, concurrency, running, firstSeenAt, lastSeenAt]
            properties:
              workerId: {type: string}
              name: {type: string}
              concurrency: {$ref: '#/components/schemas/Count'}
              running: {$ref: '#/components/schemas/Count'}
              firstSeenAt: {$ref: '#/components/schemas/Timestamp'}
              lastSeenAt: {$ref: '#/components/schemas/Timestamp'}

    NewQueue:
      allOf: [{$ref: '#/components/schemas/QueueSettings'}]
      type: object
      required: [name]
      properties:
        name: {type: string, maxLength: 80, pattern: '^[A-Za-z0-9_-]+(\.fifo)?$', description: Only a FIFO queue's name may end in .fifo}
        kind: {type: string, enum: [standard, fifo], description: 'Default: standard'}

    Queue:
      allOf: [{$ref: '#/components/schemas/QueueSettings'}]
      type: object
      description: Get adds counts, totals, problems and schedules. List with view=full adds counts, totals, problems and subscription.
      required: [queueId, queue, name, kind, visibilityTimeoutSeconds, receiveWaitSeconds, retentionSeconds, delaySeconds,
                 maxMessageBytes, maxBacklog, deduplicationWindowSeconds, finishedRetentionSeconds, finishedBodies, contentBasedDeduplication,
                 fairGroups, maxInFlightPerGroup, priorities, rateLimit, redrivePolicy, deadLettersOnExpiry, retryPolicy, state, createdAt, updatedAt]
      properties:
        queueId: {$ref: '#/components/schemas/Uuid'}
        queue: {$ref: '#/components/schemas/QueueShortId'}
        name: {type: string}
        kind: {type: string, enum: [standard, fifo]}
        state: {type: string, enum: [active, paused]}
        deadLettersOnExpiry: {type: boolean, readOnly: true, description: Whether expired messages move to the dead-letter queue}
        rateLimited: {type: boolean, const: true, description: Present if a receive had to wait for rateLimit in the last 30 seconds}
        warning: {type: string, description: 'Present if messages expire before their last retry, if the queue has both a rateLimit and a subscription, or if it has a retryPolicy and its subscription has none'}
        declared:
          type: object
          description: Present if this node's nginx.conf declares the queue. The next reload restores the listed fields.
          required: [settings, subscription]
          properties:
            settings: {type: array, items: {type: string}, description: 'Fields of the queue. redrivePolicy stands for its queue and count, and redrivePolicy.onExpiry is listed separately.'}
            subscription: {type: boolean, description: Whether push= declares the subscription}
            subscriptionSettings: {type: array, items: {type: string}, description: 'Fields of the subscription, such as target.name. Present if subscription is true. A reload keeps pauseOn, pauseAfterSeconds, acknowledgeOn and burst unless it removes their policy.'}
        archive: {type: boolean, const: true, description: 'Present if a copy= of this node names the queue, and its declaration has no push=, retry= or dead_letter='}
        createdAt: {$ref: '#/components/schemas/Timestamp'}
        updatedAt: {$ref: '#/components/schemas/Timestamp'}
        counts:
          type: object
          required: [visible, inFlight, retrying, delayed, deadLetterSource, oldestMessageAgeSeconds, approximateBytes, approximateDiskBytes]
          properties:
            visible: {$ref: '#/components/schemas/Count'}
            inFlight: {$ref: '#/components/schemas/Count'}
            running: {$ref: '#/components/schemas/Count', description: The part of inFlight that does not wait for a retry}
            retrying: {$ref: '#/components/schemas/Count', description: The part of inFlight that waits for a retry}
            delayed: {$ref: '#/components/schemas/Count'}
            deadLetterSource: {$ref: '#/components/schemas/Count'}
            oldestMessageAgeSeconds: {$ref: '#/components/schemas/Count'}
            approximateBytes: {$ref: '#/components/schemas/Count'}
            approximateDiskBytes: {$ref: '#/components/schemas/Count', description: 'The size of the backlog folders that have files of this queue. Queues that share a folder each report it, and it can lag by 20 seconds.'}
        totals:
          type: object
          description: Since the queue was created or purged. Redrives and deletes by id are in none of these totals.
          required: [sent, acknowledged, expired, deadLettered, failedAttempts]
          properties:
            sent: {$ref: '#/components/schemas/Count'}
            acknowledged: {$ref: '#/components/schemas/Count'}
            expired: {$ref: '#/components/schemas/Count'}
            deadLettered: {$ref: '#/components/schemas/Count'}
            failedAttempts: {$ref: '#/components/schemas/Count', description: Deliveries that failed. Postponements do not count.}
        lastExpiredAt: {$ref: '#/components/schemas/Timestamp'}
        backlogChangePerMinute: {type: number, description: Absent if it is unknown}
        problems: {$ref: '#/components/schemas/Problems'}
        deliveriesChecked: {type: boolean, description: 'Present and false if the credential lacks queues.subscriptions.list'}
        subscription:
          type: [object, 'null']
          required: [subscription, state, status]
          properties:
            subscription: {$ref: '#/components/schemas/SubscriptionShortId'}
            state: {$ref: '#/components/schemas/SubscriptionState'}
            status: {$ref: '#/components/schemas/SubscriptionStatus'}

    QueuePage:
      type: object
      required: [queues, nextPageToken]
      properties:
        queues: {type: array, items: {$ref: '#/components/schemas/Queue'}}
        nextPageToken: {$ref: '#/components/schemas/NextPageToken'}

    QueueHistory:
      type: object
      required: [stepSeconds, points]
      properties:
        stepSeconds: {type: integer, enum: [60, 3600]}
        points:
          type: array
          description: >-
            In time order. A step is omitted if nothing in the queue has changed for an hour, or if no node could take a sample.
            After an outage of up to 5 minutes, the next point includes the messages of the gap. A purge keeps the history.
          items: {$ref: '#/components/schemas/HistoryPoint'}

    HistoryPoint:
      description: The first four counts are per step. The others are the state at its end.
      type: object
      required: [at, sent, acknowledged, deadLettered, failedAttempts, visible, inFlight, retrying, delayed]
      properties:
        at: {type: string, format: date-time, description: The end of the step}
        sent: {type: integer, format: int64}
        acknowledged: {type: integer, format: int64}
        deadLettered: {type: integer, format: int64}
        failedAttempts: {type: integer, format: int64}
        visible: {type: integer, format: int64}
        inFlight: {type: integer, format: int64}
        retrying: {type: integer, format: int64, description: The part of inFlight that waits for a retry}
        delayed: {type: integer, format: int64}

    JobKey: {type: string, minLength: 1, maxLength: 128, description: Printable ASCII. A standard queue has one unreceived message per key.}

    NewMessage:
      type: object
      required: [body]
      properties:
        body: {type: string, minLength: 1}
        attributes: {type: object, maxProperties: 10, additionalProperties: {type: string, maxLength: 1024}}
        delaySeconds: {type: integer, minimum: 0, maximum: 34560000, description: "Less than the queue's retentionSeconds; above 900, by at least 60. Standard queues only."}
        deliverAt: {type: string, format: date-time, description: Instead of delaySeconds. At least 60 seconds before the message expires. Standard queues only.}
        groupId: {type: string, minLength: 1, maxLength: 128, description: Required in FIFO queues. Allowed in standard queues with fairGroups}
        deduplicationId: {type: string, minLength: 1, maxLength: 128, description: Needs a FIFO queue or deduplicationWindowSeconds. Not with key.}
        key: {$ref: '#/components/schemas/JobKey'}
        ifExists: {type: string, enum: [replace, keep, keepUnfinished], description: 'With key: what happens to its unreceived message. keepUnfinished also keeps a running or retrying one. The default, replace, also needs the permission queues.messages.delete.'}
        priority: {type: integer, minimum: 0, maximum: 9, description: 'The highest is received first. A value above 0 needs a queue with priorities, excludes groupId, and is stored as the attribute ezgh.priority. Default: 0'}

    SendRequest:
      oneOf:
        - {$ref: '#/components/schemas/NewMessage'}
        - type: object
          required: [messages]
          properties:
            messages: {type: array, minItems: 1, maxItems: 100, description: More than 10 need the query parameter maxMessages, items: {$ref: '#/components/schemas/NewMessage'}}

    ImportRequest:
      type: object
      required: [messages]
      properties:
        messages:
          type: array
          minItems: 1
          maxItems: 10
          items:
            type: object
            description: A message as peek returns it. Its sentAt, firstReceivedAt, nextAttemptAt, lastFailure, stack, progress, receiveCount, receiptHandle, seq and state are not restored. A message with bodyLost is rejected.
            required: [body]
            properties:
              body: {type: string}
              attributes:
                type: object
                description: >-
                  ezgh.priority (1 to 9, not with a group) restores the priority in a queue with priorities.
                  ezgh.groupId restores the group in a standard queue, and must equal any groupId. ezgh.key restores the job key there,
                  unless the message is a dead letter or has a receiveCount above 0. It is dropped if that key is taken. Of a dead letter's attributes, only
                  the reason is kept. ezgh.verified, ezgh.proof, ezgh.template and ezgh.reply are dropped. Other ezgh.* attributes get 400
                  unless an enqueued request, a schedule or an SQS message could have had that value.
                additionalProperties: {type: string}
              deliverAt: {type: string, format: date-time, description: Ignored in FIFO queues}
              groupId: {type: string, minLength: 1, maxLength: 128}
              deduplicationId: {type: string, minLength: 1, maxLength: 128}
              messageId: {type: string, description: The default deduplicationId in a FIFO queue or with contentBasedDeduplication}

    SendResult:
      type: object
      required: [messages]
      properties:
        messages:
          type: array
          items:
            type: object
            required: [messageId]
            properties:
              messageId: {$ref: '#/components/schemas/Uuid'}
              seq: {type: string, pattern: '^\d+$', description: FIFO queues only}
              duplicate: {type: boolean}
              replaced: {type: boolean, description: The earlier message with this key was deleted}

    Message:
      type: object
      required: [messageId, body, attributes, sentAt, receiveCount]
      properties:
        messageId: {$ref: '#/components/schemas/Uuid'}
        body: {type: string}
        bodyLost: {type: boolean, const: true, description: 'Peek and GetMessage, if the stored body and attributes are missing or damaged. The body is then empty.'}
        attributes:
          type: object
          description: >-
            In a standard queue, a message's group is ezgh.groupId, and its job key is ezgh.key. A schedule's messages have ezgh.schedule and ezgh.scheduledFor.
            Dead letters gain ezgh.deadLetterReason, ezgh.deadLetterSourceQueue, ezgh.deadLetterReceiveCount and ezgh.deadLetteredAt.
            A request from queues_enqueue has the attributes in directives.md, read as Latin-1, and can also have ezgh.deduplicationId,
            ezgh.headerNames (the original spelling of names that were not in lowercase, separated by commas),
            ezgh.headerLines (Name:length for each line of a repeated header, whose lines are joined in ezgh.header.NAME),
            and the opaque ezgh.proof, ezgh.template and ezgh.reply.
          additionalProperties: {type: string}
        sentAt: {$ref: '#/components/schemas/Timestamp'}
        deliverAt: {type: string, format: date-time, description: Only while the message is delayed}
        nextAttemptAt: {type: string, format: date-time, description: 'Peek and GetMessage, while the message waits for a retry'}
        lastFailure: {type: string, description: 'Peek and GetMessage, if the message has failed: "worker: REASON", "body_lost: CAUSE", "body_unreadable: CAUSE", or the class and status of a push failure'}
        stack: {$ref: '#/components/schemas/FailureStack'}
        progress: {type: integer, minimum: 0, maximum: 100, description: 'Peek and GetMessage, if it was reported since the last receive'}
        firstReceivedAt: {type: [string, 'null'], format: date-time, description: Absent in webhooks}
        receiveCount: {$ref: '#/components/schemas/Count'}
        groupId: {type: string, description: FIFO queues only}
        seq: {type: string, pattern: '^\d+$', description: FIFO queues only}
        state: {type: string, enum: [visible, inFlight, delayed], description: GetMessage only}

    FinishedJob:
      type: object
      required: [messageId, state, attributes, sentAt, finishedAt, receiveCount]
      properties:
        messageId: {$ref: '#/components/schemas/Uuid'}
        state: {type: string, enum: [acknowledged, deadLettered, deleted]}
        attributes: {type: object, additionalProperties: {type: string}}
        sentAt: {$ref: '#/components/schemas/Timestamp'}
        finishedAt: {$ref: '#/components/schemas/Timestamp'}
        receiveCount: {$ref: '#/components/schemas/Count'}
        lastFailure: {type: string, description: The ezgh.deadLetterReason of a dead-lettered job}
        stack: {$ref: '#/components/schemas/FailureStack'}
        body: {type: string, description: 'With finishedBodies, of an acknowledged job'}
        runMilliseconds: {type: integer, minimum: 0, description: 'The duration of the last attempt, if it was acknowledged or a worker reported its failure'}
        reply:
          type: object
          description: GetMessage only
          required: [status, body]
          properties:
            status: {type: integer, minimum: 200, maximum: 599}
            headers: {type: object, additionalProperties: {type: string}}
            body: {type: string}
            bodyEncoding: {type: string, enum: [base64], description: Present if the body is not UTF-8}

    MessageOrRecord:
      oneOf:
        - {$ref: '#/components/schemas/Message'}
        - {$ref: '#/components/schemas/FinishedJob'}

    MessagePage:
      type: object
      required: [messages, nextPageToken]
      properties:
        messages: {type: array, items: {$ref: '#/components/schemas/MessageOrRecord'}}
        nextPageToken: {$ref: '#/components/schemas/NextPageToken'}

    ReceiveRequest:
      type: object
      properties:
        maxMessages: {type: integer, minimum: 1, maximum: 10, description: 'Default: 1'}
        waitSeconds: {type: integer, minimum: 0, maximum: 20}
        visibilityTimeoutSeconds: {$ref: '#/components/schemas/VisibilityTimeout'}
        ack: {type: array, maxItems: 10, items: {type: string}, description: Receipt handles of this queue to acknowledge first}

    ReceiveResult:
      type: object
      required: [messages]
      properties:
        messages:
          type: array
          items:
            allOf: [{$ref: '#/components/schemas/Message'}]
            required: [receiptHandle]
            properties: {receiptHandle: {type: string}}
        ackResults: {type: array, items: {$ref: '#/components/schemas/ReceiptResult'}}
        keepsFinished: {type: boolean, const: true, description: Present if there are messages and the queue has finishedRetentionSeconds}

    AckRequest:
      type: object
      required: [receiptHandles]
      properties:
        receiptHandles: {type: array, minItems: 1, maxItems: 10, items: {type: string}}

    VisibilityRequest:
      type: object
      required: [entries]
      properties:
        entries:
          type: array
          minItems: 1
          maxItems: 10
          items:
            type: object
            required: [receiptHandle]
            description: 'visibilityTimeoutSeconds is required, unless the entry has reason or attempted. Its default is then 0'
            properties:
              receiptHandle: {type: string}
              visibilityTimeoutSeconds: {$ref: '#/components/schemas/VisibilityTimeout'}
              reason: {$ref: '#/components/schemas/FailureReason'}
              stack: {$ref: '#/components/schemas/FailureStack'}
              attempted: {type: boolean, description: 'False ends the delivery without using a receive or counting a failure'}
              progress: {type: integer, minimum: 0, maximum: 100, description: 'A percentage. Not with a reason, or if attempted is false'}

    DeadLetterRequest:
      type: object
      required: [entries]
      properties:
        entries:
          type: array
          minItems: 1
          maxItems: 10
          items:
            type: object
            required: [receiptHandle]
            properties:
              receiptHandle: {type: string}
              reason: {$ref: '#/components/schemas/FailureReason'}
              stack: {$ref: '#/components/schemas/FailureStack'}

    ReplyRequest:
      type: object
      description: >-
        A message without ezgh.reply is only acknowledged. A reply from the dead-letter queue, or after a redrive, replaces an earlier one.
        These headers get 400: Connection, Content-Length, Date, Keep-Alive, Proxy-Authenticate, Proxy-Connection, Server, TE, Trailer,
        Transfer-Encoding, Upgrade and X-Accel-*.
      required: [entries]
      properties:
        entries:
          type: array
          minItems: 1
          maxItems: 10
          items:
            type: object
            required: [receiptHandle, status]
            properties:
              receiptHandle: {type: string}
              status: {type: integer, minimum: 200, maximum: 599}
              headers: {type: object, maxProperties: 16, additionalProperties: {type: string}}
              body: {type: string}
              bodyEncoding: {type: string, enum: [base64]}

    FailureReason:
      type: string
      description: Why the delivery failed. Its first 1,024 bytes appear in lastFailure and ezgh.deadLetterReason.

    FailureStack:
      type: string
      description: Where the job failed. A report needs a reason with it, and both are cut to 1,900 bytes together. Only GetMessage returns it.

    ReceiptResults:
      type: object
      required: [results]
      properties:
        results: {type: array, items: {$ref: '#/components/schemas/ReceiptResult'}}

    ReceiptResult:
      type: object
      description: Either ok or error
      properties:
        ok: {type: boolean}
        error: {type: string, enum: [receipt_handle_stale, receipt_handle_invalid, no_dead_letter_queue, reply_too_large]}

    RedriveRequest:
      type: object
      properties:
        destinationQueueId: {$ref: '#/components/schemas/QueueReference'}
        messageIds: {type: array, minItems: 1, maxItems: 100, items: {$ref: '#/components/schemas/Uuid'}}

    RedriveResult:
      type: object
      required: [moved, remaining]
      properties:
        moved: {$ref: '#/components/schemas/Count'}
        remaining: {$ref: '#/components/schemas/Count'}
        failed:
          type: array
          description: Present if the request had messageIds
          items:
            type: object
            required: [messageId, error]
            properties:
              messageId: {$ref: '#/components/schemas/Uuid'}
              error: {type: string, enum: [message_not_found, message_not_visible, no_source_queue]}

    RunNowRequest:
      type: object
      properties:
        messageIds: {type: array, minItems: 1, maxItems: 100, items: {$ref: '#/components/schemas/Uuid'}}

    RunNowResult:
      type: object
      required: [due, remaining, failed]
      properties:
        due: {$ref: '#/components/schemas/Count'}
        remaining: {$ref: '#/components/schemas/Count'}
        failed:
          type: array
          items:
            type: object
            required: [messageId, error]
            properties:
              messageId: {$ref: '#/components/schemas/Uuid'}
              error: {type: string, enum: [message_not_found, message_not_waiting]}

    DeleteMessagesRequest:
      type: object
      description: Has either messageIds or keys
      properties:
        messageIds: {type: array, minItems: 1, maxItems: 100, items: {$ref: '#/components/schemas/Uuid'}}
        keys: {type: array, minItems: 1, maxItems: 100, items: {$ref: '#/components/schemas/JobKey'}}

    DeleteMessagesResult:
      type: object
      required: [deleted, remaining, failed]
      properties:
        deleted: {$ref: '#/components/schemas/Count'}
        remaining: {$ref: '#/components/schemas/Count'}
        failed:
          type: array
          items:
            type: object
            description: In a delete by keys, an entry has key. It has messageId only with message_already_received, which names the key's newest received message, even if its unreceived message was deleted.
            required: [error]
            properties:
              messageId: {$ref: '#/components/schemas/Uuid'}
              key: {$ref: '#/components/schemas/JobKey'}
              error: {type: string, enum: [message_not_found, message_already_received]}

    SubscriptionState: {type: string, enum: [active, paused]}

    SubscriptionSettings:
      type: object
      properties:
        target:
          type: object
          description: Has url for the kind https, or name for the kind location
          properties:
            kind: {type: string, enum: [https, location]}
            url: {type: string, maxLength: 2048}
            name: {type: string}
            format: {type: string, enum: [batch, raw], description: 'Default: batch, which responses omit. raw sends one message body per request and sets batchSize to 1.'}
            timeoutSeconds: {type: integer, minimum: 1, maximum: 60, description: "During a delivery, messages stay hidden for this time plus 30 seconds, or for the queue's visibility timeout if that is longer."}
            headers:
              type: object
              writeOnly: true
              description: >-
                Names have letters, digits, - and _. Values are non-empty printable ASCII. These names get 400: the signature and
                delivery headers, Accept-Encoding, Connection, Content-Encoding, Content-Length, Expect, Host, Keep-Alive,
                Proxy, Proxy-Connection, TE, Trailer, Transfer-Encoding and Upgrade. Content-Type and User-Agent need the format raw.
              additionalProperties: {type: string}
            headerNames: {type: array, readOnly: true, items: {type: string}}
            attributeHeaders:
              type: [object, 'null']
              maxProperties: 16
              description: >-
                Maps a header name to the message attribute that supplies its value. Needs the format raw. Header names follow the rules of
                headers, but webhook-id is allowed. A header is omitted if its attribute is missing, is empty or has a control character.
                An update replaces all entries; null removes them.
              additionalProperties: {type: string}
            signature:
              type: [object, 'null']
              description: A signature in the sender's own format. Needs the format raw. An update replaces it together with its secret; null removes it.
              required: [name]
              properties:
                name: {type: string, description: A queues_signature without secret_file=}
                secret: {type: string, writeOnly: true, minLength: 1, maxLength: 256, description: "1 to 256 bytes. Only the scheme svix may omit it, and then uses the subscription's signing secrets."}
        reportQueueId:
          type: [string, 'null']
          description: >-
            The name or id of another standard queue of the project, which gets a DeliveryReport for each attempt. Responses have its id.
            Needs the format raw, and queues.messages.send on that queue. null removes it.
        batchSize: {type: integer, minimum: 1, maximum: 10}
        maxConcurrency: {type: integer, minimum: 1, maximum: 100}
        retryPolicy:
          type: [object, 'null']
          description: An update replaces the whole policy; null removes it
          required: [delaysSeconds]
          properties:
            delaysSeconds: {type: array, minItems: 1, maxItems: 20, description: The last delay repeats, items: {type: integer, minimum: 1, maximum: 86400}}
            pauseOn: {type: array, maxItems: 10, description: HTTP statuses that pause the subscription, items: {type: integer, minimum: 300, maximum: 599}}
            acknowledgeOn: {type: array, maxItems: 10, description: HTTP statuses that count as a 2xx does. None may also be in pauseOn., items: {type: integer, minimum: 300, maximum: 499, not: {enum: [408, 429]}}}
            pauseAfterSeconds: {type: integer, minimum: 60, maximum: 1209600, description: A delivery that fails at least this long after status.failingSince pauses the subscription}
        rateLimit:
          type: [object, 'null']
          description: An update replaces the whole limit; null removes it
          required: [requests]
          properties:
            requests: {type: integer, minimum: 1, maximum: 1000000}
            periodSeconds: {type: integer, minimum: 1, maximum: 604800, description: 'Default: 1'}
            burst: {type: integer, minimum: 1, maximum: 10000, description: 'Default: 1'}

    ExistingSigningSecret:
      type: string
      description: 'whsec_, followed by 24 to 64 bytes in base64 or base64url, with or without padding. Default: a random secret.'

    NewSubscription:
      allOf: [{$ref: '#/components/schemas/SubscriptionSettings'}]
      type: object
      required: [queueId, target]
      properties:
        queueId: {$ref: '#/components/schemas/QueueReference'}
        state: {$ref: '#/components/schemas/SubscriptionState'}
        signingSecret: {$ref: '#/components/schemas/ExistingSigningSecret'}

    Subscription:
      allOf: [{$ref: '#/components/schemas/SubscriptionSettings'}]
      type: object
      required: [subscriptionId, subscription, queueId, queue, target, batchSize, maxConcurrency, state, status, createdAt, updatedAt]
      properties:
        subscriptionId: {$ref: '#/components/schemas/Uuid'}
        subscription: {$ref: '#/components/schemas/SubscriptionShortId'}
        queueId: {$ref: '#/components/schemas/Uuid'}
        queue: {$ref: '#/components/schemas/QueueShortId'}
        state: {$ref: '#/components/schemas/SubscriptionState'}
        status: {$ref: '#/components/schemas/SubscriptionStatus'}
        createdAt: {$ref: '#/components/schemas/Timestamp'}
        updatedAt: {$ref: '#/components/schemas/Timestamp'}
        unwrap: {type: boolean, const: true, description: "Present if the target has unwrap on this node. Each delivery is then one original request, not a batch."}
        warning: {type: string, description: 'Present if messages would expire before their last retry, if the queue has a rateLimit, or if only the queue has a retryPolicy'}
        problems: {$ref: '#/components/schemas/Problems', description: 'Only from get, and only with a reportQueueId'}
        signingSecret: {type: [string, 'null'], description: Only from create and rotate-secret; null for a repeated Idempotency-Key}
        standardWebhooksSecret: {type: [string, 'null'], description: 'The same key in padded base64, for Standard Webhooks libraries'}

    SubscriptionStatus:
      type: object
      required: [health, lastError, lastSuccessAt]
      properties:
        health: {type: string, enum: [healthy, failing]}
        lastError:
          type: [object, 'null']
          required: [at, class, message]
          properties:
            at: {$ref: '#/components/schemas/Timestamp'}
            class: {$ref: '#/components/schemas/DeliveryErrorClass'}
            status: {type: integer}
            message: {type: string, maxLength: 200}
        lastSuccessAt: {type: [string, 'null'], format: date-time}
        nextAttemptAt: {type: string, format: date-time, description: 'Present while the rate limit, retry policy or circuit breaker delays the next request; not in queue lists'}
        failingSince: {type: string, format: date-time, description: 'When the current series of failed deliveries began; not in queue lists'}
        pausedBy: {type: string, enum: [request, pauseOn, pauseAfterSeconds], description: 'Present while the subscription is paused; not in queue lists'}

    SubscriptionPage:
      type: object
      required: [subscriptions, nextPageToken]
      properties:
        subscriptions: {type: array, items: {$ref: '#/components/schemas/Subscription'}}
        nextPageToken: {$ref: '#/components/schemas/NextPageToken'}

    Delivery:
      type: object
      required: [subscription, queue, deliveryId, messages]
      properties:
        subscription: {$ref: '#/components/schemas/SubscriptionShortId'}
        queue: {$ref: '#/components/schemas/QueueShortId'}
        deliveryId: {$ref: '#/components/schemas/Uuid'}
        messages: {type: array, minItems: 1, maxItems: 10, items: {$ref: '#/components/schemas/Message'}}

    DeliveryErrorClass: {type: string, enum: [http, timeout, connection, refused, tls, backlog]}

    DeliveryReport:
      type: object
      description: The JSON body of a message in a subscription's report queue. That message has the attribute ezgh.report, which a send cannot set.
      required: [subscription, queue, messageId, deliveryId, receiveCount, attributes, at, durationMilliseconds, delivered]
      properties:
        subscription: {$ref: '#/components/schemas/SubscriptionShortId'}
        queue: {$ref: '#/components/schemas/QueueShortId'}
        messageId: {$ref: '#/components/schemas/Uuid'}
        deliveryId: {$ref: '#/components/schemas/Uuid'}
        receiveCount: {type: integer}
        attributes: {type: object, description: "The event's attributes, except those that begin with ezgh.", additionalProperties: {type: string}}
        at: {$ref: '#/components/schemas/Timestamp'}
        durationMilliseconds: {type: integer, minimum: 0}
        delivered: {type: boolean}
        status: {type: integer, description: Present if the endpoint responded}
        error:
          type: object
          description: Present after a failure
          required: [class, message]
          properties:
            class: {$ref: '#/components/schemas/DeliveryErrorClass'}
            message: {type: string, maxLength: 200}
        pausedBy: {type: string, enum: [pauseOn, pauseAfterSeconds], description: Present if this attempt paused the subscription}
