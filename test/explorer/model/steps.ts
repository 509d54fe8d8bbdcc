/* What each step does to the model. */
import { isDeepStrictEqual } from 'node:util';
import { isTransaction, type Resource, type Send, type Step, type StepName } from '../script.ts';
import { ABILITIES } from './abilities.ts';
import { assume, exceeds, MIB, type Copy } from './copy.ts';
import { REFERENCES } from './kind.ts';
import { kindName, type Model } from './model.ts';
import { interruptMembers } from './kinds/kafka-share.ts';
import { isRefusedByQuota } from './quota.ts';
import { assumeFlow } from './flows.ts';
import { assumeBusy, assumeRetirement } from './races.ts';
import { advance, blocksGroup, comeToRest, receive } from './receiving.ts';
import { consume, redrive, seek, snapshot } from './replays.ts';
import { seenBy } from './views.ts';
import { drain, drainingClient } from './routes/drain.ts';
import { backlogHolder, REGISTRY } from './routes/move.ts';

/** What the client of a step must see. */
export interface Prediction {
  /** For each sent message, whether the broker takes it. */
  readonly confirmed?: readonly boolean[];
  readonly received?: readonly Copy[];
  readonly offset?: number;
}

function put(model: Model, self: Resource): void {
  const { outlives, child } = model.kind(self.name);
  const old = model.resources.get(self.name);
  for (const field of REFERENCES) {
    const name = self[field];
    // Only so can two AMQP queues dead-letter to each other.
    if (field === 'deadLetter' && kindName(self.name) === 'amqp-queue') continue;
    const mayLack =
      kindName(self.name) === 'route' && outlives?.includes(field) && model.deleted.has(name ?? '');
    assume(name === undefined || model.has(name) || mayLack === true, `its ${field} exists`);
  }
  if (old?.maxDeliveries !== self.maxDeliveries)
    assume(
      model.copies(self).every((one) => one.deliveries === 0 && !one.isLeased),
      'no message is beyond a new limit',
    );
  assume(self.type !== 'remote' || !model.isTargetDown, 'a new shovel can connect');
  if (old === undefined && model.kind(self.name).role === 'topic')
    for (const route of model.all('route').filter(({ to }) => to === self.name))
      assume(
        model.copies(backlogHolder(route, model)).length === 0 && model.kind(route.from!).role !== 'log',
        "no backlog waits for a new topic's first subscription",
      );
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
  assume(
    model.during !== 'crash' || !copies.some(({ isTransient }) => isTransient),
    'a confirmed message is synced',
  );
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
  const isOverQuota = isRefusedByQuota(target, model);
  assume(
    !isOverQuota || kindName(to) !== 'mqtt-topic' || via !== 'amqp' || model.setup.hasBridge,
    'the bridge is on',
  );
  if (isTransaction(ending)) {
    assume(
      target.type !== 'compact' && !target.rejectsWhenFull,
      'a transaction meets neither compaction nor a full queue',
    );
    model.transactional.add(to);
    const isStored = !isOverQuota && !copies.some((copy) => model.refuses(to, copy)) && ending === 'commit';
    if (isStored) for (const copy of copies) model.publish(to, copy);
    else {
      model.aborted.add(to);
      if (!isOverQuota) model.kind(to).onAborted?.(target, copies, model);
    }
    return { confirmed: copies.map(() => isStored) };
  }
  const confirmed = copies.map((copy) => {
    assume(isRefusedByQuota(target, model) === isOverQuota, 'only the last message crosses the quota');
    const isRefused = isOverQuota || model.refuses(to, copy);
    if (ending !== undefined) {
      assume(!isRefused && model.during !== 'crash', 'an unconfirmed message is taken');
      assume(ending !== 'will' || !copy.body?.includes('dots>'), 'a will is small');
      model.visibly(() => model.publish(to, copy));
    } else if (!isRefused) model.publish(to, copy);
    else if (!isOverQuota) model.kind(to).onRefused?.(target, copy, model);
    return !isRefused;
  });
  return { confirmed };
}

function resourceIn({ do: _, ...resource }: Step<'create' | 'edit'>): Resource {
  return resource;
}

function interruptLeases(model: Model, isKill: boolean): void {
  interruptMembers(model, isKill);
  for (const self of model.all()) model.update(self, ({ isLeased }) => ({ isInterrupted: isLeased }));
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
  retire(model, step) {
    assumeRetirement(model, step);
    return {};
  },
  flow(model, step) {
    assumeFlow(model, step);
    return {};
  },
  purge(model, { name }) {
    const queue = model.get(name);
    assume(queue.type !== 'compact', 'it can be purged');
    // Delayed messages go too, and leased ones stay.
    if (/^(sqs|native)-queue|^pubsub-subscription/.test(name))
      model.update(queue, ({ isLeased }) => (isLeased ? {} : { dueAt: undefined }));
    assume(
      model.take(queue).length > 0 &&
        model.copies(queue).every(({ isLeased }) => isLeased) &&
        model.movers(queue).length === 0,
      'it is known which messages go',
    );
    return {};
  },
  send,
  receive: (model, step) => ({ received: receive(model, step) }),
  redrive(model, step) {
    redrive(model, step);
    return {};
  },
  subscribe(model, { to }) {
    const retained = model.notes(model.get(to)).get('retained');
    assume(retained !== undefined, 'the topic has had a retained message');
    return {
      received: retained
        .filter(({ expiresAt }) => expiresAt! > model.now)
        .map((copy) => seenBy('mqtt', copy)),
    };
  },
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
    assume(
      model.ready(queue).length > 0 && !queue.isGrouped && !queue.deletesItself,
      'there is a message to leave alone',
    );
    return { received: [] };
  },
  offsets(model, { of, commits, ending }) {
    model.get(of);
    const last = commits.findLastIndex((one) => one === 'beside' || ending === 'commit');
    return { offset: last < 0 ? -1 : last + 1 };
  },
  converse(model) {
    assume(!model.setup.isCluster && model.resources.size === 0, 'a conversation has the clock to itself');
    return {};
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
  foresee(model, { resource }) {
    assume(!model.has(resource.name) && model.kind(resource.name).define !== undefined, 'it is missing');
    model.deleted.set(resource.name, resource);
    return {};
  },
  launch(model, step) {
    EFFECTS.create(model, { do: 'create', ...step.resource });
    comeToRest(model);
    assume(model.moves === 0, 'no backlog races with the sender');
    return send(model, step.send);
  },
  register(model) {
    assume(!model.has(REGISTRY), 'the schemas are new');
    put(model, { name: REGISTRY });
    return {};
  },
  drain: (model, step) => ({
    received: drain(model, step).map((copy) => seenBy(drainingClient(model, step.from), copy)),
  }),
  restart(model, { declare, ...busy }) {
    assumeBusy(model, busy, false);
    interruptLeases(model, false);
    if (declare === undefined) return {};
    if (model.has(declare.name)) assumeEditable(model, declare);
    assume(!declare.usesPolicy && !declare.hasSchema && !declare.isTransient, 'the file has all of it');
    put(model, declare);
    return {};
  },
  kill(model, { after, ...busy }) {
    assumeBusy(model, busy, true);
    interruptLeases(model, true);
    // The client looks its target up in the model, which has already taken this step.
    const isGone = after !== undefined && model.has(after.to) && model.get(after.to).isTransient === true;
    assume(!isGone, 'the target of the last send outlives the kill');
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
  model.vanished.clear();
  if (step.do === 'restart' || step.do === 'kill') model.arrivals.restartedIn = model.step;
  model.during = undefined;
  const prediction = EFFECTS[step.do](model, step);
  comeToRest(model);
  if (model.arrivals.restartedIn === model.step) {
    const transient = model.all().filter(({ isTransient }) => isTransient);
    assume(transient.length === 0 || model.moves === 0, 'no message is on its way to a transient resource');
    for (const self of transient) model.vanish(self);
    comeToRest(model);
  }
  for (const self of model.all()) {
    assume(
      !model.copies(self).some((copy) => copy.isLeased ?? (self.isGrouped && blocksGroup(copy, model))) ||
        model.movers(self).length === 0,
      'no route waits for a lease or a blocked group',
    );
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
