/* The steps that read messages again: Kafka's groups, seeks, replays and redrives. */
import type { Resource, Step } from '../script.ts';
import { assume, firstOf, through, unordered, type Copy } from './copy.ts';
import { kindName, type Model } from './model.ts';

function setOffsets(model: Model, topic: Resource, group: string, isBehind: (copy: Copy) => boolean): void {
  model.notes(topic).set(group, []);
  model.update(topic, (copy) => ({
    committedBy: [
      ...(copy.committedBy ?? []).filter((one) => one !== group),
      ...(isBehind(copy) ? [group] : []),
    ],
  }));
}

/** Returns the records that the member reads. */
export function consume(model: Model, { from, group, count, commits }: Step<'consume'>): Copy[] {
  const topic = model.get(from);
  const unread = model.copies(topic).filter(({ committedBy }) => !committedBy?.includes(group));
  const read = firstOf(unread, count);
  assume(
    unread.every(({ isOptional, isGone }) => !isOptional || isGone) || topic.type === 'compact',
    'retention does not race with the member',
  );
  model.notes(topic).set('has groups', []);
  if (commits) setOffsets(model, topic, group, (copy) => read.includes(copy) || !unread.includes(copy));
  return read;
}

export function snapshot(model: Model, { name }: Step<'snapshot'>): void {
  const self = model.get(name);
  assume(
    !model.notes(self).has('snapshot') && !self.ttlMinutes && !self.idleMinutes,
    'there is one snapshot, which lasts',
  );
  assume(model.movers(self).length === 0, 'no route holds a message');
  model.notes(self).set('snapshot', [...model.copies(self)]);
}

/** Sends an archive to its bus's rules, or a topic's archive to one subscription. */
function replay(model: Model, self: Resource): void {
  const source = model.get(self.from);
  const isBus = kindName(self.name) === 'eventbridge-archive';
  const archive = isBus ? model.copies(self) : (model.notes(source).get('archive') ?? []);
  const links = isBus ? model.movers(source) : [self];
  assume(
    archive.length > 0 && archive.every((one) => !one.mayRepeat && !one.isOptional),
    'the archive is known',
  );
  assume(
    links.every(({ name, to }) => kindName(name) !== 'route' && kindName(to!) !== 'eventbridge-bus'),
    'no replay is archived or routed',
  );
  model.arrivals.replay(model.step);
  for (const copy of [...archive])
    for (const link of links)
      model.kind(link.name).offer!(link, { ...through(copy, `replay ${model.step}`), id: undefined }, model);
}

export function redrive(model: Model, { from }: Step<'redrive'>): void {
  const queue = model.get(from);
  const taken = model.take(queue);
  assume(
    taken.length > 0 && model.copies(queue).length + model.movers(queue).length === 0,
    'all messages are ready',
  );
  model.arrivals.replay(model.step);
  for (const copy of taken) {
    const last = copy.deaths?.at(-1);
    assume(last?.hops === copy.hops && !copy.isAliased && !copy.forwards, 'it is a dead letter');
    const source = model.get(last.queue);
    assume(
      source !== queue &&
        !model.usedNames.has(source.name) &&
        model.all('amqp-policy').length === 0 &&
        (!source.isGrouped || copy.key !== undefined) &&
        ![source.maxLength, source.maxBytes, source.delayMinutes, source.to, source.isDisabled].some(
          Boolean,
        ) &&
        copy.expiresAt === Infinity &&
        !copy.ttlMinutes,
      'its source takes it back as it is',
    );
    model.notes(source).set('unknown', []);
    const isAmqp = kindName(source.name) === 'amqp-queue';
    assume(
      !isAmqp || (!copy.diedIn?.length && model.movers(source).length === 0),
      'its history and its first key do not decide',
    );
    model.store(source, {
      ...unordered(copy),
      deaths: [{ ...last, hops: -1 }],
      key: isAmqp ? undefined : copy.key,
    });
  }
}

export function seek(model: Model, { name, to, group }: Step<'seek'>): void {
  const self = model.get(name);
  if (kindName(name) === 'kafka-topic') {
    assume(group !== undefined && model.notes(self).has(group) && to !== 'snapshot', 'the group has offsets');
    setOffsets(model, self, group, () => to === 'end');
    return;
  }
  if (kindName(name) !== 'pubsub-subscription') {
    replay(model, self);
    return;
  }
  assume(!model.notes(self).has('unknown'), 'the model knows all that the topic has kept');
  const keepsAcked = self.keepsAcked ?? model.get(self.from).keepsAcked;
  const restored =
    to === 'end' ? [] : to === 'start' && !keepsAcked ? [...model.copies(self)] : model.notes(self).get(to);
  assume(restored !== undefined, 'the snapshot exists');
  assume(
    [...restored, ...model.copies(self)].every(
      (one) => !one.isAliased && !one.mayRepeat && one.expiresAt! > model.now,
    ),
    'the topic still has each message',
  );
  assume(model.movers(self).length === 0 || model.copies(self).length === 0, 'no route holds a message');
  assume(
    model.ready(self).length === model.copies(self).length || to !== 'start' || keepsAcked === true,
    'no retry is pending',
  );
  model.arrivals.replay(model.step);
  model.emptied.add(name);
  model
    .copies(self)
    .splice(
      0,
      Infinity,
      ...restored.map((one) => ({ ...one, dueAt: undefined, isLeased: undefined, deliveries: undefined })),
    );
}
