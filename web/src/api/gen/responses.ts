// Generated from src/ops/api/responses by `npm run generate -- openapi`. Do not edit.

/** What an action on a resource would do, or has done. */ export type ActionReport = {
  /** Nothing was changed. The sentences say what the action would do now. */ readonly dryRun: boolean;
  /** One sentence that names the action and its resource. */ readonly summary: string;
  /** A sentence for each consequence, the gravest first. */ readonly details: ReadonlyArray<string>;
  readonly action: "create" | "update" | "delete" | "purge";
  /** In the dry run of a creation, an id that the broker assigns is only an example. */ readonly resource: {
    readonly kind: string;
    readonly id: string;
    /** The protocol's term, such as `SQS queue`. */ readonly type: string;
    readonly name: string;
  };
  /** Creating a resource that exists is `unchanged` or `changed`, unless the protocol refuses it. */ readonly outcome: "created" | "changed" | "unchanged" | "deleted" | "purged";
  /** It deletes messages, lets them expire sooner, or leaves them undeliverable. */ readonly losesMessages: boolean;
  /** Of the resource and of those that go with it. A deletion counts them just before it acts. */ readonly destroyed: {
    readonly ready: number;
    readonly delayed: number;
    readonly inFlight: number;
    /** In the dead-letter queues that are part of a resource. */ readonly deadLetters: number;
    /** In logs. */ readonly records: number;
    /** The committed offsets of consumer groups, one for each partition. */ readonly offsets: number;
  };
  /** The messages that stay. */ readonly kept: ReadonlyArray<{
    readonly count: number;
    readonly reason: string;
  }>;
  /** The fields that get another value. An absent value is not set. */ readonly changes: ReadonlyArray<{
    readonly field: string;
    readonly from?: unknown;
    readonly to?: unknown;
  }>;
  /** The first 100 resources that go with it and that the caller may see. */ readonly removed: ReadonlyArray<{
    readonly kind: string;
    readonly id: string;
    /** The protocol's term, such as `SQS queue`. */ readonly type: string;
    readonly name: string;
  }>;
  readonly removedTotal: number;
  /** The first 100 resources that stay, lose something that they use, and that the caller may see. */ readonly dependents: ReadonlyArray<{
    readonly kind: string;
    readonly id: string;
    /** The protocol's term, such as `SQS queue`. */ readonly type: string;
    readonly name: string;
    /** What the deleted resource was to it. `dead-letter`: its dead letters have no queue to go to any more. */ readonly relation: "source" | "target" | "dead-letter" | "alternate";
  }>;
  readonly dependentsTotal: number;
  /** The consumers and waiting receives of what is deleted. */ readonly consumers: number;
  /** The files that declare it or a resource that goes with it. */ readonly declaredIn: ReadonlyArray<string>;
};
/** What an action would do, or has done, in sentences. */ export type ActionStatement = {
  /** Nothing was changed. The sentences say what the action would do now. */ readonly dryRun: boolean;
  /** One sentence that names the action and its resource. */ readonly summary: string;
  /** A sentence for each consequence, the gravest first. */ readonly details: ReadonlyArray<string>;
};
export type Alias = {
  readonly alias: string;
  readonly channel: string;
};
export type AliasList = {
  readonly aliases: ReadonlyArray<Alias>;
};
export type AuditEntry = {
  /** Unix time in milliseconds. */ readonly at: number;
  readonly type: "login" | "login-failed" | "denied" | "resource" | "user" | "read";
  /** Empty for a failed login with an unknown name. */ readonly user: string;
  /** Empty, like `address`, for work that the broker does later on behalf of the user. */ readonly protocol: string;
  readonly address: string;
  readonly detail: string;
  /** The channel of a resource that `detail` names by its kind and id. */ readonly channel?: string;
  /** Of a refusal: the request that needed the right, if that is known. */ readonly operation?: string;
  /** How often it happened in the minute from `at`. */ readonly count: number;
  readonly node?: string;
};
export type AuditList = {
  /** Newest first. */ readonly entries: ReadonlyArray<AuditEntry>;
  readonly unreachableNodes: number;
};
export type Backup = {
  readonly id: string;
  readonly isCluster: boolean;
  readonly partitions: ReadonlyArray<{
    readonly partition: number;
    /** The node that holds the snapshot. */ readonly node: string;
    /** The journal position of the snapshot. */ readonly position: number;
    readonly extentBytes: number;
    /** The size of the partition's checkpoint. */ readonly stateBytes: number;
    /** Journal records to replay after the checkpoint, in base64. */ readonly tail: string;
  }>;
};
export type BackupBytes = {
  /** All ranges, joined, in base64. */ readonly bytes: string;
  /** Ranges that were replaced by zeros. */ readonly damaged: ReadonlyArray<{
    readonly start: number;
    readonly reason: string;
  }>;
};
export type BrowsePage = {
  readonly messages: ReadonlyArray<Message>;
  /** The number of messages in that state. */ readonly total: number;
  /** Pass it to the next request. Absent at the end. */ readonly cursor?: string;
};
export type Capture = {
  /** Such as `sms` or `email`. */ readonly protocol: string;
  /** The phone number, address or device. */ readonly endpoint: string;
  /** The channel that a client must be allowed to read to see it. */ readonly resource: string;
  readonly messageId: string;
  /** Unix time in milliseconds. */ readonly capturedAt: number;
  readonly subject?: string;
  readonly body: string;
  readonly region: string;
  readonly accountId: string;
  /** Absent if it was published directly to its endpoint. */ readonly topicArn?: string;
  readonly subscriptionArn?: string;
  readonly messageStructure?: "json";
  /** In the format of Publish's MessageAttributes. */ readonly attributes: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
};
export type CaptureList = {
  readonly captures: ReadonlyArray<Capture>;
};
/** It has `report` if that was asked for. */ export type ChangedResource = {
  readonly kind: string;
  readonly id: string;
  /** The protocol's term, such as `SQS queue`. */ readonly type: string;
  readonly name: string;
  /** Its name in the queue, log and trace routes. A route or a reader has none. */ readonly channel?: string;
  readonly definition: Definition;
  readonly addresses?: {
    readonly url?: string;
    readonly arn?: string;
    /** The full Pub/Sub name. */ readonly name?: string;
  };
  /** The resources that it refers to. They need not exist. */ readonly links: ReadonlyArray<{
    readonly relation: "source" | "target" | "dead-letter" | "alternate";
    readonly kind: string;
    readonly id: string;
  }>;
  readonly protocol: string;
  /** The role `route` is that of a route, an exchange, a binding, an SNS subscription or an alias. A reader is a consumer group. */ readonly role: "queue" | "topic" | "route" | "reader";
  readonly stats: ResourceStats;
  /** Why a route that is not paused cannot go on, or why a subscription, rule or schedule may not deliver. */ readonly waiting?: string;
  /** Of a schedule: the next five times at which it fires, in Unix ms. */ readonly nextTimes?: ReadonlyArray<number>;
  /** Of a topic or exchange: the number of its subscriptions or bindings. */ readonly subscriptions?: number;
  readonly actions: ReadonlyArray<"create" | "update" | "delete" | "purge" | "publish" | "reset-offsets" | "pause" | "resume">;
  readonly related: ReadonlyArray<{
    readonly relation: "source" | "target" | "dead-letter" | "alternate" | "alias";
    /** `in` when the other resource links to this one. */ readonly direction: "out" | "in";
    readonly kind: string;
    readonly id: string;
    /** The protocol's term, such as `SQS queue`. */ readonly type: string;
    readonly name: string;
    /** Something links to it, but it does not exist. */ readonly missing?: boolean;
    /** The filter or binding key. */ readonly label?: string;
  }>;
  /** The number of related resources before the list was cut. */ readonly relatedTotal: number;
  readonly aliases: ReadonlyArray<string>;
  /** Of a queue: `GET /queues/{channel}/groups` lists groups that keep their order. */ readonly hasOrderedGroups?: boolean;
  /** The `channel` with which its messages can be watched. */ readonly watchChannel?: string;
  readonly consumers: ReadonlyArray<{
    /** Empty if unknown. */ readonly name: string;
    readonly kind: "consumer" | "receive";
  }>;
  /** A queue's consumers and pollers. Absent if its node cannot say. */ readonly receivers?: ReadonlyArray<Receiver>;
  /** What is probably wrong. */ readonly problems: ReadonlyArray<Problem>;
  /** Of a topic that has partitions. */ readonly partitions?: ReadonlyArray<{
    readonly partition: number;
    /** Its name in the log routes. */ readonly channel: string;
    /** The offset of its first record. */ readonly start: number;
    /** The offset that its next record gets. */ readonly end: number;
    readonly bytes: number;
    /** The first offset of its oldest open transaction. */ readonly openTransactionAt?: number;
  }>;
  /** Of such a topic: the readers that have offsets or assignments in it. */ readonly readers?: ReadonlyArray<{
    readonly kind: string;
    readonly id: string;
    /** The protocol's term, such as `SQS queue`. */ readonly type: string;
    readonly name: string;
    /** In this topic. Absent if it is unknown. */ readonly lag?: number;
    /** The partitions that have records and no commit. `lag` leaves them out. Absent: none. */ readonly partitionsWithUnknownLag?: number;
    /** Its members. */ readonly consumers: number;
  }>;
  /** Of a reader whose connector runs: its state, in the protocol's words. */ readonly state?: string;
  /** Of such a reader. */ readonly members?: ReadonlyArray<{
    readonly id: string;
    readonly clientId: string;
    readonly host: string;
    /** The name that it keeps across restarts. */ readonly instanceId?: string;
    readonly assignment: ReadonlyArray<{
      readonly topic: string;
      readonly partitions: ReadonlyArray<number>;
    }>;
  }>;
  /** Of a reader: the partitions that it has committed or is assigned. */ readonly offsets?: ReadonlyArray<{
    /** The topic's kind. */ readonly kind: string;
    /** The topic's id. */ readonly topic: string;
    readonly partition: number;
    /** The next offset to read. Absent before the first commit. */ readonly committed?: number;
    /** Unix time in milliseconds. */ readonly committedAt?: number;
    /** The end of the committed records. */ readonly end: number;
    readonly lag?: number;
    /** The id of the member that reads it. */ readonly member?: string;
  }>;
  /** Of a share group: the first 1,000 ranges of acquired records. */ readonly locks?: ReadonlyArray<{
    /** The id of the member that holds the records. It may have left the group. */ readonly member: string;
    readonly kind: string;
    readonly topic: string;
    readonly partition: number;
    /** The first offset. */ readonly first: number;
    /** The last offset. */ readonly last: number;
    /** With this one. */ readonly deliveries: number;
    /** When the lock expires. Unix time in milliseconds. */ readonly lockedUntil: number;
  }>;
  /** Their number before the list was cut. */ readonly offsetsTotal?: number;
  /** Of a queue with sessions that the caller may read: first the held ones, then the longest. */ readonly sessions?: ReadonlyArray<{
    readonly id: string;
    readonly ready: number;
    readonly delayed: number;
    readonly inFlight: number;
    /** Present while a receiver holds it. Unix time in milliseconds. */ readonly lockedUntil?: number;
    /** That receiver. */ readonly consumer?: string;
    readonly connection?: ConsumerConnection;
    /** Present if it has a state. Unix time in milliseconds. */ readonly stateSetAt?: number;
    /** A state of up to about 4 KiB. */ readonly state?: {
      readonly body: string;
      /** `base64` when the body is not valid UTF-8. */ readonly bodyEncoding: "text" | "base64";
      /** The size of the whole body. */ readonly bytes: number;
    };
  }>;
  /** Their number before the list was cut. */ readonly sessionsTotal?: number;
  readonly report?: ActionReport;
};
export type ChangedUser = {
  readonly name: string;
  /** Has every right. */ readonly admin: boolean;
  /** Channel names, in which `*` matches any text. */ readonly read: ReadonlyArray<string>;
  readonly write: ReadonlyArray<string>;
  readonly manage: ReadonlyArray<string>;
  /** Comes from the configuration, and can be changed only there. */ readonly declared: boolean;
  /** False for a user who logs in with a provider's token or a certificate. */ readonly hasSecret: boolean;
  /** Its secret is a SCRAM credential, which no other way to log in accepts. */ readonly scramOnly?: boolean;
  /** It is declared, and hides a stored user of its name. Deleting it removes only the stored one. */ readonly hidesStored?: boolean;
  /** The number of Kafka ACLs that name it, if any. */ readonly acls?: number;
  /** The number of Kafka ACLs for `User:*`, if any. They apply to it too. */ readonly wildcardAcls?: number;
  /** Describes a user from another broker, who keeps the permissions of that broker in place of rights. */ readonly imported?: string;
  /** The end of the overlap, during a rotation. Unix time in milliseconds. */ readonly previousSecretExpiresAt?: number;
  /** One for each granted right that probably misses its resource. */ readonly warnings?: ReadonlyArray<string>;
};
export type Channel = {
  readonly kind: "queue" | "log" | "events" | "commands" | "queries";
  readonly channel: string;
  /** 0 for a live channel. */ readonly messages: number;
  readonly subscribers: number;
};
export type ChannelDescription = {
  readonly isQueue: boolean;
  readonly isLog: boolean;
  readonly resources: ReadonlyArray<{
    readonly kind: string;
    readonly id: string;
    readonly type: string;
    readonly name: string;
    readonly role: string;
  }>;
  /** Present if the name is that of a topic with partitions, or of one of them. */ readonly topic?: {
    readonly kind: string;
    readonly id: string;
    /** Present for the name of a further partition. */ readonly partition?: number;
  };
  readonly warnings?: ReadonlyArray<string>;
};
export type ChannelList = {
  readonly channels: ReadonlyArray<Channel>;
  /** The list was cut. Use a longer prefix. */ readonly more: boolean;
};
export type ChannelStatsList = {
  /** Always false. A failure has an error status. */ readonly error: boolean;
  readonly error_string: string;
  readonly data: {
    /** The time of the response, in RFC 3339. */ readonly now: string;
    /** The number of channels in `queues`. */ readonly total: number;
    /** The same number. */ readonly total_queues: number;
    readonly queues: ReadonlyArray<{
      readonly name: string;
      /** The stored messages, in every state. */ readonly messages: number;
      readonly bytes: number;
      readonly first_sequence: number;
      readonly last_sequence: number;
      /** Consumers, and receives that wait. */ readonly subscribers: number;
    }>;
  };
};
export type Clock = {
  /** Message time. Unix time in milliseconds. */ readonly now: number;
};
export type Cluster = {
  /** The cluster's identity. Absent until it has one. */ readonly id?: string;
  /** The id of the node that answers. */ readonly node: string;
  /** On the leader of partition 0: the rest of its lease. */ readonly leaseLeftMs?: number;
  readonly members: ReadonlyArray<{
    readonly id: string;
    readonly host: string;
    /** `owner` leads partition 0. */ readonly role: "owner" | "standby" | "loading" | "gateway" | "draining" | "unknown";
    readonly epoch: number;
    /** Journal messages that the node has not read yet. */ readonly lag: number;
    /** Its clock minus the other nodes'. Absent if unknown. */ readonly clockOffsetMs?: number;
    /** The first ten of its changed settings that take effect only after a restart. Absent if there are none. */ readonly restartNeeded?: ReadonlyArray<string>;
    /** Its open AMQP and STOMP connections that the controller's leader serves. Absent if there are none. */ readonly forwardedConnections?: number;
  }>;
  /** Absent in a cluster with one partition. */ readonly partitions?: ReadonlyArray<{
    readonly partition: number;
    /** Its queues and logs. */ readonly channels: number;
    /** The leader's id. Absent while there is none. */ readonly owner?: string;
    readonly epoch?: number;
    readonly leaseAgeMs?: number;
    /** Outbox messages that wait for other partitions. */ readonly letters?: number;
    readonly followers: ReadonlyArray<{
      readonly id: string;
      /** Journal messages that the node has not read yet. */ readonly lag: number;
    }>;
  }>;
  readonly health: {
    /** Whether any one node and its NATS server may fail now. */ readonly canLoseHost: "yes" | "no" | "unknown";
    /** Empty if the answer is yes. */ readonly reasons: ReadonlyArray<{
      readonly answer: "no" | "unknown";
      /** A stable name, such as `server-missing`. */ readonly code: string;
      readonly message: string;
    }>;
    /** The NATS servers. A field is absent if its value is unknown. */ readonly servers: ReadonlyArray<{
      readonly name: string;
      readonly state: "current" | "lagging" | "missing" | "unknown";
      /** Its replicas of this cluster's streams. */ readonly replicas: number;
      /** Those that lag or do not answer. */ readonly replicasBehind: number;
      /** Whether it uses `sync_interval: always`. */ readonly syncsAlways?: boolean;
      readonly usedBytes?: number;
      /** Its `max_file_store`. */ readonly limitBytes?: number;
    }>;
    /** What can still be stored in NATS. Absent if unknown. */ readonly freeBytes?: number;
    /** The age of the reading of NATS. Absent if there is no recent one. */ readonly ageMs?: number;
  };
  /** The members that can lead no queues, because the cluster has too few partitions. Absent if there are none. */ readonly withoutWork?: {
    /** Their ids. */ readonly nodes: ReadonlyArray<string>;
    /** The value for `NATS_PARTITIONS` with which they get new queues. */ readonly partitionsAdvised: number;
  };
  /** Present while the cluster serves without declarations that cannot be applied. It does not affect `health`. */ readonly skippedDeclarations?: {
    /** The id of the controller's leader, whose configuration has them. */ readonly node: string;
    readonly count: number;
    /** The leader lists up to 100, and other nodes only the first few. Empty unless the client is an administrator. */ readonly declarations: ReadonlyArray<{
      /** Where it is in the configuration. */ readonly place: string;
      readonly reason: string;
    }>;
  };
  /** The channel that was asked for. */ readonly channel?: {
    readonly name: string;
    readonly partition: number;
  };
};
export type Connection = {
  readonly id: string;
  /** The listener, such as `amqp` or `native-grpc`. */ readonly protocol: string;
  /** In a cluster: the node that serves it. */ readonly node?: string;
  /** The client's address and port. */ readonly peer: string;
  readonly user?: string;
  /** The name that the client gave. */ readonly name?: string;
  /** The client library. An HTTP or gRPC connection has it once it has asked for messages. */ readonly library?: string;
  /** Unix time in milliseconds. */ readonly connectedAt: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  /** Why the broker is not reading it, the most serious first. Absent while it is being read. */ readonly pauseReasons?: ReadonlyArray<"outage" | "resource-alarm" | "quota" | "request-memory" | "unread-output" | "pending-writes" | "pending-requests" | "bulk-input" | "publish-turn" | "time-slice" | "opening">;
  /** The channels that it consumes or has polled. */ readonly consumes: ReadonlyArray<string>;
  /** Its consumers and polls on queues. Absent if there are none. */ readonly receivers?: ReadonlyArray<Receiver>;
};
export type ConnectionList = {
  readonly connections: ReadonlyArray<Connection>;
  readonly total: number;
  /** Nodes whose connections are missing. */ readonly unreachableNodes: number;
  /** Hints for people. */ readonly warnings?: ReadonlyArray<string>;
};
/** A consumer's connection. Only administrators see it. */ export type ConsumerConnection = {
  /** Its id in the list of connections. It may have closed since. */ readonly id: string;
  /** The client's address and port. */ readonly address: string;
  /** The name that the client gave the connection. */ readonly name?: string;
  /** The client library, from its user agent or the connection's properties. */ readonly library?: string;
};
export type ConsumerTimeout = {
  readonly error: "timeout";
  readonly message: string;
  /** The consumers that were ready. */ readonly ready: number;
};
export type DeclarationResult = {
  /** What was done or, in a plan, would be, in that order. */ readonly steps: ReadonlyArray<DeclarationStep>;
  /** The removals and replacements that are left undone. */ readonly waiting: ReadonlyArray<DeclarationStep>;
  /** What cannot be applied. */ readonly refusals: ReadonlyArray<{
    readonly file: string;
    readonly place: string;
    /** As in an error, such as `forbidden`. */ readonly kind: string;
    readonly reason: string;
  }>;
  /** The resources that were as declared already, and are now known as those of the file. */ readonly adopted: number;
  /** False for a plan, and if a refusal has kept the broker from changing anything. */ readonly isApplied: boolean;
};
export type DeclarationRun = {
  readonly id: string;
  /** Present while it runs. */ readonly progress?: {
    readonly phase: "reading" | "planning" | "applying";
    readonly done: number;
    readonly total: number;
  };
  readonly result?: DeclarationResult;
};
export type DeclarationStep = {
  /** `replace` removes the resource and creates it again. */ readonly action: "create" | "change" | "replace" | "remove";
  /** Such as `sqs-queue`. */ readonly kind: string;
  /** Such as `SQS queue`. */ readonly type: string;
  /** In a plan, an id that the broker assigns is only an example. */ readonly id: string;
  readonly name: string;
  /** The name of the file that declares it, or has declared it. */ readonly file: string;
  /** Where the file declares it. */ readonly place?: string;
  /** The fields that get another value. An absent value is not set. */ readonly changes?: ReadonlyArray<{
    readonly field: string;
    readonly from?: unknown;
    readonly to?: unknown;
  }>;
  /** The messages that are deleted with it. Absent if it cannot hold any. */ readonly messages?: number;
  /** Why the step has to wait. */ readonly reason?: string;
  /** Of a step that waits: `prune` would do it. */ readonly needsPrune?: boolean;
};
/** A body and a key in a form that people can read. It is absent if neither needs decoding. */ export type DecodedBody = {
  /** The encodings that were removed, from the outside in. Empty if the body was not decoded. */ readonly encodings: ReadonlyArray<string>;
  /** Absent if it was not decoded. Avro and protobuf are shown as JSON. */ readonly body?: string;
  /** `base64` when the body is not valid UTF-8. */ readonly bodyEncoding?: "text" | "base64";
  /** `body` is only the beginning. */ readonly truncated?: boolean;
  /** Nothing but the bytes says that the body has the last encoding. */ readonly guessed?: boolean;
  /** The attributes that an envelope holds. */ readonly attributes?: Readonly<Record<string, string>>;
  readonly key?: DecodedKey;
  /** In a whole message: the full name of the body's type in its schema. */ readonly recordType?: string;
  /** In a whole message: the registry's schema with which the body was decoded. */ readonly schema?: {
    /** Its number or GUID. */ readonly id: string;
    /** The first few versions that have it. Empty with an external registry. */ readonly versions: ReadonlyArray<{
      readonly subject: string;
      readonly version: number;
    }>;
  };
  /** In a whole message whose `body` may be encoded as another value: JSON that names the branches of unions and the types of `Any` fields. */ readonly exactBody?: string;
  /** Sentences that say what was cut, guessed or could not be decoded. */ readonly notes: ReadonlyArray<string>;
};
/** A record's key that was written with a schema. */ export type DecodedKey = {
  readonly encoding: string;
  /** Its JSON, but a string without its quotes. */ readonly text: string;
};
/** A resource's settings under its protocol's names. `GET /api/v1/resource-kinds` lists each kind's fields. */ export type Definition = Readonly<Record<string, unknown>>;
export type DeletedCaptures = {
  readonly deleted: number;
};
export type DeletedResource = {
  readonly report: ActionReport;
};
export type Destinations = {
  readonly destinations: ReadonlyArray<{
    /** A channel, or the URL of an endpoint. */ readonly target: string;
    /** The subscription or exchange. */ readonly via?: string;
    readonly delivered: boolean;
    /** Why it would not be delivered. */ readonly reason?: string;
  }>;
  readonly truncated?: boolean;
};
export type Done = {
  /** What strict mode would have refused. */ readonly warnings?: ReadonlyArray<string>;
};
export type Error = {
  /** The kind of error, such as `not-found` or `invalid-argument`. It is `http` for a malformed request. */ readonly error: string;
  /** What failed and why, for people. */ readonly message: string;
};
export type Fault = {
  readonly id: string;
  readonly channel: string;
  readonly kind: "duplicate" | "reorder" | "delay" | "error" | "lose-response" | "disconnect" | "slow" | "rebalance";
  readonly count?: number;
  readonly probability?: number;
  readonly seed?: number;
  readonly operation?: "send" | "receive" | "ack";
  readonly delayMs?: number;
  readonly error?: string;
  readonly partial?: boolean;
  /** How many times it has applied. */ readonly applied: number;
};
export type FaultList = {
  readonly faults: ReadonlyArray<Fault>;
};
/** The event that matched, with the content of its message if the trace store still has it. */ export type FoundMessage = {
  readonly event: "published" | "enqueued" | "filtered" | "dropped" | "delivered" | "acked" | "nacked" | "lease-expired" | "dead-lettered" | "expired" | "purged" | "moved" | "fault" | "refused";
  /** Unix time in milliseconds. */ readonly at: number;
  /** The channel where it happened. */ readonly resource: string;
  /** The kind of that channel. Absent: a queue, an SNS topic or an exchange. */ readonly resourceKind?: "queue" | "log" | "events" | "commands" | "queries";
  /** The id that the resource's clients see. Empty when the event is not about one message. */ readonly messageId: string;
  /** With `messageId`, if several messages were sent with that id: which of them this is, from 1. */ readonly instance?: number;
  /** The id of the message that this one is a copy of, if they differ. */ readonly parentId?: string;
  /** On a copy's first event: where it came from. */ readonly source?: string;
  /** Where a dead-lettered or moved message went, or the queue that a message did not reach. */ readonly target?: string;
  /** On a send to a name that does not exist: the nearest existing channel. */ readonly suggestion?: string;
  readonly reason?: string;
  /** If the broker discarded the message: the `reason` label of `polymq_messages_dropped_total`. */ readonly dropReason?: string;
  /** Who published, purged or moved the message. */ readonly client?: string;
  /** The consumer, or the endpoint of a push. */ readonly consumer?: string;
  readonly connection?: ConsumerConnection;
  /** The number of the delivery, from 1. */ readonly attempt?: number;
  /** The HTTP status that an endpoint answered with. */ readonly status?: number;
  readonly delayMs?: number;
  /** How long the consumer held the message. */ readonly heldMs?: number;
  /** The producer's `traceparent` or X-Ray header. */ readonly traceContext?: string;
  readonly channel: string;
  /** For an SNS notification, the message inside it. */ readonly body?: string;
  /** Only for a body that is not valid UTF-8. */ readonly bodyBase64?: string;
  /** True for a record without a value. */ readonly tombstone?: boolean;
  /** The parsed body, or else the decoded one, if it is JSON. */ readonly json?: unknown;
  readonly attributes?: Readonly<Record<string, string>>;
  /** The SNS notification that the message came in. */ readonly envelope?: Readonly<Record<string, unknown>>;
  /** The body without encodings such as gzip, Avro and protobuf. Absent if it has none. */ readonly decoded?: {
    /** From the outside in. */ readonly encodings: ReadonlyArray<string>;
    /** As UTF-8. */ readonly body: string;
    /** The parsed body, if it is JSON. */ readonly json?: unknown;
    /** What was cut or guessed. */ readonly notes: ReadonlyArray<string>;
  };
  /** A record's key that was written with a schema. */ readonly decodedKey?: {
    readonly encoding: string;
    /** Its JSON, but a string without its quotes. */ readonly text: string;
    /** The parsed key. */ readonly json: unknown;
  };
};
export type Health = {
  readonly status: "healthy";
  readonly version: string;
};
export type History = {
  readonly intervalMs: number;
  /** Oldest first. Rates are per second. */ readonly points: ReadonlyArray<{
    /** Unix time in milliseconds. */ readonly at: number;
    readonly ready: number;
    readonly delayed: number;
    readonly inFlight: number;
    readonly oldestAgeMs: number;
    readonly inRate: number;
    readonly outRate: number;
    readonly deadLetterRate: number;
    /** Records and events that logs have stored. In the sums of `GET /history`, the rates above count only queues. */ readonly logRate: number;
    /** Live events, commands and queries, and the MQTT messages that no queue gets. Only the sums of `GET /history` have them, and only for an administrator. */ readonly liveRate: number;
  }>;
};
export type IdleTimeout = {
  readonly error: "timeout";
  readonly message: string;
  readonly busy: ReadonlyArray<{
    readonly channel: string;
    readonly ready: number;
    readonly inFlight: number;
    /** For a log: the consumer group that has `ready` records left, and its partition. */ readonly lag?: string;
  }>;
};
export type LiveEvent = {
  readonly id: string;
  /** The sender. */ readonly clientId: string;
  readonly metadata: string;
  readonly tags: Readonly<Record<string, string>>;
  readonly body: string;
  /** `base64` when the body is not valid UTF-8. */ readonly bodyEncoding: "text" | "base64";
  /** The size of the whole body. */ readonly bytes: number;
  readonly decoded?: DecodedBody;
  readonly channel: string;
  /** Unix time in milliseconds. */ readonly sentAt: number;
};
export type LivePublishResult = {
  readonly subscribers: number;
};
export type LogEvent = {
  readonly id: string;
  /** The sender. */ readonly clientId: string;
  readonly metadata: string;
  readonly tags: Readonly<Record<string, string>>;
  readonly body: string;
  /** `base64` when the body is not valid UTF-8. */ readonly bodyEncoding: "text" | "base64";
  /** The size of the whole body. */ readonly bytes: number;
  readonly decoded?: DecodedBody;
  readonly sequence: number;
  /** Unix time in milliseconds. */ readonly storedAt: number;
};
export type LogEvents = {
  readonly events: ReadonlyArray<LogEvent>;
  /** The `from` of the next request. */ readonly next: number;
};
export type LogList = {
  readonly logs: ReadonlyArray<LogStats>;
  /** The list was cut. Use a longer prefix. */ readonly more: boolean;
};
export type LogStats = {
  readonly channel: string;
  /** 0 means no limit. */ readonly settings: {
    readonly retentionMs: number;
    readonly retentionCount: number;
    readonly retentionBytes: number;
    /** Of a partition: the protocol whose batches it stores. */ readonly batchFormat?: string;
    /** Of a further partition: its topic's channel. */ readonly partOf?: string;
    /** The log uses the broker's default retention. */ readonly inherited?: boolean;
  };
  readonly firstSequence: number;
  readonly lastSequence: number;
  readonly events: number;
  /** Of a partition: a counter of committed records, for rates. It starts again with each leader. */ readonly committedRecords?: number;
  readonly bytes: number;
  /** Current readers. */ readonly subscriptions: number;
};
export type Memory = {
  readonly residentBytes: number;
  readonly parts: ReadonlyArray<{
    readonly part: "stored" | "connections" | "requests";
    readonly usedBytes: number;
    readonly limitBytes?: number;
  }>;
  /** The 20 largest, in order. */ readonly holders: ReadonlyArray<{
    readonly kind: "connection" | "queue" | "resource";
    /** A connection's id, a queue's channel, or a description. */ readonly name: string;
    /** A connection's client address. */ readonly peer?: string;
    /** A body that several holders share counts for each. */ readonly bytes: number;
  }>;
  /** The last 50, newest first. */ readonly actions: ReadonlyArray<{
    readonly kind: "connection" | "queue" | "resource";
    /** A connection's id, a queue's channel, or a description. */ readonly name: string;
    /** A connection's client address. */ readonly peer?: string;
    /** A body that several holders share counts for each. */ readonly bytes: number;
    readonly action: "paused" | "closed" | "refused";
    /** Unix time in milliseconds. */ readonly at: number;
  }>;
};
export type Message = {
  /** Identifies the message while it stays in its place. */ readonly ref: string;
  /** The id that the protocol's clients see. */ readonly messageId: string;
  readonly state: "ready" | "delayed" | "in-flight";
  readonly blocked?: WaitReason;
  readonly body: string;
  /** `base64` when the body is not valid UTF-8. */ readonly bodyEncoding: "text" | "base64";
  /** The size of the whole body. */ readonly bytes: number;
  /** `body` is only the beginning. */ readonly truncated?: boolean;
  readonly decoded?: DecodedBody;
  /** Attributes, headers or tags. */ readonly attributes: Readonly<Record<string, string>>;
  /** Other fields, under the protocol's names. */ readonly properties: Readonly<Record<string, string>>;
  /** In a whole message: the format of the queue, which is the name of its connector. */ readonly protocol?: string;
  /** In a whole SQS or AMQP message: the type of each attribute. */ readonly attributeTypes?: Readonly<Record<string, string>>;
  /** In a whole AMQP message: its property list as on the wire, in base64. */ readonly encodedProperties?: string;
  /** The message group or ordering key. */ readonly groupId?: string;
  readonly routingKey?: string;
  readonly priority?: number;
  /** Deliveries from this queue. */ readonly deliveryCount: number;
  /** Unix time in milliseconds. */ readonly enqueuedAt: number;
  /** Unix time in milliseconds. */ readonly delayedUntil?: number;
  /** It is delayed until a receiver asks for it by its sequence number. */ readonly parked?: boolean;
  /** Unix time in milliseconds. */ readonly expiresAt?: number;
  readonly deadLetter?: {
    /** The channel that it came from. */ readonly source?: string;
    /** The same in the protocol's words. */ readonly sourceName?: string;
    readonly reason: string;
    /** Deliveries from the source. */ readonly deliveryCount?: number;
  };
};
export type MessageEvent = {
  readonly event: "published" | "enqueued" | "filtered" | "dropped" | "delivered" | "acked" | "nacked" | "lease-expired" | "dead-lettered" | "expired" | "purged" | "moved" | "fault" | "refused";
  /** Unix time in milliseconds. */ readonly at: number;
  /** The channel where it happened. */ readonly resource: string;
  /** The kind of that channel. Absent: a queue, an SNS topic or an exchange. */ readonly resourceKind?: "queue" | "log" | "events" | "commands" | "queries";
  /** The id that the resource's clients see. Empty when the event is not about one message. */ readonly messageId: string;
  /** With `messageId`, if several messages were sent with that id: which of them this is, from 1. */ readonly instance?: number;
  /** The id of the message that this one is a copy of, if they differ. */ readonly parentId?: string;
  /** On a copy's first event: where it came from. */ readonly source?: string;
  /** Where a dead-lettered or moved message went, or the queue that a message did not reach. */ readonly target?: string;
  /** On a send to a name that does not exist: the nearest existing channel. */ readonly suggestion?: string;
  readonly reason?: string;
  /** If the broker discarded the message: the `reason` label of `polymq_messages_dropped_total`. */ readonly dropReason?: string;
  /** Who published, purged or moved the message. */ readonly client?: string;
  /** The consumer, or the endpoint of a push. */ readonly consumer?: string;
  readonly connection?: ConsumerConnection;
  /** The number of the delivery, from 1. */ readonly attempt?: number;
  /** The HTTP status that an endpoint answered with. */ readonly status?: number;
  readonly delayMs?: number;
  /** How long the consumer held the message. */ readonly heldMs?: number;
  /** The producer's `traceparent` or X-Ray header. */ readonly traceContext?: string;
};
export type MessageGroup = {
  /** The group id, session id, ordering key or header value. */ readonly id: string;
  readonly ready: number;
  readonly delayed: number;
  readonly inFlight: number;
  /** How many of `ready` wait behind `held`, or for the holder of `lock`. */ readonly blocked: number;
  /** The age of its oldest ready or held message; 0 if there is none. */ readonly oldestAgeMs: number;
  /** The group's first message that is in flight, or waits for its redelivery. */ readonly held?: {
    readonly state: "in-flight" | "delayed";
    /** Absent for a large message that is only on disk. */ readonly messageId?: string;
    readonly deliveries: number;
    /** When this delivery began. Without tracing, it is known only for the first. Unix time in milliseconds. */ readonly since?: number;
    /** When its lease or its delay ends. Absent if it has no deadline. Unix time in milliseconds. */ readonly until?: number;
    /** As in traces. Absent if the queue does not know it. */ readonly consumer?: string;
    readonly connection?: ConsumerConnection;
  };
  /** Present while a receiver holds the session. */ readonly lock?: {
    /** As in traces. Absent if the queue does not know it. */ readonly consumer?: string;
    readonly connection?: ConsumerConnection;
    /** Unix time in milliseconds. */ readonly until: number;
  };
};
export type MessageGroupList = {
  /** The protocol's word for a group, such as `session`. */ readonly term: string;
  /** Those with the most blocked messages first, then those with the most ready ones. */ readonly groups: ReadonlyArray<MessageGroup>;
  /** The number of matching groups before the list was cut. */ readonly total: number;
  /** The ready messages that belong to no group. */ readonly ungrouped: number;
  /** In an AMQP queue: the ready messages whose group the broker has not read yet. */ readonly unsorted: number;
};
export type MigrationAnswer = Readonly<Record<string, unknown>>;
export type MoveResult = {
  readonly moved: number;
  readonly report?: ActionStatement;
  /** Hints for people. */ readonly warnings?: ReadonlyArray<string>;
};
export type OffsetReset = {
  /** Nothing was changed. */ readonly dryRun: boolean;
  readonly offsets: ReadonlyArray<{
    readonly topic: string;
    readonly partition: number;
    /** Absent if the reader had no offset there. */ readonly before?: number;
    readonly after: number;
    /** After the reset. */ readonly lag: number;
  }>;
};
export type Overview = {
  readonly version: string;
  readonly uptimeSeconds: number;
  readonly queues: number;
  readonly messages: {
    readonly ready: number;
    readonly delayed: number;
    readonly inFlight: number;
    /** How many of `ready` wait behind a held message of their group, or for their session's receiver. */ readonly blocked?: number;
    readonly bytes: number;
  };
  readonly sinceStart: {
    readonly sent: number;
    readonly delivered: number;
    readonly acknowledged: number;
    readonly expired: number;
    readonly deadLettered: number;
  };
  readonly logs: number;
  /** Open connections of this node, by connector. */ readonly connections: Readonly<Record<string, number>>;
  /** This node's resident memory. */ readonly memoryBytes: number;
  /** In a cluster with several partitions: the open connections and the resident memory of all nodes that have answered, and their number. */ readonly cluster?: {
    readonly nodes: number;
    readonly connections: number;
    readonly memoryBytes: number;
  };
  readonly store: {
    readonly usedBytes: number;
    readonly freeBytes: number;
  };
  /** During a resource alarm: why sends are rejected. */ readonly refuses?: string;
  /** The changed settings of this node that take effect only after a restart. Absent if there are none. */ readonly restartNeeded?: ReadonlyArray<string>;
  /** With the test API: how many rules of strict mode clients have broken. */ readonly strictPoints?: number;
};
/** What a pause or a resumption would do, or has done. */ export type PauseReport = {
  /** Nothing was changed. The sentences say what the action would do now. */ readonly dryRun: boolean;
  /** One sentence that names the action and its resource. */ readonly summary: string;
  /** A sentence for each consequence, the gravest first. */ readonly details: ReadonlyArray<string>;
  /** False if the resource was paused already, or was not paused. */ readonly isChange: boolean;
  /** When the pause began. Absent after `resume`. Unix time in milliseconds. */ readonly pausedAt?: number;
};
export type Problem = {
  /** Such as `missing-target`, `no-consumer` or `dead-letters-growing`. */ readonly code: string;
  readonly message: string;
  /** What to do. */ readonly advice?: string;
  /** The action of this API that the advice refers to. */ readonly action?: "close-connection" | "move-message" | "reset-offsets";
  /** When the broker first saw the lack of progress. Unix time in milliseconds. */ readonly since?: number;
  /** The messages that wait. */ readonly waiting?: number;
  /** The consumer that the message names, or a member's client id. */ readonly consumer?: string;
  readonly connection?: ConsumerConnection;
  /** The IP address of a client that keeps reconnecting, or of a member of a group. */ readonly address?: string;
  /** The message that blocks its group, or keeps coming back. Absent if it is only on disk. */ readonly messageId?: string;
  /** That message's group, ordering key or session. */ readonly groupId?: string;
  /** The subscription that has the problem, where it is shown for its topic. */ readonly related?: {
    readonly kind: string;
    readonly id: string;
  };
};
export type ProblemList = {
  /** Those about progress come first. */ readonly problems: ReadonlyArray<{
    readonly resource: {
      /** A resource kind, or `broker`. */ readonly kind: string;
      /** Absent if it does not exist. */ readonly id?: string;
      /** The protocol's term, such as `SQS queue`. */ readonly type: string;
      readonly name: string;
      /** Its name in the queue, log and trace routes. A route or a reader has none. */ readonly channel?: string;
    };
    /** Such as `missing-target`, `no-consumer` or `dead-letters-growing`. */ readonly code: string;
    readonly message: string;
    /** What to do. */ readonly advice?: string;
    /** The action of this API that the advice refers to. */ readonly action?: "close-connection" | "move-message" | "reset-offsets";
    /** When the broker first saw the lack of progress. Unix time in milliseconds. */ readonly since?: number;
    /** The messages that wait. */ readonly waiting?: number;
    /** The consumer that the message names, or a member's client id. */ readonly consumer?: string;
    readonly connection?: ConsumerConnection;
    /** The IP address of a client that keeps reconnecting, or of a member of a group. */ readonly address?: string;
    /** The message that blocks its group, or keeps coming back. Absent if it is only on disk. */ readonly messageId?: string;
    /** That message's group, ordering key or session. */ readonly groupId?: string;
    /** The subscription that has the problem, where it is shown for its topic. */ readonly related?: {
      readonly kind: string;
      readonly id: string;
    };
  }>;
  /** More resources have problems. */ readonly truncated: boolean;
  /** False if a node of the cluster has not answered. */ readonly isComplete: boolean;
};
export type Protocols = {
  /** All protocols, enabled or not. */ readonly protocols: ReadonlyArray<{
    /** The word for the `protocol` parameters. */ readonly name: string;
    readonly title: string;
    readonly connector: string;
    /** A CSS colour. */ readonly color: string;
    /** What the channel names of its resources start with. */ readonly channelPrefixes: ReadonlyArray<string>;
    /** The setting that gives a queue a dead-letter queue. */ readonly deadLetterSetting?: string;
    /** Its kinds of resources. */ readonly kinds: ReadonlyArray<{
      readonly kind: string;
      readonly list: "queues" | "topics" | "routing" | "groups";
      /** The title of its tab in that list. */ readonly tab: string;
      /** Shown in place of its resources' type. */ readonly title?: string;
      /** Shown on the topology map. */ readonly shortTitle?: string;
      /** A regular expression for a part of the names that is not shown. */ readonly hiddenInNames?: string;
      /** Likewise for the parts that only the topology map leaves out. */ readonly hiddenOnMap?: string;
      readonly form?: {
        /** The values in this structure are sent as text. */ readonly textStructure?: string;
        readonly shorthand?: {
          readonly structure: string;
          /** The field that the structure sets. */ readonly sets: string;
        };
      };
      /** The optional fields of a publish request that it takes. */ readonly sendOptions?: ReadonlyArray<{
        readonly field: "groupId" | "deduplicationId" | "routingKey" | "delayMs";
        readonly label: string;
        /** Only resources whose names end so take it. */ readonly withSuffix?: string;
        /** Resources whose names end so do not take it. */ readonly withoutSuffix?: string;
      }>;
      /** What the `properties` of a publish request may have. */ readonly sendProperties?: ReadonlyArray<{
        readonly name: string;
        readonly label: string;
        readonly help?: string;
        /** Few users need it. */ readonly advanced?: boolean;
        /** Its value is the name of a resource of this kind. */ readonly references?: string;
      }>;
      readonly attributeTypes?: {
        /** The default comes first. */ readonly names: ReadonlyArray<string>;
        /** How values are written. */ readonly help: string;
      };
      /** The protocol's term for attributes. */ readonly attributesLabel?: string;
      /** The protocol's words for the states of a message and for its group. */ readonly messageTerms?: {
        readonly ready: string;
        readonly delayed: string;
        readonly inFlight: string;
        readonly parked: string;
        readonly group: string;
      };
      /** Of a topic that holds delayed messages itself: the title of their tab. */ readonly delayedTab?: string;
      /** Of topics that need no creating: the send form's field for the name. */ readonly nameField?: {
        readonly label: string;
        readonly help: string;
      };
      /** Of topics that are listed as a tree. */ readonly tree?: {
        /** Divides the names into levels. */ readonly separator: string;
        /** The definition's field that is shown beside a name. */ readonly valueField?: string;
      };
      readonly subscribe?: {
        /** The kind of resource that receives the messages of a topic. */ readonly kind: string;
        readonly button: string;
        readonly countLabel: string;
        readonly fields: Readonly<Record<string, string>>;
      } | null;
      /** Of a route: the definition's paths that can name its source. */ readonly from?: ReadonlyArray<string>;
      /** Likewise for its target. */ readonly to?: ReadonlyArray<string>;
      /** Likewise for its filter. */ readonly filter?: ReadonlyArray<string>;
    }>;
  }>;
  /** All client listeners, open or not. */ readonly listeners: ReadonlyArray<{
    /** Its name in `/ready` and in a connection's `protocol`. */ readonly name: string;
    readonly title: string;
    /** The first protocol that it serves. */ readonly protocol: string;
    /** The scheme of its URL. It is empty if clients take only a host and a port. */ readonly scheme: string;
    readonly example?: {
      readonly tool: string;
      /** Shell commands, with `{url}`, `{host}` and `{port}` to be replaced. */ readonly commands: ReadonlyArray<string>;
    };
  }>;
};
export type PublishResult = {
  readonly messageId: string;
  readonly warnings?: ReadonlyArray<string>;
};
export type PurgeResult = {
  readonly purged: RemovedMessages;
};
/** It has `report` if that was asked for. */ export type PurgedResource = {
  readonly purged: RemovedMessages;
  readonly report?: ActionReport;
};
export type QueueList = {
  readonly queues: ReadonlyArray<QueueStats>;
  /** The list was cut. Use a longer prefix. */ readonly more: boolean;
};
/** The messages that were deleted. It has `report` if that was asked for. */ export type QueueRemoval = {
  readonly ready: number;
  readonly delayed: number;
  readonly inFlight: number;
  readonly report?: ActionReport;
};
/** Events are counted since the broker started. */ export type QueueStats = {
  readonly channel: string;
  /** The core's settings. The resource routes give them under the protocol's names. */ readonly settings: Readonly<Record<string, unknown>>;
  readonly ready: number;
  readonly delayed: number;
  readonly inFlight: number;
  readonly bytes: number;
  /** Of the bodies alone. */ readonly bodyBytes?: number;
  /** Of the bodies of the ready messages. Absent for a queue with message groups. */ readonly readyBodyBytes?: number;
  /** The number of message groups. */ readonly subChannels: number;
  readonly consumers: number;
  /** Receives that wait for a message. */ readonly waiters: number;
  /** Of the first ready message; 0 if there is none. */ readonly firstSequence: number;
  readonly lastSequence: number;
  readonly sent: number;
  readonly delivered: number;
  readonly acknowledged: number;
  readonly expired: number;
  readonly deadLettered: number;
  /** Deliveries that came back. Absent if its leader cannot say. */ readonly returned?: number;
  /** How many of `delayed` are dead letters that wait for their target. */ readonly heldDeadLetters?: number;
};
export type QueuedMessages = {
  readonly messages: ReadonlyArray<{
    readonly id: string;
    /** The sender. */ readonly clientId: string;
    readonly metadata: string;
    readonly tags: Readonly<Record<string, string>>;
    readonly body: string;
    /** `base64` when the body is not valid UTF-8. */ readonly bodyEncoding: "text" | "base64";
    /** The size of the whole body. */ readonly bytes: number;
    readonly decoded?: DecodedBody;
    readonly sequence: number;
    /** Unix time in milliseconds. */ readonly enqueuedAt: number;
    readonly receiveCount: number;
    readonly blocked?: WaitReason;
    /** Settles a leased message. */ readonly receipt?: string;
  }>;
};
export type Readiness = {
  readonly ready: boolean;
  /** `starting`, `serving`, `draining` or `stopped`. */ readonly phase: string;
  /** Why the node is not ready. */ readonly reasons: ReadonlyArray<string>;
  /** The bound listeners. */ readonly addresses?: ReadonlyArray<{
    readonly name: string;
    readonly host: string;
    readonly port: number;
  }>;
};
export type Receiver = {
  /** A poller is a client that has polled in the last 30 seconds or holds messages. */ readonly kind: "consumer" | "poller";
  readonly channel: string;
  /** As in traces. Empty if it is not known. */ readonly name: string;
  readonly connection?: ConsumerConnection;
  /** The most unacknowledged messages that a consumer accepts. 0 means no limit. */ readonly prefetch?: number;
  readonly unacknowledged: number;
  /** Unix time in milliseconds. */ readonly lastPollAt?: number;
  /** Why it takes no messages at the moment. */ readonly paused?: string;
};
export type RecordPage = {
  readonly records: ReadonlyArray<TopicRecord>;
  /** The number of records that this step looked at. */ readonly examined: number;
  /** The examined records that did not match, but could be decoded only in part or not at all. */ readonly partlyDecoded?: number;
  /** Why the first such record could not be decoded. */ readonly partlyDecodedReason?: string;
  /** Further records may follow now. A step can end before it has found `max` records. */ readonly more: boolean;
  /** Pass it with the same `order` to continue. */ readonly cursor: string;
  /** Pass it with the order `oldest` to get the records that arrive after this request began. */ readonly endCursor: string;
};
/** The numbers of messages that were removed. */ export type RemovedMessages = {
  readonly ready: number;
  readonly delayed: number;
  readonly inFlight: number;
};
export type ResourceCursorPage = {
  readonly resources: ReadonlyArray<{
    readonly kind: string;
    readonly id: string;
    /** The protocol's term, such as `SQS queue`. */ readonly type: string;
    readonly name: string;
    /** Its name in the queue, log and trace routes. A route or a reader has none. */ readonly channel?: string;
    readonly definition: Definition;
    readonly addresses?: {
      readonly url?: string;
      readonly arn?: string;
      /** The full Pub/Sub name. */ readonly name?: string;
    };
    /** The resources that it refers to. They need not exist. */ readonly links: ReadonlyArray<{
      readonly relation: "source" | "target" | "dead-letter" | "alternate";
      readonly kind: string;
      readonly id: string;
    }>;
  }>;
  /** The `after` of the next page. Absent at the end. */ readonly next?: string;
};
export type ResourceDetail = {
  readonly kind: string;
  readonly id: string;
  /** The protocol's term, such as `SQS queue`. */ readonly type: string;
  readonly name: string;
  /** Its name in the queue, log and trace routes. A route or a reader has none. */ readonly channel?: string;
  readonly definition: Definition;
  readonly addresses?: {
    readonly url?: string;
    readonly arn?: string;
    /** The full Pub/Sub name. */ readonly name?: string;
  };
  /** The resources that it refers to. They need not exist. */ readonly links: ReadonlyArray<{
    readonly relation: "source" | "target" | "dead-letter" | "alternate";
    readonly kind: string;
    readonly id: string;
  }>;
  readonly protocol: string;
  /** The role `route` is that of a route, an exchange, a binding, an SNS subscription or an alias. A reader is a consumer group. */ readonly role: "queue" | "topic" | "route" | "reader";
  readonly stats: ResourceStats;
  /** Why a route that is not paused cannot go on, or why a subscription, rule or schedule may not deliver. */ readonly waiting?: string;
  /** Of a schedule: the next five times at which it fires, in Unix ms. */ readonly nextTimes?: ReadonlyArray<number>;
  /** Of a topic or exchange: the number of its subscriptions or bindings. */ readonly subscriptions?: number;
  readonly actions: ReadonlyArray<"create" | "update" | "delete" | "purge" | "publish" | "reset-offsets" | "pause" | "resume">;
  readonly related: ReadonlyArray<{
    readonly relation: "source" | "target" | "dead-letter" | "alternate" | "alias";
    /** `in` when the other resource links to this one. */ readonly direction: "out" | "in";
    readonly kind: string;
    readonly id: string;
    /** The protocol's term, such as `SQS queue`. */ readonly type: string;
    readonly name: string;
    /** Something links to it, but it does not exist. */ readonly missing?: boolean;
    /** The filter or binding key. */ readonly label?: string;
  }>;
  /** The number of related resources before the list was cut. */ readonly relatedTotal: number;
  readonly aliases: ReadonlyArray<string>;
  /** Of a queue: `GET /queues/{channel}/groups` lists groups that keep their order. */ readonly hasOrderedGroups?: boolean;
  /** The `channel` with which its messages can be watched. */ readonly watchChannel?: string;
  readonly consumers: ReadonlyArray<{
    /** Empty if unknown. */ readonly name: string;
    readonly kind: "consumer" | "receive";
  }>;
  /** A queue's consumers and pollers. Absent if its node cannot say. */ readonly receivers?: ReadonlyArray<Receiver>;
  /** What is probably wrong. */ readonly problems: ReadonlyArray<Problem>;
  /** Of a topic that has partitions. */ readonly partitions?: ReadonlyArray<{
    readonly partition: number;
    /** Its name in the log routes. */ readonly channel: string;
    /** The offset of its first record. */ readonly start: number;
    /** The offset that its next record gets. */ readonly end: number;
    readonly bytes: number;
    /** The first offset of its oldest open transaction. */ readonly openTransactionAt?: number;
  }>;
  /** Of such a topic: the readers that have offsets or assignments in it. */ readonly readers?: ReadonlyArray<{
    readonly kind: string;
    readonly id: string;
    /** The protocol's term, such as `SQS queue`. */ readonly type: string;
    readonly name: string;
    /** In this topic. Absent if it is unknown. */ readonly lag?: number;
    /** The partitions that have records and no commit. `lag` leaves them out. Absent: none. */ readonly partitionsWithUnknownLag?: number;
    /** Its members. */ readonly consumers: number;
  }>;
  /** Of a reader whose connector runs: its state, in the protocol's words. */ readonly state?: string;
  /** Of such a reader. */ readonly members?: ReadonlyArray<{
    readonly id: string;
    readonly clientId: string;
    readonly host: string;
    /** The name that it keeps across restarts. */ readonly instanceId?: string;
    readonly assignment: ReadonlyArray<{
      readonly topic: string;
      readonly partitions: ReadonlyArray<number>;
    }>;
  }>;
  /** Of a reader: the partitions that it has committed or is assigned. */ readonly offsets?: ReadonlyArray<{
    /** The topic's kind. */ readonly kind: string;
    /** The topic's id. */ readonly topic: string;
    readonly partition: number;
    /** The next offset to read. Absent before the first commit. */ readonly committed?: number;
    /** Unix time in milliseconds. */ readonly committedAt?: number;
    /** The end of the committed records. */ readonly end: number;
    readonly lag?: number;
    /** The id of the member that reads it. */ readonly member?: string;
  }>;
  /** Of a share group: the first 1,000 ranges of acquired records. */ readonly locks?: ReadonlyArray<{
    /** The id of the member that holds the records. It may have left the group. */ readonly member: string;
    readonly kind: string;
    readonly topic: string;
    readonly partition: number;
    /** The first offset. */ readonly first: number;
    /** The last offset. */ readonly last: number;
    /** With this one. */ readonly deliveries: number;
    /** When the lock expires. Unix time in milliseconds. */ readonly lockedUntil: number;
  }>;
  /** Their number before the list was cut. */ readonly offsetsTotal?: number;
  /** Of a queue with sessions that the caller may read: first the held ones, then the longest. */ readonly sessions?: ReadonlyArray<{
    readonly id: string;
    readonly ready: number;
    readonly delayed: number;
    readonly inFlight: number;
    /** Present while a receiver holds it. Unix time in milliseconds. */ readonly lockedUntil?: number;
    /** That receiver. */ readonly consumer?: string;
    readonly connection?: ConsumerConnection;
    /** Present if it has a state. Unix time in milliseconds. */ readonly stateSetAt?: number;
    /** A state of up to about 4 KiB. */ readonly state?: {
      readonly body: string;
      /** `base64` when the body is not valid UTF-8. */ readonly bodyEncoding: "text" | "base64";
      /** The size of the whole body. */ readonly bytes: number;
    };
  }>;
  /** Their number before the list was cut. */ readonly sessionsTotal?: number;
};
export type ResourceKind = {
  readonly kind: string;
  readonly protocol: string;
  readonly protocolName: string;
  /** The protocol's term, such as `SQS queue`. */ readonly type: string;
  /** The role `route` is that of a route, an exchange, a binding, an SNS subscription or an alias. A reader is a consumer group. */ readonly role: "queue" | "topic" | "route" | "reader";
  /** Its connector is on. */ readonly enabled: boolean;
  readonly actions: ReadonlyArray<"create" | "update" | "delete" | "purge" | "publish" | "reset-offsets" | "pause" | "resume">;
  readonly fields: ReadonlyArray<{
    /** Where it is in the definition. */ readonly path: ReadonlyArray<string>;
    readonly type: "text" | "number" | "boolean" | "choice" | "json" | "map";
    readonly help: string;
    readonly required?: boolean;
    readonly default?: string | number | boolean;
    readonly min?: number;
    readonly max?: number;
    readonly unit?: string;
    readonly choices?: ReadonlyArray<string>;
    /** It cannot be updated. */ readonly fixed?: boolean;
    /** Few users need it. */ readonly advanced?: boolean;
    /** Its value is the name of a resource of this kind. */ readonly references?: string;
    /** Its value is not the name, but what that resource's JSON has at this path. */ readonly referencesBy?: string;
    /** Replaces the path in a form. */ readonly label?: string;
    /** Of a JSON object: its members. Emptying the first removes the object. */ readonly parts?: ReadonlyArray<{
      /** Where it is in the definition. */ readonly path: ReadonlyArray<string>;
      readonly type: "text" | "number" | "boolean" | "choice" | "json" | "map";
      readonly help: string;
      readonly required?: boolean;
      readonly default?: string | number | boolean;
      readonly min?: number;
      readonly max?: number;
      readonly unit?: string;
      readonly choices?: ReadonlyArray<string>;
      /** It cannot be updated. */ readonly fixed?: boolean;
      /** Few users need it. */ readonly advanced?: boolean;
      /** Its value is the name of a resource of this kind. */ readonly references?: string;
      /** Its value is not the name, but what that resource's JSON has at this path. */ readonly referencesBy?: string;
      /** Replaces the path in a form. */ readonly label?: string;
    }>;
  }>;
};
export type ResourceKindList = {
  readonly kinds: ReadonlyArray<ResourceKind>;
};
export type ResourcePage = ResourceSearchPage | ResourceCursorPage;
export type ResourceSearchPage = {
  readonly resources: ReadonlyArray<ResourceSummary>;
  /** All matches. */ readonly total: number;
  /** The matches of `search` alone, by kind. */ readonly counts: Readonly<Record<string, number>>;
  /** Of all matches. Present when sorted by a figure. */ readonly totals?: {
    readonly ready: number;
    readonly delayed: number;
    readonly inFlight: number;
  };
};
/** Only the figures that apply to the kind are present. Rates are per second. */ export type ResourceStats = {
  readonly ready?: number;
  /** Of a queue with ordered groups: how many of `ready` wait behind a held message of their group, or for their session's receiver. Absent if the queue's node cannot say. */ readonly blocked?: number;
  readonly delayed?: number;
  readonly inFlight?: number;
  /** Of a queue: the messages that arrived, with dead letters and moved messages. This count and the next three start again when its node restarts or hands it over. */ readonly sent?: number;
  /** Every delivery, also a repeated one. */ readonly delivered?: number;
  readonly acknowledged?: number;
  /** Deliveries that came back by a nack, the end of a lease or a closed connection. Absent if the queue's node cannot say. */ readonly returned?: number;
  /** Of a queue with built-in dead-letter queues: the messages in them. */ readonly deadLetters?: number;
  /** The events that a log keeps. For a topic with partitions it counts offsets, so also transaction markers and aborted or compacted records. */ readonly events?: number;
  readonly bytes?: number;
  /** Of a topic that has partitions. Its other figures are sums over them. */ readonly partitions?: number;
  /** Of a reader: the offsets that it is behind, over the partitions where it has committed. Absent if it is unknown. */ readonly lag?: number;
  /** The partitions that have records and no commit. `lag` leaves them out. Absent: none. */ readonly partitionsWithUnknownLag?: number;
  /** Of a route: the messages that it has yet to take to its target. */ readonly backlog?: number;
  /** When an operator paused its deliveries. Absent unless it is paused. Unix time in milliseconds. */ readonly pausedAt?: number;
  /** Consumers and waiting receives, or the members of a reader. */ readonly consumers?: number;
  /** The age of the oldest ready or in-flight message; 0 if there is none. */ readonly oldestAgeMs?: number;
  /** The time since the last receive or commit. Absent if there was none since the start. */ readonly idleMs?: number;
  /** Messages that arrived. Those of a queue include dead letters and moved messages. */ readonly inRate?: number;
  /** Acknowledged messages. */ readonly outRate?: number;
  /** Messages that left the queue as dead letters. */ readonly deadLetterRate?: number;
};
export type ResourceSummary = {
  readonly kind: string;
  readonly id: string;
  /** The protocol's term, such as `SQS queue`. */ readonly type: string;
  readonly name: string;
  /** Its name in the queue, log and trace routes. A route or a reader has none. */ readonly channel?: string;
  readonly definition: Definition;
  readonly addresses?: {
    readonly url?: string;
    readonly arn?: string;
    /** The full Pub/Sub name. */ readonly name?: string;
  };
  /** The resources that it refers to. They need not exist. */ readonly links: ReadonlyArray<{
    readonly relation: "source" | "target" | "dead-letter" | "alternate";
    readonly kind: string;
    readonly id: string;
  }>;
  readonly protocol: string;
  /** The role `route` is that of a route, an exchange, a binding, an SNS subscription or an alias. A reader is a consumer group. */ readonly role: "queue" | "topic" | "route" | "reader";
  readonly stats: ResourceStats;
  /** Why a route that is not paused cannot go on, or why a subscription, rule or schedule may not deliver. */ readonly waiting?: string;
  /** Of a schedule: the next five times at which it fires, in Unix ms. */ readonly nextTimes?: ReadonlyArray<number>;
  /** Of a topic or exchange: the number of its subscriptions or bindings. */ readonly subscriptions?: number;
};
export type SearchStep = {
  readonly messages: ReadonlyArray<Message>;
  /** The number of messages that this step looked at. */ readonly examined: number;
  /** The number of messages in that state. */ readonly total: number;
  /** The messages that did not match, but of which only the beginning could be decoded. */ readonly partlyDecoded?: number;
  /** Pass it to the next request. Absent at the end. */ readonly cursor?: string;
};
export type SecurityStatus = {
  /** The caller's name. */ readonly user: string;
  /** Whether the caller has every right. */ readonly isAdministrator: boolean;
  /** Whether users are declared, so that more can be added. */ readonly hasUsers: boolean;
  /** The ports that ask for no login although other ports do. */ readonly openPorts: ReadonlyArray<{
    readonly listener: string;
    readonly port: number;
  }>;
};
export type SelectionResults = {
  /** The number of messages that were redriven or deleted, or would be. */ readonly done: number;
  readonly results: ReadonlyArray<{
    readonly ref: string;
    readonly messageId?: string;
    /** After `in-flight` and `failed`, the message is still in the queue. */ readonly status: "redriven" | "deleted" | "gone" | "in-flight" | "failed";
    readonly to?: string;
    /** Present if the id changed. */ readonly newMessageId?: string;
    readonly error?: string;
  }>;
  readonly report?: ActionStatement;
  /** The number of messages that this step looked at. */ readonly examined?: number;
  /** The number of messages in that state. */ readonly total?: number;
  /** The messages that did not match, but of which only the beginning could be decoded. */ readonly partlyDecoded?: number;
  /** Pass it to the next request. Absent at the end. */ readonly cursor?: string;
};
export type SendResults = {
  /** One for each message, in order. */ readonly results: ReadonlyArray<{
    readonly id: string;
    /** 0 for a topic. */ readonly sequence: number;
  } | {
    readonly error: string;
  }>;
  /** The topic that the messages were published to. */ readonly topic?: {
    readonly type: string;
    readonly name: string;
  };
  /** Hints for people. */ readonly warnings?: ReadonlyArray<string>;
};
export type SettleResult = {
  readonly refused: ReadonlyArray<string>;
};
export type SignInMethods = {
  /** Whether a request on this connection needs a token. */ readonly isRequired: boolean;
  readonly password: boolean;
  readonly singleSignOn: boolean;
};
export type SignInStart = {
  /** The provider's page. */ readonly url: string;
  /** The provider must return this value. */ readonly state: string;
  /** For the request that finishes the sign-in. */ readonly verifier: string;
};
export type SignInToken = {
  readonly token: string;
};
export type StrictReport = {
  /** Whether strict mode is on. An enforced point has no hits. */ readonly enabled: boolean;
  /** What strict mode would have refused since this node started. */ readonly hits: ReadonlyArray<{
    /** The name of a row on strict mode's page of the manual. */ readonly point: string;
    /** What strict mode requires, as Markdown. */ readonly rule: string;
    /** After 100 resources of one point, the others are counted together. */ readonly resource: string;
    /** That of the first time. */ readonly problem: string;
    readonly count: number;
  }>;
};
/** A subject with its latest version. Of an external registry, the list has no `type`, `version` and `id`. */ export type Subject = {
  readonly name: string;
  /** The topic that the subject is named after, if it exists. */ readonly channel?: string;
  /** Which part of that topic's records it describes. */ readonly part?: "key" | "value";
  /** `AVRO`, `PROTOBUF` or `JSON`. */ readonly type?: string;
  readonly version?: number;
  /** The id by which records name the schema. */ readonly id?: number;
};
export type SubjectPage = {
  /** Sorted by name. */ readonly subjects: ReadonlyArray<Subject>;
  /** The number of subjects that match. */ readonly total: number;
  /** The address of the registry, unless it is the built-in one. */ readonly externalUrl?: string;
};
export type SubjectVersion = {
  readonly name: string;
  /** The topic that the subject is named after, if it exists. */ readonly channel?: string;
  /** Which part of that topic's records it describes. */ readonly part?: "key" | "value";
  /** `AVRO`, `PROTOBUF` or `JSON`. */ readonly type: string;
  readonly version: number;
  /** The id by which records name the schema. */ readonly id: number;
  /** All versions of the subject, in rising order. */ readonly versions: ReadonlyArray<number>;
  /** JSON, or the text of a `.proto` file. */ readonly schema: string;
  readonly references: ReadonlyArray<{
    readonly name: string;
    readonly subject: string;
    readonly version: number;
  }>;
};
export type TestReport = {
  /** For people to read. Its layout may change. */ readonly text: string;
};
export type TestTrace = {
  /** Oldest first. A search has them only if it found exactly one message. */ readonly events: ReadonlyArray<MessageEvent>;
  /** How a message's journey ends: its copies that are still in a queue, and why. Absent if there are none. */ readonly waiting?: ReadonlyArray<Waiting>;
  /** The results of a search, newest first. */ readonly messages?: ReadonlyArray<TracedMessage>;
  /** Why events or messages may be missing. */ readonly warnings?: ReadonlyArray<string>;
};
export type TopicRecord = {
  /** Its id in traces. */ readonly messageId: string;
  readonly partition: number;
  readonly offset: number;
  /** The record's own timestamp. Unix time in milliseconds. */ readonly timestamp: number;
  /** Absent for a null key. */ readonly key?: string;
  /** `base64` when the bytes are not valid UTF-8. */ readonly keyEncoding?: "text" | "base64";
  /** Its value is null, and `body` is empty. */ readonly tombstone?: boolean;
  readonly body: string;
  /** `base64` when the body is not valid UTF-8. */ readonly bodyEncoding: "text" | "base64";
  /** The size of the whole body. */ readonly bytes: number;
  /** `body` is only the beginning. */ readonly truncated?: boolean;
  readonly decoded?: DecodedBody;
  /** In order. Names may repeat. */ readonly headers: ReadonlyArray<{
    readonly name: string;
    /** Absent for null. */ readonly value?: string;
    /** `base64` when the bytes are not valid UTF-8. */ readonly encoding?: "text" | "base64";
  }>;
  /** The name of its connector. */ readonly protocol: string;
  /** Its headers as a publish takes them. */ readonly attributes: Readonly<Record<string, string>>;
  /** The properties with which a publish sends a copy. */ readonly properties: Readonly<Record<string, string>>;
};
export type Topology = {
  readonly nodes: ReadonlyArray<{
    readonly id: string;
    /** A resource kind, `endpoint` or `function`. */ readonly kind: string;
    /** Its id in the resource routes. */ readonly resourceId?: string;
    /** The protocol's term, such as `SQS queue`. */ readonly type: string;
    readonly name: string;
    readonly protocol: string;
    readonly role: "queue" | "topic" | "route" | "reader" | "endpoint";
    /** Its name in the queue, log and trace routes. A route or a reader has none. */ readonly channel?: string;
    /** Something links to it, but it does not exist. */ readonly missing?: boolean;
    /** Its virtual host, unless that is the default one. */ readonly scope?: string;
    /** Present for a dead-letter queue. It has no sources if it only holds dead letters from earlier. */ readonly deadLetterSources?: {
      /** The first few nodes whose dead letters can reach it. */ readonly ids: ReadonlyArray<string>;
      readonly total: number;
    };
    readonly stats: ResourceStats;
    /** What is probably wrong. */ readonly problems: ReadonlyArray<Problem>;
  }>;
  readonly edges: ReadonlyArray<{
    readonly id: string;
    /** The node that messages come from. */ readonly from: string;
    readonly to: string;
    readonly relation: "subscription" | "binding" | "route" | "push" | "trigger" | "dead-letter" | "alternate" | "alias";
    /** The filter or binding key. */ readonly label?: string;
    /** The route, SNS subscription or AMQP binding that the edge stands for. */ readonly resource?: {
      readonly kind: string;
      readonly id: string;
    };
    /** Why no message takes it now: `paused`, `disabled`, `detached` or `unconfirmed`. */ readonly inactive?: string;
    /** Messages per second. */ readonly rate?: number;
    /** Of a route: the messages that it has yet to take to its target. */ readonly backlog?: number;
  }>;
  /** The number of nodes before the map was cut. */ readonly total: number;
  readonly truncated: boolean;
  /** The problems that belong to no resource of the map. Those about users and connections are only for administrators. */ readonly brokerProblems?: ReadonlyArray<Problem>;
  /** Where the broker is not as its files declare. Only in the answer about problems. */ readonly declarationProblems?: ReadonlyArray<{
    readonly resource?: {
      readonly kind: string;
      /** Absent if it was deleted. */ readonly id?: string;
      readonly type: string;
      readonly name: string;
    };
    /** Such as `missing-target`, `no-consumer` or `dead-letters-growing`. */ readonly code: string;
    readonly message: string;
    /** What to do. */ readonly advice?: string;
    /** The action of this API that the advice refers to. */ readonly action?: "close-connection" | "move-message" | "reset-offsets";
    /** When the broker first saw the lack of progress. Unix time in milliseconds. */ readonly since?: number;
    /** The messages that wait. */ readonly waiting?: number;
    /** The consumer that the message names, or a member's client id. */ readonly consumer?: string;
    readonly connection?: ConsumerConnection;
    /** The IP address of a client that keeps reconnecting, or of a member of a group. */ readonly address?: string;
    /** The message that blocks its group, or keeps coming back. Absent if it is only on disk. */ readonly messageId?: string;
    /** That message's group, ordering key or session. */ readonly groupId?: string;
    /** The subscription that has the problem, where it is shown for its topic. */ readonly related?: {
      readonly kind: string;
      readonly id: string;
    };
  }>;
  /** The cluster nodes whose problems are missing, because they have not answered. */ readonly unreachableNodes: number;
};
export type Trace = {
  /** Oldest first. A search has them only if it found exactly one message. */ readonly events: ReadonlyArray<MessageEvent>;
  /** How a message's journey ends: its copies that are still in a queue, and why. Absent if there are none. */ readonly waiting?: ReadonlyArray<Waiting>;
  /** The results of a search, newest first. */ readonly messages?: ReadonlyArray<TracedMessage>;
  /** More events, or in a search more messages, matched than were returned. */ readonly truncated: boolean;
  /** Present once the trace store has dropped events. */ readonly forgotten?: {
    readonly events: number;
    /** The time of the newest forgotten event. Unix time in milliseconds. */ readonly until: number;
  };
  /** With `channel`: the `after` of the next request. */ readonly next?: string;
  /** Hints for people. */ readonly warnings?: ReadonlyArray<string>;
};
export type TraceSettings = {
  readonly enable: boolean;
  readonly channels: ReadonlyArray<string>;
  readonly sampleRate: number;
  /** Whether bodies and attributes are kept, for searches. */ readonly content?: boolean;
  /** Hints for people. */ readonly warnings?: ReadonlyArray<string>;
};
export type TracedMessage = {
  /** The id in its first event. `messageId` gets its journey. */ readonly messageId: string;
  /** The time of its first event. Unix time in milliseconds. */ readonly at: number;
  /** The channel of its first event. */ readonly resource: string;
  /** Absent when the content was not kept. */ readonly preview?: {
    /** The beginning of the decoded body, or the part around the match. `…` marks a cut. */ readonly text: string;
    /** The size of the whole body. */ readonly bytes: number;
    /** The encodings that were removed, from the outside in. */ readonly encodings?: ReadonlyArray<string>;
  };
  /** What became of the message. Of several copies, the one that fared worst counts. */ readonly outcome: {
    readonly state: "refused" | "dead-lettered" | "dropped" | "expired" | "stuck" | "waiting" | "delivered" | "purged" | "acked" | "stored" | "moved" | "filtered" | "fault" | "published";
    /** Whether `problems` selects it. */ readonly isProblem: boolean;
    /** The channel where it got this state. */ readonly resource: string;
    readonly reason?: string;
  };
};
export type UnexpectedMessage = {
  readonly error: "unexpected-message";
  readonly message: string;
  readonly found: FoundMessage;
};
export type User = {
  readonly name: string;
  /** Has every right. */ readonly admin: boolean;
  /** Channel names, in which `*` matches any text. */ readonly read: ReadonlyArray<string>;
  readonly write: ReadonlyArray<string>;
  readonly manage: ReadonlyArray<string>;
  /** Comes from the configuration, and can be changed only there. */ readonly declared: boolean;
  /** False for a user who logs in with a provider's token or a certificate. */ readonly hasSecret: boolean;
  /** Its secret is a SCRAM credential, which no other way to log in accepts. */ readonly scramOnly?: boolean;
  /** It is declared, and hides a stored user of its name. Deleting it removes only the stored one. */ readonly hidesStored?: boolean;
  /** The number of Kafka ACLs that name it, if any. */ readonly acls?: number;
  /** The number of Kafka ACLs for `User:*`, if any. They apply to it too. */ readonly wildcardAcls?: number;
  /** Describes a user from another broker, who keeps the permissions of that broker in place of rights. */ readonly imported?: string;
  /** The end of the overlap, during a rotation. Unix time in milliseconds. */ readonly previousSecretExpiresAt?: number;
};
export type UserDeliveries = {
  readonly deliveries: ReadonlyArray<{
    readonly kind: string;
    readonly id: string;
    /** Its owner has lost access. The resource itself shows other reasons to wait. */ readonly paused: boolean;
  }>;
};
export type UserList = {
  readonly users: ReadonlyArray<User>;
};
/** It cannot be read again. */ export type UserSecret = {
  readonly password: string;
  /** For `Authorization: Bearer`. */ readonly token: string;
  /** For clients that sign their requests. The user's name is the key's id. */ readonly signingKey: string;
  /** What each protocol's client needs. */ readonly clients: Readonly<Record<string, string>>;
};
export type UserWithSecret = {
  readonly user: User;
  readonly secret?: UserSecret;
  /** One for each delivery that a new user's name already owns, one if Kafka ACLs apply to it, and one for each right that probably misses its resource. */ readonly warnings?: ReadonlyArray<string>;
};
/** Why a message waits. As `blocked`, it marks a ready message that an earlier one of its group holds back. */ export type WaitReason = {
  readonly code: "in-flight" | "ack-waits" | "group-blocked" | "group-locked" | "parked" | "delayed" | "back-off" | "fault" | "dead-letter-held" | "no-consumer" | "not-polled" | "prefetch-limit" | "paused" | "queue-paused" | "in-flight-limit" | "seeking" | "store-behind" | "in-line" | "rebalancing" | "skipped" | "open-transaction" | "route-waiting" | "unknown";
  /** Why the message waits, as a sentence fragment in its protocol's terms. */ readonly sentence: string;
  /** Its message group, in an AMQP queue with `x-group-mode`. */ readonly groupId?: string;
  /** The earlier message of its group that it waits for. */ readonly blockingMessageId?: string;
  /** The consumer that the sentence names. */ readonly consumer?: string;
  readonly connection?: ConsumerConnection;
  /** When the wait ends by itself. Unix time in milliseconds. */ readonly until?: number;
  /** The ready messages before it, in its queue or group. */ readonly ahead?: number;
  /** It will probably stay until somebody acts. */ readonly isStuck: boolean;
};
export type WaitTimeout = {
  readonly error: "timeout";
  readonly message: string;
  /** The messages that came closest, and what happened to them. */ readonly nearest: ReadonlyArray<{
    readonly channel: string;
    readonly messageId: string;
    /** Its beginning. */ readonly body?: string;
    readonly differences: ReadonlyArray<string>;
    readonly events: ReadonlyArray<MessageEvent>;
  }>;
};
/** A message that is still in a queue, or that a consumer group has not committed, and why. */ export type Waiting = {
  /** The queue, subscription or log. */ readonly resource: string;
  readonly messageId: string;
  /** With `messageId`, if several messages were sent with that id: which of them this is, from 1. */ readonly instance?: number;
  readonly code: "in-flight" | "ack-waits" | "group-blocked" | "group-locked" | "parked" | "delayed" | "back-off" | "fault" | "dead-letter-held" | "no-consumer" | "not-polled" | "prefetch-limit" | "paused" | "queue-paused" | "in-flight-limit" | "seeking" | "store-behind" | "in-line" | "rebalancing" | "skipped" | "open-transaction" | "route-waiting" | "unknown";
  /** Why the message waits, as a sentence fragment in its protocol's terms. */ readonly sentence: string;
  /** Its message group, in an AMQP queue with `x-group-mode`. */ readonly groupId?: string;
  /** The earlier message of its group that it waits for. */ readonly blockingMessageId?: string;
  /** The consumer that the sentence names. */ readonly consumer?: string;
  readonly connection?: ConsumerConnection;
  /** When the wait ends by itself. Unix time in milliseconds. */ readonly until?: number;
  /** The ready messages before it, in its queue or group. */ readonly ahead?: number;
  /** It will probably stay until somebody acts. */ readonly isStuck: boolean;
};
export type WatchLine = WatchedMessage | WatchNotice;
/** A line with one of these fields. */ export type WatchNotice = {
  /** The first line. Messages that are sent after it are shown. */ readonly watching?: string;
  /** This many messages are left out here, because they came faster than they were read. */ readonly missed?: number;
  /** A reason why messages may not be shown. */ readonly warning?: string;
};
export type WatchedMessage = {
  /** When it arrived. Unix time in milliseconds. */ readonly at: number;
  /** Where it arrived, by the name that access rules use. */ readonly channel: string;
  /** The kind that access rules use. */ readonly resourceKind: "queue" | "log" | "events" | "commands" | "queries";
  readonly messageId: string;
  /** The topic, exchange or queue that it came from. */ readonly source?: string;
  /** Who published it. */ readonly client?: string;
  /** Of a copy that is delayed. */ readonly delayMs?: number;
  readonly body: string;
  /** `base64` when the body is not valid UTF-8. */ readonly bodyEncoding: "text" | "base64";
  /** The size of the whole body. */ readonly bytes: number;
  /** `body` is only the beginning. */ readonly truncated?: boolean;
  readonly decoded?: DecodedBody;
  /** Attributes, headers or tags. */ readonly attributes: Readonly<Record<string, string>>;
  /** Other fields, under the protocol's names. */ readonly properties: Readonly<Record<string, string>>;
  /** Present if the body and the attributes are not known: the reason. */ readonly note?: string;
};
