/* Uses a system so that each of its settings makes a difference to what a client receives. */
import { ABILITIES } from '../model/abilities.ts';
import { assume } from '../model/copy.ts';
import { isShareGroup } from '../model/kinds/kafka-share.ts';
import { kindName } from '../model/model.ts';
import type { Message, Outcome, Resource, Step } from '../script.ts';
import type { Builder } from './builder.ts';
import { generateSpecialStep } from './steps.ts';

/** The outcomes after which a message comes again. */
export const RETURNS: readonly Outcome[] = ['release', 'expire', 'close', 'cut', 'ack-rollback'];
/** Timers that are further ahead are defaults, which only some shapes wait for. */
const TIMER_MINUTES_MAX = 30;

export const SUBSCRIBERS: Readonly<Record<string, readonly string[]>> = {
  'sns-topic': ['sns-subscription'],
  'eventbridge-bus': ['eventbridge-rule'],
  'pubsub-topic': ['pubsub-subscription'],
  'amqp-exchange': ['amqp-binding'],
  'servicebus-topic': ['servicebus-subscription'],
  'mqtt-topic': ['mqtt-session', 'mqtt-session', 'mqtt-shared-subscription'],
};

/** A message that every target takes, and that has no timer. */
export function ordinary(number: number, { body, attributes, id }: Message): Partial<Message> {
  return {
    body: body?.includes('"colour"') ? body : `{"n":"#${number}"}`,
    attributes: attributes?.slice(0, 2),
    id: id && `id${number}`,
    delayMinutes: undefined,
    ttlMinutes: undefined,
  };
}

const queuesOf = (b: Builder): Resource[] =>
  b.existing(({ role }, self) => role === 'queue' || role === 'alias' || isShareGroup(self));

/** Gives a topic a subscriber with a queue of its own. A plain one gets every message. */
export function subscribe(b: Builder, from: string, isPlain = false): string {
  const kind = b.pick(SUBSCRIBERS[kindName(from)] ?? []);
  const { isGrouped } = b.model.get(from);
  const queueKind = kind === 'amqp-binding' ? 'amqp-queue' : 'sqs-queue';
  const to = b.model.kind(kind).role === 'link' ? b.create(queueKind, { isGrouped }) : undefined;
  if (!isPlain) return b.vary(kind, { from, to });
  return b.create(kind, { from, to, type: kind === 'sns-subscription' ? 'raw' : undefined });
}

/** Nothing shows what a topic does until it has a subscriber. */
export function subscribeAll(b: Builder): void {
  for (const { name } of b.existing(({ role }) => role === 'topic'))
    if (!b.model.all().some(({ from }) => from === name)) b.ifPossible(() => subscribe(b, name, b.oneIn(2)));
}

/** The nearest resource that clients can send to and whose messages come to this one. */
export function entryOf(b: Builder, name: string): string {
  if (b.model.kind(name).senders) return name;
  const from = b.model.get(name).from ?? b.model.all().find(({ to }) => to === name)?.from;
  return from === undefined ? b.pick(b.existing(({ senders }) => senders)).name : entryOf(b, from);
}

export function readAll(b: Builder): void {
  // An alias is newer than its queue, and would otherwise always find it empty.
  for (const { name } of b.oneIn(2) ? queuesOf(b) : queuesOf(b).reverse())
    if (b.readyIn(name) > 0 && !b.receive(name, ['ack'])) b.add({ do: 'drain', from: name });
}

/** Each jump is checked, so a long timer is also seen shortly before it ends. */
export function passTimers(b: Builder, jumps = 2): void {
  const isNear = (time = 0): boolean => time > b.model.now && time <= b.model.now + TIMER_MINUTES_MAX;
  const hasTimer = (self: Resource): boolean =>
    self.deduplicates === true ||
    self.type === 'compact' ||
    (self.isGrouped === true && b.model.kind(self.name).protocol === 'aws') ||
    b.model.copies(self).some(({ dueAt, expiresAt }) => isNear(dueAt) || isNear(expiresAt));
  for (let i = 0; i < jumps; i++) if (!b.model.all().some(hasTimer) || !b.advance()) return;
}

/** Returns messages until the queue's limit is reached, or works on them in some other way. */
function work(b: Builder, { name, maxDeliveries, deadLetter }: Resource): void {
  if (maxDeliveries !== undefined && !b.oneIn(4)) {
    for (let i = 0; i < maxDeliveries; i++) {
      b.receive(name, RETURNS);
      if (b.readyIn(name) === 0) passTimers(b);
    }
  } else if (deadLetter === undefined || !b.receive(name, ['reject'])) {
    b.several([1, 1, 2], () => b.receive(name, undefined, b.maybe(1, 2)) || b.receive(name));
  }
}

export function special(b: Builder): boolean {
  return b.attempt(() => generateSpecialStep(b, b.model), 3);
}

function edit(b: Builder): Step {
  const old = b.pick(b.existing(({ editable }) => editable));
  const field = b.pick(b.model.kind(old.name).editable!);
  const value = b.draft(kindName(old.name), true)[field];
  assume(JSON.stringify(value) !== JSON.stringify(old[field]), 'something changes');
  return { do: 'edit', ...old, [field]: value };
}

function select(b: Builder): Step {
  const from = b.pick(queuesOf(b).filter(({ name }) => b.readyIn(name) > 0)).name;
  const via = b.pick(b.model.kind(from).receivers!.filter((one) => ABILITIES[one].hasSelectors));
  return { do: 'select', from, via };
}

function network(b: Builder): Step {
  b.pick(b.existing((_kind, { type }) => type === 'remote'));
  return { do: 'network', event: b.model.isTargetDown ? b.pick(['source-cut', 'target-up']) : 'target-down' };
}

function purge(b: Builder): Step {
  const queues = b.existing((kind) => kind.role === 'queue' && kind.define !== undefined);
  return { do: 'purge', name: b.pick(queues.filter(({ name }) => b.readyIn(name) > 0)).name };
}

function remove(b: Builder): Step {
  return { do: 'delete', name: b.pick(b.existing((kind) => kind.generate !== undefined)).name };
}

function recreate(b: Builder): Step {
  const deleted = [...b.model.deleted.values()];
  return { do: 'create', ...b.pick(deleted.filter(({ name }) => b.model.kind(name).generate !== undefined)) };
}

/** Something that an operator, the network or another client does. */
export function disturb(b: Builder): void {
  b.attempt(() => b.pick([edit, edit, edit, select, network, network, purge, remove, recreate, recreate])(b));
}

export function exercise(b: Builder, entry: string, rounds: number = b.pick([2, 3])): void {
  subscribeAll(b);
  for (let round = 0; round < rounds; round++) {
    const { deleted } = b.model;
    if (deleted.has(entry)) for (const old of [...deleted.values()]) restore(b, old);
    // Enough to pass a length limit, and both to match and to miss a filter.
    if (!b.send(entry, { count: b.pick([3, 5, 6]) })) b.send(entry, { change: ordinary });
    if (b.oneIn(3)) passTimers(b, 1);
    if (b.oneIn(2)) b.attempt(() => ({ do: 'send', ...b.batch(b.pick(b.existing((kind) => kind.senders))) }));
    b.several([0, 1, 2], () => special(b));
    if (b.oneIn(3)) disturb(b);
    for (const queue of queuesOf(b).reverse()) if (b.readyIn(queue.name) > 0 && !b.oneIn(4)) work(b, queue);
    b.several([0, 1], () => special(b));
    if (!b.oneIn(3)) passTimers(b);
    if (b.oneIn(2)) readAll(b);
    if (round < rounds - 1 && b.oneIn(2)) disturb(b);
  }
}

function restore(b: Builder, old: Resource | undefined): void {
  if (old && b.model.kind(old.name).generate !== undefined) b.add({ do: 'create', ...old });
}

export function setPaused(b: Builder, name: string, paused: boolean): void {
  const old = b.model.get(name);
  b.add({ do: 'edit', ...old, route: { ...old.route, paused } });
}

/** Lets every waiting message arrive, and reads every queue. */
export function finish(b: Builder): void {
  if (b.model.isTargetDown) b.add({ do: 'network', event: 'target-up' });
  for (const { name, to, route } of b.model.all('route')) {
    restore(b, b.model.deleted.get(to!));
    if (route?.paused) setPaused(b, name, false);
  }
  readAll(b);
  const waits = (one: Resource): boolean =>
    one.idleMinutes !== undefined || b.model.ready(one).length < b.model.copies(one).length;
  if (b.model.all().some(waits) && b.advance(20)) readAll(b);
}
