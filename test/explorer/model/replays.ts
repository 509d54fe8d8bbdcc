/* The steps that read messages again: Kafka's groups, and Pub/Sub's seeks and snapshots. */
import type { Resource, Step } from '../script.js';
import { assume, firstOf, type Copy } from './copy.js';
import { kindName, type Model } from './model.js';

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
    unread.every(({ isOptional }) => !isOptional) || topic.type === 'compact',
    'retention does not race with the member',
  );
  if (commits) setOffsets(model, topic, group, (copy) => read.includes(copy) || !unread.includes(copy));
  return read;
}

export function snapshot(model: Model, { name }: Step<'snapshot'>): void {
  const self = model.get(name);
  assume(!model.notes(self).has('snapshot') && !self.ttlMinutes, 'there is one snapshot, which lasts');
  assume(model.movers(self).length === 0, 'no route holds a message');
  model.notes(self).set('snapshot', [...model.copies(self)]);
}

export function seek(model: Model, { name, to, group }: Step<'seek'>): void {
  const self = model.get(name);
  if (kindName(name) === 'kafka-topic') {
    assume(group !== undefined && model.notes(self).has(group) && to !== 'snapshot', 'the group has offsets');
    setOffsets(model, self, group, () => to === 'end');
    return;
  }
  const restored =
    to === 'end'
      ? []
      : to === 'start' && !self.keepsAcked
        ? [...model.copies(self)]
        : model.notes(self).get(to);
  assume(restored !== undefined, 'the snapshot exists');
  assume(
    [...restored, ...model.copies(self)].every(
      (one) => !one.isAliased && !one.mayRepeat && one.expiresAt! > model.now,
    ),
    'the topic still has each message',
  );
  assume(model.movers(self).length === 0 || model.copies(self).length === 0, 'no route holds a message');
  assume(
    model.ready(self).length === model.copies(self).length || to !== 'start' || self.keepsAcked === true,
    'no retry is pending',
  );
  model.arrivals.mayRepeat = true;
  model.emptied.add(name);
  model
    .copies(self)
    .splice(0, Infinity, ...restored.map((one) => ({ ...one, dueAt: undefined, deliveries: undefined })));
}
