/* Systems for the options that have an effect only together with certain messages or steps. */
import { COLOURS, filtersIn, SIZES, TOTALS } from '../../model/filters.ts';
import { TOPIC_KEYS } from '../../model/kinds/amqp-links.ts';
import { TIMES } from '../../model/kinds/kafka-times.ts';
import { CORRELATED_FIELDS } from '../../model/kinds/service-bus-rules.ts';
import { DAY_MINUTES, type Attribute, type Message, type Settings } from '../../script.ts';
import type { Builder } from '../builder.ts';
import { entryOf, ordinary, passTimers, readAll, RETURNS, subscribe, subscribeAll } from '../exercise.ts';
import { parentFor } from './applications.ts';

export function sendSome(
  b: Builder,
  name: string,
  count = 3,
  more: (number: number) => Partial<Message> = () => ({}),
): void {
  b.send(entryOf(b, name), {
    count,
    ending: undefined,
    change: (n, one) => ({ ...ordinary(n, one), ...more(n) }),
  });
}

/** Every filter of one language meets every value. */
export function everyFilter(b: Builder, variety: string): void {
  const [kind, scope] = variety.split(' ') as [string, string?];
  const language =
    ({ 'amqp-binding': 'headers', 'pubsub-subscription': 'pubSub', 'servicebus-rule': 'sql' } as const)[
      kind
    ] ?? 'pattern';
  const parent = kind === 'servicebus-rule' ? 'servicebus-subscription' : kind;
  const from =
    kind === 'amqp-binding' ? b.create('amqp-exchange', { type: 'headers' }) : parentFor(b, parent).from!;
  const shared =
    kind === 'eventbridge-rule'
      ? b.create('sqs-queue')
      : language === 'sql'
        ? b.create(parent, { from, filter: 'red' })
        : undefined;
  for (const filter of filtersIn(language).filter(Boolean)) {
    if (language === 'sql') b.create(kind, { to: shared, filter, transforms: true });
    else if (language === 'pubSub') b.create(kind, { from, filter });
    else
      b.create(kind, {
        from,
        filter,
        to: shared ?? b.create(language === 'headers' ? 'amqp-queue' : 'sqs-queue'),
        filtersBody: scope === 'body',
      });
  }
  if (language === 'sql')
    for (const correlates of CORRELATED_FIELDS)
      b.create(kind, { to: shared, correlates, transforms: !b.oneIn(4) || undefined });
  sendSome(b, from, COLOURS.length + 1, (n) => {
    const texts = { colour: COLOURS[n % (COLOURS.length + 1)], size: SIZES[n % (SIZES.length + 1)] };
    const total = TOTALS[n % (TOTALS.length + 1)];
    if (scope === 'body') return { body: JSON.stringify({ n: `#${n}`, ...texts, total }) };
    const attributes = Object.entries(texts).flatMap(([name, value]): Attribute[] =>
      value ? [[name, value]] : [],
    );
    if (total && (language === 'sql' || language === 'pattern'))
      attributes.push(['total', String(total), 'int']);
    return { attributes };
  });
}

/** Every binding key of a topic exchange meets every routing key. */
export function wildcards(b: Builder, variety: string): void {
  const from = b.create('amqp-exchange', {
    type: 'topic',
    to: b.create('amqp-exchange'),
    usesPolicy: variety === 'policy',
  });
  for (const key of TOPIC_KEYS.filter((one) => one !== '#'))
    b.create('amqp-binding', { from, key, to: b.create('amqp-queue') });
  subscribeAll(b);
  const keys = ['k1', 'k2', 'a', 'a.b', 'a.c', 'a.b.c', 'a.b.b.c', 'b'];
  sendSome(b, from, keys.length, (n) => ({ key: keys[n % keys.length] }));
}

export function priorities(b: Builder): void {
  const queue = b.create('amqp-queue', {
    type: 'priority',
    hasOneConsumer: b.maybe(true),
    usesPolicy: b.maybe(true),
  });
  b.several([2], () => {
    sendSome(b, queue, 6);
    b.receive(queue, RETURNS, b.pick([1, 3]));
  });
}

/** A worker is busy with some messages while others come and go. */
export function slowWorker(b: Builder, kind: string): void {
  const queue = b.create(kind, {
    ...parentFor(b, kind),
    isGrouped: b.pick([true, true, undefined]),
    leaseMinutes: kind === 'sqs-queue' ? b.maybe(15) : undefined,
  });
  sendSome(b, queue, 3, () => ({ key: 'k1' }));
  if (!b.receive(queue, ['hold'], 1)) b.receive(queue, ['hold']);
  sendSome(b, queue, 4, (n) => ({ key: `k${(n % 2) + 1}` }));
  b.receive(queue, ['ack']);
  passTimers(b);
}

/** Each failure makes the next attempt wait longer. */
export function backOff(b: Builder, variety: string): void {
  const queue = b.create('amqp-queue', {
    type: 'quorum',
    retryMinutes: b.pick([10, 15]),
    retries: b.maybe('failed', 'returned'),
    usesPolicy: variety === 'policy',
  });
  sendSome(b, queue);
  b.several([3], () => {
    b.receive(queue, RETURNS);
    b.add({ do: 'delete', name: queue, ifEmpty: true });
    passTimers(b);
  });
}

/** Dead letters keep or change their routing key, wait for a binding, and are redriven. */
export function deadLetterKeys(b: Builder, variety: string): void {
  const deadLetter = b.create('amqp-exchange', { type: 'direct' });
  const from = b.create('amqp-exchange');
  const queue = b.create('amqp-queue', {
    deadLetter,
    deadLetterKey: b.pick(['own', 'own', 'k2']),
    usesPolicy: variety.endsWith('policy'),
    ...(variety.startsWith('held') ? { type: 'quorum', holdsDeadLetters: true } : { maxBytes: 36 }),
  });
  b.create('amqp-binding', { from, to: queue });
  for (const key of ['k1', 'k2']) {
    const to = b.create('amqp-queue');
    b.create('amqp-binding', { from: deadLetter, to, key });
    sendSome(b, from, 4, (n) => ({ key: `k${(n % 2) + 1}`, body: `#${n}`.padEnd(12) }));
    b.receive(queue, ['reject']);
    if (b.oneIn(2)) b.add({ do: 'redrive', from: to });
  }
}

export function compaction(b: Builder, variety: string): void {
  const topic = b.create('kafka-topic', {
    type: 'compact',
    ...(variety === 'lag' && { windowMinutes: 15, compactsByAge: true }),
    partitions: b.maybe(3),
  });
  b.several([3], () => {
    sendSome(b, topic, 4, () => ({
      key: b.pick(['k1', 'k2', 'k3', 'k4']),
      ...(b.oneIn(5) && { body: null }),
    }));
    b.advance();
  });
}

export function retained(b: Builder): void {
  const to = b.create('mqtt-topic');
  subscribe(b, to, true);
  b.create('mqtt-retained', { to });
  const other = b.create('mqtt-topic');
  b.create('mqtt-retained', { to: other, type: 'binary' });
  b.add({ do: 'subscribe', to: other });
  b.add({ do: 'subscribe', to });
  b.add({ do: 'delete', name: b.model.all('mqtt-retained')[0]!.name });
  for (const last of [{}, { body: '' }, { ttlMinutes: 15 }]) {
    for (const more of [{ isRetained: true }, { isRetained: true, ...last }, { isRetained: undefined }])
      b.send(to, {
        via: 'mqtt',
        count: 1,
        ending: undefined,
        change: (n, one) => ({ ...ordinary(n, one), ...more }),
      });
    b.add({ do: 'subscribe', to });
  }
  b.several([2], () => b.advance() && b.add({ do: 'subscribe', to }));
}

/** A subscriber that has come late gets the earlier messages. */
export function archive(b: Builder, kind: string): void {
  const from = b.create(kind, { isGrouped: kind === 'sns-topic' || undefined, keepsAcked: true });
  const log =
    kind === 'eventbridge-bus'
      ? b.vary('eventbridge-archive', { from, ttlMinutes: DAY_MINUTES, filter: 'listed' })
      : undefined;
  sendSome(b, from, 6);
  const subscriber = subscribe(b, from, b.oneIn(2));
  sendSome(b, from);
  readAll(b);
  b.add({ do: 'seek', name: log ?? subscriber, to: 'start' });
  if (log) b.advance(DAY_MINUTES + 10);
}

/** A queue stays while it is used, and then goes. */
export function unused(b: Builder, kind: string): void {
  const idleMinutes = kind === 'pubsub-subscription' ? DAY_MINUTES : 15;
  const queue = b.create(kind, {
    ...parentFor(b, kind),
    idleMinutes,
    usesPolicy: kind === 'amqp-queue' ? b.maybe(true) : undefined,
  });
  const topic = kind === 'servicebus-queue' && b.create('servicebus-topic', { idleMinutes });
  b.several([2], () => {
    b.advance(idleMinutes === 15 ? 10 : idleMinutes - 10);
    sendSome(b, queue, 1);
    if (topic) sendSome(b, topic, 1);
    readAll(b);
  });
  b.advance(idleMinutes === 15 ? 20 : idleMinutes + 10);
}

/** Functions and a schema decide what a Pub/Sub subscriber gets. */
export function checkedTopic(b: Builder): void {
  for (const settings of [{ hasSchema: true }, { transforms: true }]) {
    const from = b.create('pubsub-topic', settings);
    b.create('pubsub-subscription', { from, transforms: b.pick([true, undefined]) });
    sendSome(b, from, 6, (n) => ({
      body: b.pick([`{"n":"#${n}"}`, `{"n":"#${n}"}`, `{"n":${n}}`, `#${n}`]),
    }));
  }
}

/** Rules or schedules send to each kind of target, of which one has been deleted. */
export function everyTarget(b: Builder, kind: string): void {
  const isRule = kind === 'eventbridge-rule';
  const from = b.create(isRule ? 'eventbridge-bus' : 'scheduler-group');
  const queue = b.create('sqs-queue');
  const missing = b.create('sqs-queue');
  const targets: Settings[] = [
    { to: b.create('sns-topic'), type: isRule ? 'template' : 'rate' },
    { to: b.create('eventbridge-bus') },
    {
      to: queue,
      usesArn: true,
      ...(isRule ? { type: 'constant' } : { windowMinutes: 2, deletesItself: true }),
    },
    { to: queue, isDisabled: true },
    { to: missing, deadLetter: queue },
  ];
  if (isRule)
    targets.push(
      { to: b.create('eventbridge-destination', { type: 'basic' }), type: 'detail' },
      { to: b.create('eventbridge-destination') },
    );
  else b.create('eventbridge-timer', { to: queue });
  for (const settings of targets) b.create(kind, { from, ...settings });
  b.create(kind, { from, to: b.create('sqs-queue', { isGrouped: true, deduplicatesBodies: true }) });
  subscribeAll(b);
  b.add({ do: 'delete', name: missing });
  if (isRule) sendSome(b, from);
  else b.several([4], () => b.advance());
}

/** Each subscription has a correlation filter on another field. */
export function correlations(b: Builder): void {
  const from = b.create('servicebus-topic');
  for (const correlates of CORRELATED_FIELDS)
    b.create('servicebus-subscription', { from, correlates, transforms: b.maybe(true) });
  sendSome(b, from, 10, () => ({ id: b.maybe('same') }));
}

/** Topics with each rule for timestamps get old, current and future records. */
export function timestamps(b: Builder): void {
  const stamps = [TIMES.past, undefined, TIMES.future];
  for (const times of ['replaced', 'recent', 'any'] as const)
    sendSome(b, b.create('kafka-topic', { times }), stamps.length, (n) => ({
      time: stamps[n % stamps.length],
    }));
}
