import * as v from 'valibot';
import { RemovedMessages } from './channels.ts';
import {
  anyObject,
  BODY,
  boolean,
  choice,
  integer,
  list,
  map,
  MESSAGE_COUNTS,
  number,
  object,
  text,
  time,
} from './fields.ts';
import { ConsumerConnection, Receiver } from './waiting.ts';

const ROLE = choice(
  ['queue', 'topic', 'route', 'reader'],
  'The role `route` is that of a route, an exchange, a binding, an SNS subscription or an alias. A reader is a consumer group.',
);
const ACTIONS = list(
  choice(['create', 'update', 'delete', 'purge', 'publish', 'reset-offsets', 'pause', 'resume']),
);
const RELATIONS = ['source', 'target', 'dead-letter', 'alternate'] as const;
const KEY = { kind: text(), id: text() };
const NAMES = { type: text("The protocol's term, such as `SQS queue`."), name: text() };
const CHANNEL = {
  channel: v.optional(text('Its name in the queue, log and trace routes. A route or a reader has none.')),
};
const MISSING = { missing: v.optional(boolean('Something links to it, but it does not exist.')) };
const LABEL = { label: v.optional(text('The filter or binding key.')) };

export const Definition = v.pipe(
  anyObject(
    "A resource's settings under its protocol's names. `GET /api/v1/resource-kinds` lists each kind's fields.",
  ),
  v.examples([{ name: 'orders', attributes: { VisibilityTimeout: 60 } }]),
);

const UNKNOWN_LAGS = v.optional(
  integer('The partitions that have records and no commit. `lag` leaves them out. Absent: none.'),
);

export const ResourceStats = object(
  {
    ready: v.optional(integer()),
    blocked: v.optional(
      integer(
        "Of a queue with ordered groups: how many of `ready` wait behind a held message of their group, or for their session's receiver. Absent if the queue's node cannot say.",
      ),
    ),
    delayed: v.optional(integer()),
    inFlight: v.optional(integer()),
    sent: v.optional(
      integer(
        'Of a queue: the messages that arrived, with dead letters and moved messages. This count and the next three start again when its node restarts or hands it over.',
      ),
    ),
    delivered: v.optional(integer('Every delivery, also a repeated one.')),
    acknowledged: v.optional(integer()),
    returned: v.optional(
      integer(
        "Deliveries that came back by a nack, the end of a lease or a closed connection. Absent if the queue's node cannot say.",
      ),
    ),
    deadLetters: v.optional(integer('Of a queue with built-in dead-letter queues: the messages in them.')),
    events: v.optional(
      integer(
        'The events that a log keeps. For a topic with partitions it counts offsets, so also transaction markers and aborted or compacted records.',
      ),
    ),
    bytes: v.optional(integer()),
    partitions: v.optional(integer('Of a topic that has partitions. Its other figures are sums over them.')),
    lag: v.optional(
      integer(
        'Of a reader: the offsets that it is behind, over the partitions where it has committed. Absent if it is unknown.',
      ),
    ),
    partitionsWithUnknownLag: UNKNOWN_LAGS,
    backlog: v.optional(integer('Of a route: the messages that it has yet to take to its target.')),
    pausedAt: v.optional(time('When an operator paused its deliveries. Absent unless it is paused.')),
    consumers: v.optional(integer('Consumers and waiting receives, or the members of a reader.')),
    oldestAgeMs: v.optional(number('The age of the oldest ready or in-flight message; 0 if there is none.')),
    idleMs: v.optional(
      number('The time since the last receive or commit. Absent if there was none since the start.'),
    ),
    inRate: v.optional(
      number('Messages that arrived. Those of a queue include dead letters and moved messages.'),
    ),
    outRate: v.optional(number('Acknowledged messages.')),
    deadLetterRate: v.optional(number('Messages that left the queue as dead letters.')),
  },
  'Only the figures that apply to the kind are present. Rates are per second.',
);

export const Problem = object({
  code: text('Such as `missing-target`, `no-consumer` or `dead-letters-growing`.'),
  message: text(),
  advice: v.optional(text('What to do.')),
  action: v.optional(
    choice(
      ['close-connection', 'move-message', 'reset-offsets'],
      'The action of this API that the advice refers to.',
    ),
  ),
  since: v.optional(time('When the broker first saw the lack of progress.')),
  waiting: v.optional(integer('The messages that wait.')),
  consumer: v.optional(text("The consumer that the message names, or a member's client id.")),
  connection: v.optional(ConsumerConnection),
  address: v.optional(text('The IP address of a client that keeps reconnecting, or of a member of a group.')),
  messageId: v.optional(
    text('The message that blocks its group, or keeps coming back. Absent if it is only on disk.'),
  ),
  groupId: v.optional(text("That message's group, ordering key or session.")),
  related: v.optional(object(KEY, 'The subscription that has the problem, where it is shown for its topic.')),
});

const PROBLEMS = list(Problem, 'What is probably wrong.');
const BASICS = {
  ...KEY,
  ...NAMES,
  ...CHANNEL,
  definition: Definition,
  addresses: v.optional(
    object({
      url: v.optional(text()),
      arn: v.optional(text()),
      name: v.optional(text('The full Pub/Sub name.')),
    }),
  ),
  links: list(
    object({ relation: choice(RELATIONS), ...KEY }),
    'The resources that it refers to. They need not exist.',
  ),
};
const SUMMARY = {
  ...BASICS,
  protocol: text(),
  role: ROLE,
  stats: ResourceStats,
  waiting: v.optional(
    text(
      'Why a route that is not paused cannot go on, or why a subscription, rule or schedule may not deliver.',
    ),
  ),
  nextTimes: v.optional(list(integer(), 'Of a schedule: the next five times at which it fires, in Unix ms.')),
  subscriptions: v.optional(integer('Of a topic or exchange: the number of its subscriptions or bindings.')),
};

const PARTITION = object({
  partition: integer(),
  channel: text('Its name in the log routes.'),
  start: integer('The offset of its first record.'),
  end: integer('The offset that its next record gets.'),
  bytes: integer(),
  openTransactionAt: v.optional(integer('The first offset of its oldest open transaction.')),
});

const READER_OFFSET = object({
  kind: text("The topic's kind."),
  topic: text("The topic's id."),
  partition: integer(),
  committed: v.optional(integer('The next offset to read. Absent before the first commit.')),
  committedAt: v.optional(time()),
  end: integer('The end of the committed records.'),
  lag: v.optional(integer()),
  member: v.optional(text('The id of the member that reads it.')),
});

const READER_MEMBER = object({
  id: text(),
  clientId: text(),
  host: text(),
  instanceId: v.optional(text('The name that it keeps across restarts.')),
  assignment: list(object({ topic: text(), partitions: list(integer()) })),
});

const READER_LOCK = object({
  member: text('The id of the member that holds the records. It may have left the group.'),
  kind: text(),
  topic: text(),
  partition: integer(),
  first: integer('The first offset.'),
  last: integer('The last offset.'),
  deliveries: integer('With this one.'),
  lockedUntil: time('When the lock expires.'),
});

const PARTITION_DETAILS = {
  partitions: v.optional(list(PARTITION, 'Of a topic that has partitions.')),
  readers: v.optional(
    list(
      object({
        ...KEY,
        ...NAMES,
        lag: v.optional(integer('In this topic. Absent if it is unknown.')),
        partitionsWithUnknownLag: UNKNOWN_LAGS,
        consumers: integer('Its members.'),
      }),
      'Of such a topic: the readers that have offsets or assignments in it.',
    ),
  ),
  state: v.optional(text("Of a reader whose connector runs: its state, in the protocol's words.")),
  members: v.optional(list(READER_MEMBER, 'Of such a reader.')),
  offsets: v.optional(
    list(READER_OFFSET, 'Of a reader: the partitions that it has committed or is assigned.'),
  ),
  locks: v.optional(list(READER_LOCK, 'Of a share group: the first 1,000 ranges of acquired records.')),
  offsetsTotal: v.optional(integer('Their number before the list was cut.')),
};

const SESSION = object({
  id: text(),
  ...MESSAGE_COUNTS,
  lockedUntil: v.optional(time('Present while a receiver holds it.')),
  consumer: v.optional(text('That receiver.')),
  connection: v.optional(ConsumerConnection),
  stateSetAt: v.optional(time('Present if it has a state.')),
  state: v.optional(object(BODY, 'A state of up to about 4 KiB.')),
});

export const ResourceDetail = object({
  ...SUMMARY,
  actions: ACTIONS,
  related: list(
    object({
      relation: choice([...RELATIONS, 'alias']),
      direction: choice(['out', 'in'], '`in` when the other resource links to this one.'),
      ...KEY,
      ...NAMES,
      ...MISSING,
      ...LABEL,
    }),
  ),
  relatedTotal: integer('The number of related resources before the list was cut.'),
  aliases: list(text()),
  hasOrderedGroups: v.optional(
    boolean('Of a queue: `GET /queues/{channel}/groups` lists groups that keep their order.'),
  ),
  watchChannel: v.optional(text('The `channel` with which its messages can be watched.')),
  consumers: list(object({ name: text('Empty if unknown.'), kind: choice(['consumer', 'receive']) })),
  receivers: v.optional(list(Receiver, "A queue's consumers and pollers. Absent if its node cannot say.")),
  problems: PROBLEMS,
  ...PARTITION_DETAILS,
  sessions: v.optional(
    list(
      SESSION,
      'Of a queue with sessions that the caller may read: first the held ones, then the longest.',
    ),
  ),
  sessionsTotal: v.optional(integer('Their number before the list was cut.')),
});

export const ResourceSummary = object(SUMMARY);

export const ResourceSearchPage = object({
  resources: list(ResourceSummary),
  total: integer('All matches.'),
  counts: map(integer(), 'The matches of `search` alone, by kind.'),
  totals: v.optional(object(MESSAGE_COUNTS, 'Of all matches. Present when sorted by a figure.')),
});

export const ResourceCursorPage = object({
  resources: list(object(BASICS)),
  next: v.optional(text('The `after` of the next page. Absent at the end.')),
});

export const ResourcePage = v.union([ResourceSearchPage, ResourceCursorPage]);

const FIELD = {
  path: list(text(), 'Where it is in the definition.'),
  type: choice(['text', 'number', 'boolean', 'choice', 'json', 'map']),
  help: text(),
  required: v.optional(boolean()),
  default: v.optional(v.union([text(), number(), boolean()])),
  min: v.optional(number()),
  max: v.optional(number()),
  unit: v.optional(text()),
  choices: v.optional(list(text())),
  fixed: v.optional(boolean('It cannot be updated.')),
  advanced: v.optional(boolean('Few users need it.')),
  references: v.optional(text('Its value is the name of a resource of this kind.')),
  referencesBy: v.optional(
    text("Its value is not the name, but what that resource's JSON has at this path."),
  ),
  label: v.optional(text('Replaces the path in a form.')),
};

export const ResourceKind = object({
  kind: text(),
  protocol: text(),
  protocolName: text(),
  type: NAMES.type,
  role: ROLE,
  enabled: boolean('Its connector is on.'),
  actions: ACTIONS,
  fields: list(
    object({
      ...FIELD,
      parts: v.optional(
        list(object(FIELD), 'Of a JSON object: its members. Emptying the first removes the object.'),
      ),
    }),
  ),
});

export const History = object({
  intervalMs: number(),
  points: list(
    object({
      at: time(),
      ...MESSAGE_COUNTS,
      oldestAgeMs: number(),
      inRate: number(),
      outRate: number(),
      deadLetterRate: number(),
      logRate: number(
        'Records and events that logs have stored. In the sums of `GET /history`, the rates above count only queues.',
      ),
      liveRate: number(
        'Live events, commands and queries, and the MQTT messages that no queue gets. Only the sums of `GET /history` have them, and only for an administrator.',
      ),
    }),
    'Oldest first. Rates are per second.',
  ),
});

export const Topology = object({
  nodes: list(
    object({
      id: text(),
      kind: text('A resource kind, `endpoint` or `function`.'),
      resourceId: v.optional(text('Its id in the resource routes.')),
      ...NAMES,
      protocol: text(),
      role: choice(['queue', 'topic', 'route', 'reader', 'endpoint']),
      ...CHANNEL,
      ...MISSING,
      scope: v.optional(text('Its virtual host, unless that is the default one.')),
      deadLetterSources: v.optional(
        object(
          { ids: list(text(), 'The first few nodes whose dead letters can reach it.'), total: integer() },
          'Present for a dead-letter queue. It has no sources if it only holds dead letters from earlier.',
        ),
      ),
      stats: ResourceStats,
      problems: PROBLEMS,
    }),
  ),
  edges: list(
    object({
      id: text(),
      from: text('The node that messages come from.'),
      to: text(),
      relation: choice([
        'subscription',
        'binding',
        'route',
        'push',
        'trigger',
        'dead-letter',
        'alternate',
        'alias',
      ]),
      ...LABEL,
      resource: v.optional(
        object(KEY, 'The route, SNS subscription or AMQP binding that the edge stands for.'),
      ),
      inactive: v.optional(
        text('Why no message takes it now: `paused`, `disabled`, `detached` or `unconfirmed`.'),
      ),
      rate: v.optional(number('Messages per second.')),
      backlog: v.optional(integer('Of a route: the messages that it has yet to take to its target.')),
    }),
  ),
  total: integer('The number of nodes before the map was cut.'),
  truncated: boolean(),
  brokerProblems: v.optional(
    list(
      Problem,
      'The problems that belong to no resource of the map. Those about users and connections are only for administrators.',
    ),
  ),
  declarationProblems: v.optional(
    list(
      object({
        resource: v.optional(
          object({
            kind: text(),
            id: v.optional(text('Absent if it was deleted.')),
            type: text(),
            name: text(),
          }),
        ),
        ...Problem.entries,
      }),
      'Where the broker is not as its files declare. Only in the answer about problems.',
    ),
  ),
  unreachableNodes: integer('The cluster nodes whose problems are missing, because they have not answered.'),
});

export const ProblemList = object({
  problems: list(
    object({
      resource: object({
        kind: text('A resource kind, or `broker`.'),
        id: v.optional(text('Absent if it does not exist.')),
        ...NAMES,
        ...CHANNEL,
      }),
      ...Problem.entries,
    }),
    'Those about progress come first.',
  ),
  truncated: boolean('More resources have problems.'),
  isComplete: boolean('False if a node of the cluster has not answered.'),
});

export const ResourceKindList = object({ kinds: list(ResourceKind) });

export const PurgeResult = object({ purged: RemovedMessages });

export const MigrationAnswer = v.record(v.string(), v.unknown());
