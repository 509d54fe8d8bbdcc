import { DAY_MINUTES, MINUTE_MS, toBytes, type Resource } from '../../script.ts';
import { assume, exceeds, MIB, OVERHEAD_BYTES_MAX, through, unordered, type Copy } from '../copy.ts';
import { DURATIONS, type Kind, type Model } from '../model.ts';
import { TIMES } from './kafka-times.ts';
import { DEAD_LETTER_PREFIX, shareGroupsOf } from './kafka-share.ts';

const YEAR_MS = 365 * DAY_MINUTES * MINUTE_MS;

const isOldEnough = ({ windowMinutes = 1 }: Resource, record: Copy, model: Model): boolean =>
  record.storedAt! + windowMinutes <= model.now;

function refusesTime({ times }: Resource, { time }: Copy): boolean {
  return time === TIMES.future
    ? times !== 'any' && times !== 'replaced'
    : time === TIMES.past && times === 'recent';
}

/** Whether a jump of the clock must have removed the record at this index. */
function isGone(self: Resource, record: Copy, index: number, model: Model): boolean {
  if (self.type !== 'compact') return record.expiresAt! <= model.now;
  return model
    .copies(self)
    .slice(index + 1)
    .some(
      (later) =>
        later.key === record.key &&
        isOldEnough(self, later, model) &&
        model.isInOrder(record, later) &&
        (!self.partitions || record.hops + later.hops === 0),
    );
}

/** Whether retention or compaction may remove the record at this index. Kafka does not say when they do. */
function isRemovable(self: Resource, record: Copy, index: number, model: Model): boolean {
  if (record.expiresAt! <= model.now) return true;
  const later = model
    .copies(self)
    .filter((other, i) => i > index || (i < index && !model.isInOrder(other, record)));
  if (record.mayRepeat) later.push(record);
  if (self.type === 'compact')
    return (
      isOldEnough(self, record, model) && later.some(({ key }) => key === record.key || record.body === null)
    );
  if (self.maxBytes === undefined) return false;
  return later.reduce((sum, { body }) => sum + toBytes(body).length + OVERHEAD_BYTES_MAX, 0) >= self.maxBytes;
}

function asRecord(self: Resource, given: Copy): Copy {
  const copy = self.times === 'replaced' || refusesTime(self, given) ? { ...given, time: 'now' } : given;
  if (self.partitions === undefined) return copy;
  return copy.key || copy.protocols.length === 1 ? through(copy, copy.key) : unordered(copy);
}

export const KAFKA_KINDS: Readonly<Record<string, Kind>> = {
  'kafka-topic': {
    protocol: 'kafka',
    role: 'log',
    senders: ['kafka'],
    receivers: ['kafka'],
    bytesMax: MIB,
    declaredAt: 'connectors.kafka.topics',
    editable: ['maxBytes'],
    generate: (dice) => ({
      partitions: dice.maybe(3),
      times: dice.maybe('replaced', 'recent', 'any'),
      sizeLimit: dice.maybe(MIB / 16, undefined),
      ...dice.pick([
        {},
        {},
        { type: 'compact', windowMinutes: dice.maybe(15), compactsByAge: dice.maybe(true) },
        { maxBytes: MIB / 2 },
        { ttlMinutes: dice.pick(DURATIONS) },
      ]),
    }),
    channel: ({ name }) => `kafka.${name}`,
    define: (self) => ({
      name: self.name,
      partitions: self.partitions ?? 1,
      configs: {
        'max.message.bytes': self.sizeLimit ?? MIB,
        'message.timestamp.type': self.times === 'replaced' ? 'LogAppendTime' : undefined,
        'message.timestamp.before.max.ms': self.times === 'recent' ? YEAR_MS : undefined,
        'message.timestamp.after.max.ms': self.times === 'any' ? TIMES.future : undefined,
        'errors.deadletterqueue.group.enable': self.name.startsWith(DEAD_LETTER_PREFIX) || undefined,
        'retention.bytes': self.maxBytes ?? -1,
        'retention.ms': self.ttlMinutes ? self.ttlMinutes * MINUTE_MS : -1,
        ...(self.type && {
          'cleanup.policy': 'compact',
          'delete.retention.ms': MINUTE_MS,
          'min.compaction.lag.ms': self.windowMinutes && self.windowMinutes * MINUTE_MS,
          'min.cleanable.dirty.ratio': self.compactsByAge ? 1 : 0,
          'max.compaction.lag.ms': self.compactsByAge && (self.windowMinutes ?? 5) * MINUTE_MS,
        }),
      },
    }),
    refuses(self, copy) {
      assume(
        self.type !== 'compact' || copy.protocols.length === 1 || /^k\d$/.test(copy.key ?? ''),
        'the key is known',
      );
      return (
        (self.type === 'compact' && copy.key === undefined) ||
        exceeds(copy, self.sizeLimit ?? MIB, 'all') ||
        (copy.hops === 0 && refusesTime(self, copy))
      );
    },
    priorityOf: ({ partitions }) => (partitions ? undefined : 0),
    accept: (self, copy, model) => model.store(self, asRecord(self, copy)),
    onAborted(self, copies, model) {
      for (const group of shareGroupsOf(self, model).filter(({ readsCommitted }) => !readsCommitted)) {
        assume(!copies.some((copy) => model.refuses(self.name, copy)), 'the topic has every aborted record');
        for (const copy of copies) model.store(group, asRecord(self, copy));
        // The test kit counts an aborted record once a member has got it.
        model.arrivals.mayRepeat = true;
      }
    },
    run(self, model) {
      model.update(self, (record, index) => ({
        isGone: isGone(self, record, index, model),
        isOptional: record.isOptional === true || isRemovable(self, record, index, model),
      }));
    },
    check(self, model) {
      assume(
        !self.maxBytes || !model.aborted.has(self.name),
        'only committed records count towards the size',
      );
      const routes = model.movers(self);
      const isRead = model.copies(self).every((one) => !one.isOptional || one.step !== model.step);
      const waits = routes.some((route) => model.copies(route).length > 0);
      const isWhole = model.copies(self).every((one) => !one.isOptional);
      assume(routes.length === 0 || (waits ? isWhole : isRead), 'retention does not race with a route');
    },
  },
};
