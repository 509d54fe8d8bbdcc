/* The systems that applications build with routes. */
import { KINDS } from '../../model/kinds/index.ts';
import { bridgeKey } from '../../model/kinds/mqtt.ts';
import { generateFilter, KEY_TEMPLATES } from '../../model/kinds/routes.ts';
import { DURATIONS, kindName } from '../../model/model.ts';
import { BODY_FILTERS, BYTE_ORDER_MARK } from '../../model/routes/filter.ts';
import { KEY_ATTRIBUTE } from '../../model/routes/form.ts';
import { TIGHT_MQTT_MESSAGES } from '../../model/routes/room.ts';
import { brokenRecords, FORMATS, FRAMED_KEYS, TOTALS, type Order } from '../../model/routes/schemas.ts';
import type { BodyFilter } from '../../route-script.ts';
import type { Message, Settings } from '../../script.ts';
import type { Builder } from '../builder.ts';
import {
  entryOf,
  exercise,
  ordinary,
  passTimers,
  readAll,
  setPaused,
  subscribe,
  SUBSCRIBERS,
} from '../exercise.ts';
import { parentFor } from './applications.ts';

const DAY_MINUTES = 1440;
const QUEUES = ['amqp-queue', 'sqs-queue', 'native-queue', 'servicebus-queue'];
export const LOGS = ['kafka-topic', 'native-log', 'amqp-stream'];
const TARGETS = [...QUEUES, ...LOGS, ...Object.keys(SUBSCRIBERS)];
/** Their senders choose a key, and their receivers see it. */
const KEYED = ['kafka-topic', 'pubsub-topic', 'amqp-exchange', 'servicebus-queue'];

const source = (b: Builder, kind: string, settings: Settings = {}): string =>
  b.create(kind, {
    ...parentFor(b, kind),
    ...(kind === 'kafka-topic' && { partitions: b.maybe(3) }),
    ...settings,
  });

function target(b: Builder, kinds: readonly string[] = TARGETS): string {
  const kind = b.pick(kinds);
  const name = source(b, kind, {
    isGrouped: /sqs|sns|servicebus-queue/.test(kind) ? b.maybe(true) : undefined,
  });
  if (KINDS[kind]!.role === 'topic') subscribe(b, name, true);
  return name;
}

const order = (b: Builder, number: number): Order => ({
  n: `#${number}`,
  colour: b.pick(['red', 'blue']),
  total: b.pick(TOTALS),
});

function sendOrdinary(
  b: Builder,
  to: string,
  count: number,
  change?: (number: number) => Partial<Message>,
): void {
  b.send(entryOf(b, to), {
    count,
    ending: undefined,
    change: (n, one) => ({ ...ordinary(n, one), ...change?.(n) }),
  });
}

/** Awkward messages pass one route or two. A backlog builds up while the first is paused. */
export function pipeline(b: Builder, kind: string): void {
  const from = source(b, kind);
  const to = target(b);
  const route = b.create('route', { from, to, route: b.maybe({ namesKinds: true }, { paused: true }) });
  if (b.oneIn(2)) b.create('route', { from: to, to: target(b), type: b.maybe('unnamed') });
  b.send(entryOf(b, from), { count: 4 });
  setPaused(b, route, true);
  sendOrdinary(b, from, b.oneIn(8) ? 40 : 4);
  setPaused(b, route, false);
  exercise(b, entryOf(b, from), 1);
}

/** One topic is split by several filters. */
export function filters(b: Builder): void {
  const from = source(b, b.pick(['kafka-topic', 'pubsub-topic', 'amqp-exchange', 'servicebus-topic']));
  const routes = b.several([3], () =>
    b.create('route', { from, to: target(b, QUEUES), route: generateFilter(b) }),
  );
  const change = (n: number) => ({
    body: JSON.stringify(order(b, n)),
    key: b.pick(['k1', 'k2', 'k12', 'xk1']),
  });
  sendOrdinary(b, from, 10, change);
  const old = b.model.get(routes[0]);
  b.add({ do: 'edit', ...old, route: { ...old.route, ...generateFilter(b) } });
  sendOrdinary(b, from, 6, change);
}

export function bodyFilter(b: Builder): void {
  const from = source(b, b.pick([...KEYED, 'amqp-queue', 'native-queue', 'mqtt-topic']));
  const body = b.pick(Object.keys(BODY_FILTERS) as BodyFilter[]);
  b.create('route', { from, to: target(b, QUEUES), route: { body } });
  b.several([2], () =>
    sendOrdinary(b, from, 8, (n) => {
      const json = JSON.stringify(order(b, n));
      const marked = BYTE_ORDER_MARK + json;
      return { body: b.pick([json, json, json, marked, marked, json.slice(0, -1), `#${n}`, `#${n}\0\xff`]) };
    }),
  );
}

/** Keys are made from keys, and senders copy the attribute with the key of another message. */
export function keys(b: Builder, variety: string): void {
  const from = source(b, b.pick(variety === 'template' ? KEYED.slice(0, -1) : KEYED));
  if (variety === 'topic') {
    const to = target(b, ['mqtt-topic']);
    b.create('route', { from, to, route: { followsKey: true } });
    sendOrdinary(b, from, 3, () => ({ key: bridgeKey(to) }));
    return;
  }
  const isCopied = variety === 'copied';
  for (const key of isCopied ? [undefined] : [...KEY_TEMPLATES, '{key-dots}-{key}-{key}', 'k3'])
    b.create('route', { from, to: target(b, KEYED), key });
  b.several([2], () =>
    sendOrdinary(b, from, 3, (n) =>
      isCopied
        ? { key: b.pick(['k1', 'k2']), attributes: [[KEY_ATTRIBUTE, 'k9']] }
        : { key: ['k1', 'a.b.c/d/e', '/a..b//c.'][n % 3] },
    ),
  );
}

/** Routes begin at different places of a log that has records, also in the future. */
export function start(b: Builder, kind: string): void {
  const from = source(b, kind);
  sendOrdinary(b, from, 3);
  b.advance();
  sendOrdinary(b, from, 2);
  for (const at of ['first', b.pick(['new', undefined]), b.pick(DURATIONS)] as const)
    b.create('route', { from, to: target(b, QUEUES), route: { start: at, paused: b.maybe(true) } });
  sendOrdinary(b, from, 2);
  b.advance();
  sendOrdinary(b, from, 2);
}

export function schemas(b: Builder, kind: string): void {
  b.add({ do: 'register' });
  const from = source(b, kind);
  const to = target(b, [kind, kind, kind, 'sqs-queue', 'native-queue']);
  b.create('route', {
    from,
    to,
    route: { decode: true, standardJson: b.maybe(true), body: b.maybe('red', 'large') },
  });
  b.several([2], () =>
    sendOrdinary(b, from, 6, (n) => {
      const value = order(b, n);
      return {
        body: b.pick([...FORMATS.map((one) => one.write(value)), b.pick(brokenRecords(value)), `#${n}`]),
        ...(kind === 'kafka-topic'
          ? { key: b.pick(['k1', ...FRAMED_KEYS]) }
          : { contentType: b.pick(['application/avro', undefined]), ttlMinutes: b.maybe(15) }),
      };
    }),
  );
  passTimers(b, b.pick([0, 2]));
}

/** A route is older than its ends, and its source is deleted and created again. */
export function lateEnds(b: Builder, kind: string): void {
  const resource = { name: b.newName(kind) };
  const to = { name: b.newName(b.pick(QUEUES)) };
  b.add({ do: 'foresee', resource });
  b.add(b.oneIn(3) ? { do: 'foresee', resource: to } : { do: 'create', ...to });
  b.create('route', { from: resource.name, to: to.name });
  b.several([2], () => {
    if (b.model.has(resource.name)) b.add({ do: 'delete', ...resource });
    b.attempt(() => ({ do: 'launch', resource, send: b.batch(resource, { change: ordinary }) }));
    if (!b.model.has(to.name)) b.add({ do: 'create', ...to });
  });
}

/** A client declares a queue with the name of an exchange that routes lead to and from. */
export function namesake(b: Builder): void {
  const exchange = target(b, ['amqp-exchange']);
  const entry = source(b, b.pick(QUEUES));
  const namesKinds = b.maybe(true);
  const declare = () => b.ifPossible(() => b.create('amqp-namesake', { to: exchange }));
  if (namesKinds) declare();
  b.create('route', { from: entry, to: exchange, route: { namesKinds } });
  b.create('route', { from: exchange, to: target(b, QUEUES), route: { namesKinds } });
  if (b.oneIn(2)) sendOrdinary(b, entry, 2);
  if (!namesKinds) declare();
  for (const to of [exchange, entry, exchange]) sendOrdinary(b, to, 2);
}

/** A backlog is larger than the target, or than a queue behind it. */
export function boundedTarget(b: Builder, kind: string): void {
  const isMqtt = b.model.setup.isTight === true && b.oneIn(2);
  const from = b.create(b.pick(['amqp-queue', 'native-queue', 'native-log']));
  const queue = isMqtt
    ? source(b, b.pick(SUBSCRIBERS['mqtt-topic']!))
    : b.create('amqp-queue', { maxLength: 3, rejectsWhenFull: kind === 'amqp-exchange' || b.maybe(true) });
  const to = isMqtt || kind === 'amqp-queue' ? entryOf(b, queue) : b.create(kind);
  if (kindName(to) === 'amqp-exchange') b.create('amqp-binding', { from: to, to: queue });
  b.create('route', { from, to });
  b.several([1, 2], () => {
    sendOrdinary(b, from, isMqtt ? TIGHT_MQTT_MESSAGES + 3 : b.pick([5, 6]));
    b.attempt(() => ({ do: 'drain', from: queue, isInterrupted: b.pick([true, undefined]) }));
  });
}

/** A route is the only consumer of a queue that expires when it is unused. */
export function idleSource(b: Builder, kind: string): void {
  const idleMinutes = kind === 'pubsub-subscription' ? DAY_MINUTES : 15;
  const from = source(b, kind, { idleMinutes });
  // The model cannot move the clock while a paused route has a Pub/Sub backlog that would expire.
  const paused = kind === 'pubsub-subscription' ? undefined : b.maybe(true);
  const route = b.create('route', { from, to: target(b, QUEUES), route: { paused } });
  sendOrdinary(b, from, 2);
  readAll(b);
  b.advance(idleMinutes === DAY_MINUTES ? DAY_MINUTES + 120 : 20);
  sendOrdinary(b, from, 2);
  setPaused(b, route, false);
  b.add({ do: 'delete', name: route });
}

export function expiry(b: Builder): void {
  const kind = b.pick(['amqp-queue', 'servicebus-queue']);
  const from = source(b, kind);
  b.create('route', { from, to: b.create(b.pick([kind, kind, b.pick(QUEUES)])) });
  sendOrdinary(b, from, 5, () => ({ ttlMinutes: b.pick([...DURATIONS, undefined]) }));
  b.several([1, 2], () => b.advance());
}

/** `encode` takes any message through SQS, and `keepTypes` keeps its attributes' types. */
export function conversion(b: Builder, option: string): void {
  const typed = ['amqp-queue', 'servicebus-queue', 'kafka-topic'];
  const from = source(b, b.pick(typed));
  const to = target(b, option === 'encode' ? ['sqs-queue'] : [...typed, 'sqs-queue']);
  b.create('route', { from, to, route: { [option]: true } });
  b.several([3], () => b.send(from, { count: 3 }));
  readAll(b);
  if (option === 'encode') b.create('route', { from: to, to: target(b, typed) });
  b.several([2], () => b.send(from, { count: 3 }));
}

/** Opposite routes have no echo between topics, and reach the limit on hops between queues. */
export function circle(b: Builder, role: string): void {
  const kinds = role === 'queue' ? QUEUES : ['amqp-exchange', 'mqtt-topic', 'pubsub-topic', 'kafka-topic'];
  const ends = b.several([2, 3], () => target(b, kinds));
  for (const [i, from] of ends.entries()) b.create('route', { from, to: ends.at(i - 1) });
  for (const end of ends) sendOrdinary(b, end, 2);
}
