/* What each step does to the model. */
import { isDeepStrictEqual } from 'node:util';
import {
  EXPIRE_MINUTES,
  isTransaction,
  outcomeOf,
  toBytes,
  type ClientName,
  type Outcome,
  type Resource,
  type Send,
  type Step,
  type StepName,
} from '../script.js';
import { ABILITIES } from './abilities.js';
import { assume, exceeds, firstOf, MIB, unordered, viewAs, type Copy } from './copy.js';
import { withPolicy } from './kinds/amqp.js';
import { kindName, REFERENCES, type Model } from './model.js';
import { consume, seek, snapshot } from './replays.js';

/** What the client of a step must see. */
export interface Prediction {
  /** For each sent message, whether the broker takes it. */
  readonly confirmed?: readonly boolean[];
  readonly received?: readonly Copy[];
  readonly offset?: number;
}

/** SQS shows ten tags of another protocol, of which that protocol's own fields take some. */
const ALIAS_ATTRIBUTES_MAX = 2;
const GROUP_BATCH_MAX = 10;
/** An MQTT client gets no more until it acknowledges. */
const MQTT_UNACKED_BYTES_MAX = 8 * MIB;

export function seenBy(via: ClientName, stored: Copy): Copy {
  const { protocol } = ABILITIES[via];
  const copy = viewAs(stored, protocol);
  if (via === 'stomp')
    return {
      ...copy,
      attributes: copy.attributes
        ?.filter(([, , type]) => type !== 'bytes')
        .map(([name, value]) => [name, value]),
    };
  return copy;
}

/** Another protocol's message has only its body and attributes in plain form. */
function seenThroughAlias(via: ClientName, stored: Copy): Copy {
  const { body, attributes = [], envelopes, lane, protocols, hops, mayRepeat } = seenBy(via, stored);
  const fits = attributes.length <= ALIAS_ATTRIBUTES_MAX && !stored.hasAddedAttributes && hops === 0;
  const shown =
    via === 'sqs'
      ? attributes.filter(([name, value]) => fits && value !== '' && !name.includes(':'))
      : attributes;
  return { body, attributes: shown, envelopes, lane, protocols, hops, mayRepeat, isAliased: true };
}

function put(model: Model, self: Resource): void {
  const { outlives, child } = model.kind(self.name);
  const old = model.resources.get(self.name);
  for (const field of REFERENCES) {
    const name = self[field];
    const mayLack =
      kindName(self.name) === 'route' && outlives?.includes(field) && model.deleted.has(name ?? '');
    assume(name === undefined || model.has(name) || mayLack === true, `its ${field} exists`);
  }
  if (old?.maxDeliveries !== self.maxDeliveries)
    assume(
      model.copies(self).every((one) => one.deliveries === 0),
      'no message is beyond a new limit',
    );
  assume(self.type !== 'remote' || !model.isTargetDown, 'a new shovel can connect');
  model.resources.set(self.name, self);
  model.deleted.delete(self.name);
  if (old === undefined) {
    model.usedAt.set(self.name, model.now);
    if (child !== undefined) put(model, { name: model.childOf(self), from: self.name });
  }
  model.kind(self.name).onPut?.(self, old, model);
}

function assumeEditable(model: Model, self: Resource): void {
  const old = model.get(self.name);
  const editable: readonly string[] = model.kind(self.name).editable ?? [];
  const fields = Object.keys({ ...old, ...self }) as (keyof Resource)[];
  assume(
    fields.every((field) => isDeepStrictEqual(old[field], self[field]) || editable.includes(field)),
    'fixed settings stay',
  );
}

function send(model: Model, { to, via, ending, messages }: Send): Prediction {
  const target = model.get(to);
  const copies = messages.map((message): Copy => ({
    ...message,
    protocols: [ABILITIES[via].protocol],
    hops: 0,
    lane: to,
  }));
  assume(copies.length > 0, 'there is a message');
  if (ABILITIES[via].protocol === 'aws')
    assume(
      copies.every((one) => (target.isGrouped ? one.key !== undefined && !one.delayMinutes : !one.id)),
      'FIFO fields fit',
    );
  assume(via !== 'admin' || !target.maxDeliveries, 'the sender can set a delivery limit');
  // In AMQP 1.0 the limit applies to the whole encoded message.
  if (via === 'amqp10')
    assume(
      copies.every((one) => exceeds(one, MIB, 'all') === exceeds(one, MIB, 'body')),
      'the body decides',
    );
  if (isTransaction(ending)) {
    assume(
      target.type !== 'compact' && !target.rejectsWhenFull,
      'a transaction meets neither compaction nor a full queue',
    );
    const isStored = !copies.some((copy) => model.refuses(to, copy)) && ending === 'commit';
    if (isStored) for (const copy of copies) model.publish(to, copy);
    else model.aborted.add(to);
    return { confirmed: copies.map(() => isStored) };
  }
  const confirmed = copies.map((copy) => {
    const isRefused = model.refuses(to, copy);
    if (ending !== undefined) {
      assume(!isRefused && model.during !== 'crash', 'an unconfirmed message is taken');
      assume(ending !== 'will' || !copy.body?.includes('dots>'), 'a will is small');
      model.visibly(() => model.publish(to, copy));
    } else if (!isRefused) model.publish(to, copy);
    return !isRefused;
  });
  return { confirmed };
}

function settle(model: Model, queue: Resource, copy: Copy, outcome: Outcome): void {
  if (outcome === 'ack' || outcome === 'ack-commit' || outcome === 'defer') return;
  if (outcome === 'reject') {
    model.deadLetter(queue, copy, 'rejected');
    return;
  }
  assume(copy.deliveries !== undefined || !queue.maxDeliveries, 'the number of deliveries is known');
  const deliveries = copy.deliveries === undefined ? undefined : copy.deliveries + 1;
  if ((deliveries ?? 0) >= (queue.maxDeliveries ?? Infinity)) {
    model.deadLetter(queue, copy, 'deliveries');
    return;
  }
  const keepsPlace =
    queue.isGrouped ??
    ['servicebus-queue', 'servicebus-subscription', 'mqtt-session'].includes(kindName(queue.name));
  assume(
    model.kind(queue.name).protocol !== 'mqtt' || copy.expiresAt === Infinity,
    'no MQTT message expires after its delivery has begun',
  );
  model.copies(queue).push({ ...(keepsPlace ? copy : unordered(copy)), deliveries });
}

function receive(model: Model, { from, via, outcomes, count }: Step<'receive'>): Prediction {
  const queue = model.real(from);
  const first = firstOf(model.ready(queue), count);
  const taken = model.take(queue, (copy) => first.includes(copy));
  assume(
    count === undefined || ['amqp', 'amqp10', 'native', 'servicebus'].includes(via),
    'the client can ask for a number',
  );
  assume(count === undefined || outcomes.join() === 'ack', 'the order of the rest is known');
  const isAcked = outcomes.join() === 'ack';
  assume(
    taken.length > 0 && outcomes.length > 0 && model.movers(queue).length === 0,
    'the client alone gets some messages',
  );
  assume(
    !queue.isGrouped || isAcked || (outcomes.length === 1 && taken.length <= GROUP_BATCH_MAX),
    'groups are settled whole',
  );
  assume(
    isAcked ||
      ABILITIES[via].protocol !== 'mqtt' ||
      taken.reduce((sum, { body }) => sum + toBytes(body).length, 0) < MQTT_UNACKED_BYTES_MAX,
    'the client gets all messages without an acknowledgement',
  );
  assume(!queue.isGrouped || via !== 'servicebus', 'sessions are read with the other client');
  assume(
    !outcomes.includes('reject') || (from === queue.name && !from.includes('dead-letters')),
    'the queue has dead letters',
  );
  if (outcomes.includes('expire')) {
    assume(
      taken.every((copy) => copy.expiresAt === Infinity),
      'no message expires under a lease',
    );
    model.during = 'jump';
  }
  for (const copy of taken) {
    assume(
      outcomes.length === 1 || !copy.envelopes?.includes('bytes'),
      'the client can read the number in the body',
    );
    // KubeMQ's API returns a message to the tail of any queue without groups.
    const settled = via === 'native' && !queue.isGrouped ? unordered(copy) : copy;
    settle(model, queue, settled, outcomeOf(outcomes, copy));
  }
  assume(
    model.copies(queue).length <= (withPolicy(queue, model).maxLength ?? Infinity),
    'returned messages fit',
  );
  if (outcomes.includes('expire')) advance(model, EXPIRE_MINUTES);
  assume(model.has(from), 'the queue is not deleted as idle meanwhile');
  const { protocol } = ABILITIES[via];
  return {
    received: taken.map((copy) =>
      (copy.protocols.at(-1) === protocol ? seenBy : seenThroughAlias)(via, copy),
    ),
  };
}

function advance(model: Model, minutes: number): void {
  assume(!model.setup.isCluster, 'there is a test clock');
  const before = new Map(model.all().map((one) => [one, model.copies(one).length - model.ready(one).length]));
  model.during = 'jump';
  model.now += minutes;
  for (const queue of model.all().filter(({ name }) => model.kind(name).role === 'queue'))
    for (const copy of model.take(queue, ({ expiresAt }) => expiresAt! <= model.now)) {
      assume(model.movers(queue).length === 0, 'no message expires while a route may hold it');
      model.deadLetter(queue, copy, 'expired');
    }
  comeToRest(model);
  for (const [self, delayed] of before) {
    // Azure never deletes an entity that forwards.
    if (
      !self.idleMinutes ||
      self.to !== undefined ||
      (model.kind(self.name).role === 'queue' && model.movers(self).length > 0) ||
      model.usedAt.get(self.name)! + self.idleMinutes > model.now
    )
      continue;
    assume(
      minutes > self.idleMinutes && delayed === 0 && model.moves === 0 && !self.deadLetter,
      'nothing uses an idle resource',
    );
    assume(
      !model.all('route').some(({ to }) => to === self.name) &&
        model.copies(self).every(({ step }) => step !== model.step),
      'nothing arrives',
    );
    model.remove(self);
  }
}

function comeToRest(model: Model): void {
  for (let before = -1; before !== model.moves + model.stores;) {
    before = model.moves + model.stores;
    for (const self of model.all()) model.kind(self.name).run?.(self, model);
  }
}

function resourceIn({ do: _, ...resource }: Step<'create' | 'edit'>): Resource {
  return resource;
}

const EFFECTS: { readonly [Name in StepName]: (model: Model, step: Step<Name>) => Prediction } = {
  create(model, step) {
    const old = model.deleted.get(step.name);
    assume(
      !model.has(step.name) && (old === undefined || old.isGrouped === step.isGrouped),
      'the name is free',
    );
    put(model, resourceIn(step));
    return {};
  },
  edit(model, step) {
    assumeEditable(model, resourceIn(step));
    assume(
      model.get(step.name).isWide === step.isWide && step.type !== 'unnamed',
      'only the file changes what names a route',
    );
    put(model, resourceIn(step));
    return {};
  },
  delete(model, { name, ifEmpty }) {
    assume(
      !ifEmpty || (kindName(name) === 'amqp-queue' && model.movers(model.get(name)).length === 0),
      'nobody holds a message',
    );
    if (ifEmpty && model.copies(model.get(name)).length > 0) return {};
    const kind = model.kind(name);
    assume(kind.define !== undefined || kind.role === 'alias', 'it can be deleted');
    model.remove(model.get(name));
    return {};
  },
  purge(model, { name }) {
    const queue = model.get(name);
    assume(
      model.take(queue).length > 0 && model.copies(queue).length + model.movers(queue).length === 0,
      'all messages are ready',
    );
    return {};
  },
  send,
  receive,
  consume: (model, step) => ({ received: consume(model, step).map((copy) => seenBy('kafka', copy)) }),
  seek(model, step) {
    seek(model, step);
    return {};
  },
  snapshot(model, step) {
    snapshot(model, step);
    return {};
  },
  select(model, { from }) {
    const queue = model.get(from);
    assume(model.ready(queue).length > 0 && !queue.isGrouped, 'there is a message to leave alone');
    return { received: [] };
  },
  offsets(model, { of, commits, ending }) {
    model.get(of);
    const last = commits.findLastIndex((one) => one === 'beside' || ending === 'commit');
    return { offset: last < 0 ? -1 : last + 1 };
  },
  advance(model, { minutes }) {
    advance(model, minutes);
    return {};
  },
  network(model, { event }) {
    assume(
      model.isTargetDown === (event !== 'target-down'),
      'the source is cut only while the target is down',
    );
    model.isTargetDown = event !== 'target-up';
    return {};
  },
  restart(model, { declare }) {
    if (declare === undefined) return {};
    if (model.has(declare.name)) assumeEditable(model, declare);
    put(model, declare);
    return {};
  },
  kill(model, { after }) {
    model.during = 'crash';
    return after ? send(model, after) : {};
  },
};

/** Throws `Undetermined` if the step has no single right result. The model cannot be used after that. */
export function predict<Name extends StepName>(model: Model, step: Step<Name>): Prediction {
  const isUnsure = model.all().some((self) => model.copies(self).some((copy) => copy.mayRepeat));
  const { outcomes } = step as Partial<Step<'receive'>>;
  assume(!isUnsure || outcomes?.join() === 'ack', 'messages that may have been repeated are only read');
  model.step++;
  model.moves = 0;
  model.emptied.clear();
  if (step.do === 'restart' || step.do === 'kill') model.arrivals.restartedIn = model.step;
  model.during = undefined;
  const prediction = EFFECTS[step.do](model, step);
  comeToRest(model);
  for (const self of model.all()) {
    const kind = model.kind(self.name);
    kind.check?.(self, model);
    assume(kind.role !== 'queue' || model.movers(self).length < 2, 'routes and shovels do not compete');
    const waits = kind.role === 'queue' ? model.movers(self).length > 0 : kind.role !== 'log';
    assume(
      model.copies(self).every((copy) => !copy.mayRepeat || (!waits && copy.dueAt === undefined)),
      'repeats can be read at once',
    );
  }
  return prediction;
}
