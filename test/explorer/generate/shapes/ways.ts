/* Every setting of a target must apply, and every property must last, whichever way a message has come. These are groups of `states`. */
import { kindName } from '../../model/model.ts';
import { TIMES } from '../../model/kinds/kafka-times.ts';
import type { Message, Outcome, Settings } from '../../script.ts';
import type { Builder } from '../builder.ts';
import { create, send, settle, type System } from '../directed.ts';
import { entryOf, subscribe } from '../exercise.ts';

/** Builds a way to the target. Returns where to send, and the outcomes with which a receiver there passes the messages on. */
type Way = (b: Builder, to: string) => readonly [entry: string, ...outcomes: Outcome[]];

const linked =
  (source: string, link: string, settings: Settings = {}): Way =>
  (b, to) => {
    const from = create(b, source);
    b.create(link, { from, to, ...settings });
    return [from];
  };

const dying =
  (kind: string, settings: Settings, ...outcomes: Outcome[]): Way =>
  (b, deadLetter) => [create(b, kind, { ...settings, deadLetter }), ...outcomes];

const undeliverable =
  (source: string, link: string): Way =>
  (b, deadLetter) => {
    const missing = b.create('sqs-queue');
    const way = linked(source, link, { deadLetter })(b, missing);
    b.add({ do: 'delete', name: missing });
    return way;
  };

const forwarded =
  (kind: string): Way =>
  (b, to) => [create(b, kind, { to })];

/** The second round has another client. */
function* arriving(b: Builder, to: string, way: Way, messages: readonly Partial<Message>[]): System {
  const [entry, ...outcomes] = way(b, to);
  const { senders = [], protocol } = b.model.kind(entryOf(b, entry));
  for (let round = 0; round < 2; round++) {
    send(b, entry, messages, protocol === 'amqp' && round > 0 ? b.pick(senders) : undefined);
    for (const outcome of outcomes) settle(b, entry, outcome);
    yield;
  }
}

function intoAmqp(b: Builder): System[] {
  const from = b.create('amqp-exchange');
  const ranked = b.create('amqp-queue', { type: 'priority' });
  const expiring = b.create('amqp-queue', {
    ttlMinutes: 10,
    deadLetter: b.create('amqp-queue', { type: 'priority' }),
  });
  for (const to of [ranked, expiring, b.create('amqp-stream')]) b.create('amqp-binding', { from, to });
  const ways = [
    linked('amqp-exchange', 'amqp-binding'),
    forwarded('amqp-exchange'),
    linked('amqp-queue', 'amqp-shovel'),
    dying('amqp-queue', {}, 'reject'),
    dying('amqp-queue', { type: 'quorum', maxDeliveries: 1, holdsDeadLetters: true }, 'cut'),
    dying('amqp-queue', { maxLength: 1 }),
  ];
  const messages = [{ priority: '1' }, { priority: '4' }];
  return [
    ...ways.map((way) => arriving(b, from, way, messages)),
    ...[linked('amqp-queue', 'route'), dying('amqp-queue', {}, 'reject')].map((way) =>
      arriving(b, ranked, way, messages),
    ),
  ];
}

function intoSqs(b: Builder): System[] {
  const ways = [
    linked('sns-topic', 'sns-subscription', { type: 'raw' }),
    linked('sns-topic', 'sns-subscription'),
    linked('eventbridge-bus', 'eventbridge-rule'),
    linked('native-queue', 'route'),
    undeliverable('sns-topic', 'sns-subscription'),
    undeliverable('eventbridge-bus', 'eventbridge-rule'),
  ];
  const delaying = b.create('sqs-queue', { delayMinutes: 10 });
  const small = b.create('sqs-queue', { ttlMinutes: 10, sizeLimit: 20_000 });
  const plain = { attributes: undefined };
  return [
    ...ways.map((way) => arriving(b, delaying, way, [plain])),
    ...ways
      .slice(0, 4)
      .map((way) => arriving(b, small, way, [plain, { ...plain, body: '{"n":"#0<20000 dots>"}' }])),
  ];
}

function intoServiceBus(b: Builder): System[] {
  const ways = [
    forwarded('servicebus-queue'),
    forwarded('servicebus-subscription'),
    dying('servicebus-queue', {}, 'reject'),
    linked('servicebus-queue', 'route'),
  ];
  const topic = b.create('servicebus-topic', { deduplicates: true });
  for (const settings of [{ isGrouped: true }, { filter: 'not-red' }, { transforms: true }] as const)
    b.create('servicebus-subscription', { from: topic, ...settings });
  const queue = b.create('servicebus-queue', { deduplicates: true, ttlMinutes: 10, keepsExpired: true });
  return ways.flatMap((way, i) => [
    arriving(b, topic, way, [{ id: 'same' }, { id: `id${i}` }]),
    arriving(b, queue, way, [{ id: 'same' }, { id: `id${i}`, ttlMinutes: 5 }]),
  ]);
}

function intoTopics(b: Builder): System[] {
  const from = b.create('pubsub-topic');
  for (const settings of [
    { isGrouped: true },
    { filter: 'not-red' },
    { transforms: true },
    { ttlMinutes: 15 },
  ] as const)
    b.create('pubsub-subscription', { from, ...settings });
  const failing = dying('pubsub-subscription', { maxDeliveries: 5 }, ...Array<Outcome>(5).fill('release'));
  const routed = linked('kafka-topic', 'route');
  const targets = [
    from,
    ...[{ transforms: true }, { hasSchema: true }].map((settings) => endOf(b, 'pubsub-topic', settings)),
    endOf(b, 'sns-topic', { isGrouped: true, deduplicatesBodies: true }),
  ];
  return [
    arriving(b, from, failing, [{}]),
    ...targets.map((to) =>
      arriving(b, to, linked('native-queue', 'route'), [{ body: '#0' }, { body: '{"n":"#0"}' }]),
    ),
    ...(['replaced', 'recent'] as const).map((times) =>
      arriving(b, b.create('kafka-topic', { times }), routed, [{ time: TIMES.past }]),
    ),
  ];
}

export const WAYS = { intoAmqp, intoSqs, intoServiceBus, intoTopics };

function endOf(b: Builder, kind: string, settings: Settings = {}): string {
  const name = b.create(kind, settings);
  if (b.model.kind(name).role === 'topic') subscribe(b, name, true);
  return name;
}

const ENDS = [
  'amqp-queue',
  'amqp-exchange',
  'amqp-stream',
  'sqs-queue',
  'sns-topic',
  'pubsub-topic',
  'kafka-topic',
  'servicebus-queue',
  'servicebus-topic',
  'mqtt-topic',
  'native-queue',
  'native-log',
];

/** A route takes a message with all its properties from each kind of end, to each, or between two of a kind. */
export function everyEnd(b: Builder, side: string): void {
  const hub = endOf(b, b.pick(['amqp-exchange', 'servicebus-topic']));
  const sources = (b.model.setup.isCluster ? [b.pick(ENDS)] : ENDS).map((kind) => {
    const from = side === 'target' ? hub : b.create(kind);
    b.create('route', { from, to: side === 'source' ? hub : endOf(b, kind) });
    return from;
  });
  for (const from of new Set(sources))
    send(b, from, [
      {
        ...(/^(amqp|servicebus)/.test(from) && { id: 'id' }),
        ...(/^(amqp-exchange|sqs|sns)/.test(from) && { key: 'k1' }),
        ...(kindName(from) === 'kafka-topic' && { time: TIMES.past }),
      },
    ]);
}
