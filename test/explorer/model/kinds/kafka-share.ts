/* Share groups, as docs/reference/kafka-share-groups.md describes them. Each reads one topic, and its copies are its unfinished records. */
import { MINUTE_MS, type Resource } from '../../script.ts';
import { assume, convert, viewAs, type Copy, type Death } from '../copy.ts';
import { TIMES } from './kafka-times.ts';
import { DURATIONS, kindName, type Kind, type Model } from '../model.ts';

export const SHARE_GROUP = 'kafka-share-group';
/** A topic whose name begins with this takes dead letters. */
export const DEAD_LETTER_PREFIX = 'dlq.';
export const DEFAULT_SHARE_DELIVERIES = 5;

/** Longer than a script, so that a member needs no heartbeats. */
const SESSION_MINUTES = 10;

export const isShareGroup = ({ name }: Resource): boolean => kindName(name) === SHARE_GROUP;

export function shareGroupsOf({ name }: Resource, model: Model): Resource[] {
  return model.all(SHARE_GROUP).filter(({ from }) => from === name);
}

export const hasStarted = (group: Resource, model: Model): boolean => model.notes(group).has('started');

/** The group's first fetch chooses its start, and skips the records before it. */
export function startReading(group: Resource, model: Model): void {
  const copies = model.copies(group);
  const first = {
    earliest: 0,
    recent: copies.findIndex(({ time }) => time !== TIMES.past),
    latest: copies.length,
  }[group.startsAt ?? 'latest'];
  assume(
    group.startsAt !== 'recent' ||
      (first >= 0 &&
        !model.get(group.from).partitions &&
        copies.every(({ hops }) => hops === 0) &&
        !model.aborted.has(group.from!)),
    'it is known which record is the first that is new enough',
  );
  copies.splice(0, first);
  model.notes(group).set('started', []);
  model.notes(model.get(group.from)).set('has groups', []);
}

/**
 * A member's records become available, without counting as a delivery, when its node stops or crashes. In a cluster, the explorer kills
 * the other node, so they stay locked.
 */
export function interruptMembers(model: Model, isKill: boolean): void {
  for (const group of model.all(SHARE_GROUP)) {
    const notes = model.notes(group);
    if (!model.copies(group).some(({ isLeased }) => isLeased)) continue;
    if (isKill && model.setup.isCluster) {
      assume(!notes.has('has outlived a kill'), "the member's node is not the controller");
      notes.set('has outlived a kill', []);
    } else {
      model.update(group, () => ({ isLeased: undefined, dueAt: undefined }));
      // A released record has its place by offset again.
      model.copies(group).sort((a, b) => a.serial! - b.serial!);
    }
  }
}

function deadLetterOf(group: Resource, copy: Copy, death: Death): Copy {
  const { body, envelopes, key, isKeyExact, protocols } = viewAs(copy, 'kafka');
  assume(
    !group.copiesRecords || protocols.length === 1 || key !== undefined || !copy.key,
    'its key is known',
  );
  const message =
    death === 'rejected' ? 'Offset rejected by client.' : 'Offset delivery count exceeded the threshold.';
  const headers = { topic: group.from!, group: group.name, 'delivery.count': copy.deliveries! + 1, message };
  return {
    ...(group.copiesRecords
      ? { body, envelopes, key, isKeyExact, protocols }
      : { body: null, protocols: ['kafka'] }),
    attributes: Object.entries(headers).map(([name, value]) => [`__dlq.errors.${name}`, String(value)]),
    absent: copy.attributes?.map(([name]) => name).filter((name) => !name.startsWith('__dlq.')),
    hasAddedAttributes: true,
    wasDeadLetter: true,
    time: 'now',
    hops: 0,
  };
}

function configsOf({ startsAt, leaseMinutes = 5, ...self }: Resource): object {
  return {
    'share.auto.offset.reset': startsAt === 'recent' ? 'by_duration:P365D' : startsAt,
    'share.isolation.level': self.readsCommitted && 'read_committed',
    'share.record.lock.duration.ms': leaseMinutes * MINUTE_MS,
    'share.delivery.count.limit': self.maxDeliveries,
    'share.session.timeout.ms': SESSION_MINUTES * MINUTE_MS,
    'errors.deadletterqueue.topic.name': self.deadLetter,
    'errors.deadletterqueue.copy.record.enable': self.copiesRecords,
  };
}

const isPlainTopic = ({ type, maxBytes, ttlMinutes }: Resource): boolean => !(type ?? maxBytes ?? ttlMinutes);

export const SHARE_KINDS: Readonly<Record<string, Kind>> = {
  [SHARE_GROUP]: {
    protocol: 'kafka',
    role: 'link',
    receivers: ['kafka'],
    declaredAt: 'connectors.kafka.groups',
    editable: ['maxDeliveries', 'copiesRecords'],
    goesWith: ['from'],
    outlives: ['deadLetter'],
    neverExpires: true,
    generate: (dice) => ({
      from: dice.some('kafka-topic'),
      startsAt: dice.pick(['earliest', 'earliest', undefined]),
      maxDeliveries: dice.pick([2, 3, undefined]),
      leaseMinutes: dice.maybe(DURATIONS[1]),
      readsCommitted: dice.maybe(true),
    }),
    define: (self) => ({ name: self.name, configs: configsOf(self) }),
    priorityOf: ({ from }, _copy, model) => (model.get(from).partitions ? undefined : 0),
    onPut(self, old, model) {
      if (old !== undefined) return;
      const topic = model.get(self.from);
      assume(!model.usedNames.has(self.name), 'the broker has no group of this name');
      assume(self.readsCommitted === true || !model.aborted.has(topic.name), 'the model has every record');
      model.copies(self).push(...model.copies(topic).map((copy) => convert(copy, 'kafka')));
      model.update(self, () => ({ expiresAt: Infinity }));
    },
    check(self, model) {
      assume(isPlainTopic(model.get(self.from)), 'the topic keeps every record');
      assume(!model.has(self.deadLetter) || isPlainTopic(model.get(self.deadLetter)), 'dead letters stay');
    },
    offer: (self, copy, model) => model.store(self, convert(copy, 'kafka')),
    // Without a topic that takes dead letters, the record is only archived.
    deadLetter(self, copy, model, death) {
      if (model.has(self.deadLetter) && self.deadLetter.startsWith(DEAD_LETTER_PREFIX))
        model.publish(self.deadLetter, deadLetterOf(self, copy, death));
    },
  },
};
