import type { Filter, Resource } from '../../script.js';
import {
  asDeadLetter,
  assume,
  exceeds,
  isEmpty,
  isText,
  matches,
  MIB,
  through,
  unordered,
  wrap,
  type Copy,
} from '../copy.js';
import { DURATIONS, kindName, type Kind, type Model } from '../model.js';

const SQS_ATTRIBUTES_MAX = 10;
const SNS_BYTES_MAX = MIB / 4;

const PATTERNS: Readonly<Record<Filter, object>> = {
  red: { colour: ['red'] },
  large: { total: [{ numeric: ['>', 100] }] },
  small: { total: [{ numeric: ['<', 100] }] },
};

export const awsName = ({ name, isGrouped }: Resource): string => (isGrouped ? `${name}.fifo` : name);
export const arn = (service: string, name: string): string =>
  `arn:aws:${service}:us-east-1:000000000000:${name}`;
const nameIn = (model: Model, name: string): string => model.channel(name).replace(/^\w+\./, '');
const isFifo = (model: Model, name: string): boolean => model.channel(name).endsWith('.fifo');

function isInvalid(copy: Copy): boolean {
  return (
    isEmpty(copy) ||
    !isText(copy) ||
    (copy.attributes ?? []).some(([name, value]) => value === '' || name.includes(':'))
  );
}

export function sqsRefuses(_self: Resource, copy: Copy): boolean {
  return (
    isInvalid(copy) || (copy.attributes?.length ?? 0) > SQS_ATTRIBUTES_MAX || exceeds(copy, MIB, 'attributes')
  );
}

/** Gives a copy to the target of a subscription or a rule, or else to its dead-letter queue. */
function deliver(self: Resource, copy: Copy, model: Model, deadLetter: Copy): void {
  if (model.has(self.to) && !model.refuses(self.to, copy)) model.publish(self.to, through(copy, self.name));
  else if (model.has(self.deadLetter)) model.publish(self.deadLetter, asDeadLetter(deadLetter));
}

function toEvent(copy: Copy): Copy {
  const [outer] = copy.envelopes ?? [];
  if (outer === 'event') return { ...copy, attributes: [] };
  if (outer !== undefined || copy.body?.startsWith('{')) return wrap(copy, 'event');
  return wrap(copy, 'event', isText(copy) ? 'text' : 'bytes');
}

function detailMatches(filter: Filter | undefined, event: Copy): boolean {
  if (event.envelopes?.length !== 1) return filter === undefined;
  const fields = Object.entries(JSON.parse(event.body!) as object);
  return matches(filter, {
    body: null,
    attributes: fields.map(([name, value]) => [name, String(value), 'int']),
  });
}

export const AWS_KINDS: Readonly<Record<string, Kind>> = {
  'sqs-queue': {
    protocol: 'aws',
    role: 'queue',
    senders: ['sqs'],
    receivers: ['sqs'],
    bytesMax: MIB,
    editable: ['delayMinutes', 'maxDeliveries'],
    declaredAt: 'connectors.aws.queues',
    generate(dice) {
      const deadLetter = dice.maybeSome('sqs-queue');
      const maxDeliveries = deadLetter === undefined ? undefined : dice.pick([1, 2]);
      const timer = dice.maybe('ttlMinutes', 'delayMinutes');
      return {
        isGrouped: dice.maybe(true),
        deadLetter,
        maxDeliveries,
        ...(timer && { [timer]: dice.pick(DURATIONS) }),
      };
    },
    channel: (self) => `sqs.${awsName(self)}`,
    define: (self, model) => ({
      name: awsName(self),
      attributes: {
        VisibilityTimeout: 300,
        DelaySeconds: (self.delayMinutes ?? 0) * 60,
        MessageRetentionPeriod: self.ttlMinutes && self.ttlMinutes * 60,
      },
      deadLetter: self.deadLetter && {
        queue: nameIn(model, self.deadLetter),
        maxReceiveCount: self.maxDeliveries,
      },
    }),
    check(self, model) {
      assume(!self.isGrouped || self.delayMinutes === undefined, 'a FIFO queue has no delay');
      assume(
        (self.deadLetter === undefined) === (self.maxDeliveries === undefined),
        'a redrive policy is whole',
      );
      if (self.deadLetter === undefined) return;
      const target = model.get(self.deadLetter);
      assume(
        target.isGrouped === self.isGrouped && !target.delayMinutes && !target.deadLetter,
        'the dead-letter queue fits',
      );
    },
    refuses: sqsRefuses,
    accept(self, copy, model) {
      if (!self.isGrouped) model.store(self, unordered(copy));
      else if (!model.isDuplicate(self, copy)) model.store(self, through(copy, copy.key));
    },
    deadLetter(self, copy, model, death) {
      if (death !== 'expired') model.store(model.get(self.deadLetter), { ...copy, id: undefined });
    },
  },

  'sns-topic': {
    protocol: 'aws',
    role: 'topic',
    senders: ['sns'],
    bytesMax: SNS_BYTES_MAX,
    declaredAt: 'connectors.aws.topics',
    generate: (dice) => ({ isGrouped: dice.maybe(true) }),
    channel: (self) => `sns.${awsName(self)}`,
    define: (self) => ({ name: awsName(self) }),
    refuses: (_self, copy) => isInvalid(copy) || exceeds(copy, SNS_BYTES_MAX, 'attributes'),
    accept(self, copy, model) {
      if (!self.isGrouped) model.fanOut(self, unordered(copy));
      else if (!model.isDuplicate(self, copy)) model.fanOut(self, copy);
    },
  },

  'sns-subscription': {
    protocol: 'aws',
    role: 'link',
    editable: ['filter', 'type'],
    goesWith: ['from'],
    outlives: ['to', 'deadLetter'],
    generate: (dice) => ({
      from: dice.some('sns-topic'),
      to: dice.some('sqs-queue'),
      type: dice.pick(['raw', 'raw', undefined]),
      filter: dice.maybe('red', 'large', 'small'),
      deadLetter: dice.maybeSome('sqs-queue'),
    }),
    define: (self, model) => ({
      topic: nameIn(model, self.from!),
      queue: nameIn(model, self.to!),
      attributes: {
        RawMessageDelivery: self.type === 'raw',
        FilterPolicy: self.filter ? PATTERNS[self.filter] : {},
        RedrivePolicy: self.deadLetter && { deadLetterTargetArn: arn('sqs', nameIn(model, self.deadLetter)) },
      },
    }),
    check(self, model) {
      const same = model
        .all('sns-subscription')
        .filter(({ from, to }) => from === self.from && to === self.to);
      assume(same.length === 1, 'a queue is subscribed once');
      assume(isFifo(model, self.from!) || !isFifo(model, self.to!), 'a FIFO queue has a FIFO topic');
      assume(
        !self.deadLetter || ![self.from!, self.deadLetter].some((one) => isFifo(model, one)),
        'dead letters are not FIFO',
      );
    },
    offer(self, copy, model) {
      if (!matches(self.filter, copy)) return;
      // A standard queue does not get the groups of a FIFO topic.
      const key = isFifo(model, self.from!) && !isFifo(model, self.to!) ? undefined : copy.key;
      const sent = { ...(self.type === 'raw' ? copy : wrap(copy, 'notification')), key };
      deliver(self, sent, model, sent);
    },
  },

  'eventbridge-bus': {
    protocol: 'aws',
    role: 'topic',
    senders: ['eventbridge'],
    bytesMax: MIB,
    declaredAt: 'connectors.aws.buses',
    generate: () => ({}),
    channel: ({ name }) => `eventbridge.${name}`,
    define: ({ name }) => ({ name }),
    refuses: (_self, copy) => exceeds(copy, MIB, 'all'),
    accept: (self, copy, model) =>
      model.fanOut(self, { ...unordered(toEvent(copy)), key: undefined, id: undefined }),
  },

  'eventbridge-rule': {
    protocol: 'aws',
    role: 'link',
    editable: ['filter', 'to'],
    goesWith: ['from'],
    outlives: ['to', 'deadLetter'],
    generate: (dice) => ({
      from: dice.some('eventbridge-bus'),
      to: dice.some('sqs-queue', 'sqs-queue', 'sns-topic', 'eventbridge-bus', 'eventbridge-destination'),
      type: dice.maybe('detail'),
      filter: dice.maybe('red', 'large', 'small'),
      deadLetter: dice.maybeSome('sqs-queue'),
    }),
    define({ name, from, to, type, filter, deadLetter }) {
      const field = kindName(to!).split('-')[1]!.replace('destination', 'apiDestination');
      return {
        name,
        bus: from,
        pattern: { source: [{ prefix: '' }], detail: filter && PATTERNS[filter] },
        targets: [{ id: 'target', [field]: to, inputPath: type && '$.detail', deadLetterQueue: deadLetter }],
      };
    },
    check(self, model) {
      assume(![self.to, self.deadLetter].some((one) => one && isFifo(model, one)), 'targets are not FIFO');
      if (kindName(self.to!) !== 'eventbridge-bus') return;
      assume(self.type === undefined, 'a bus gets the whole event');
      assume(
        !model.all('eventbridge-rule').some(({ to }) => to === self.from),
        'an event passes two buses at most',
      );
    },
    offer(self, event, model) {
      if (!detailMatches(self.filter, event)) return;
      const inner = event.envelopes!.slice(1);
      const sent =
        self.type === 'detail' ? { ...event, envelopes: inner.length > 0 ? inner : undefined } : event;
      const isOnce = ['sqs-queue', 'eventbridge-bus'].includes(kindName(self.to!));
      deliver(self, isOnce ? sent : model.atLeastOnce(sent), model, sent);
    },
  },

  'eventbridge-archive': {
    protocol: 'aws',
    role: 'log',
    receivers: ['admin'],
    generate: (dice) => ({ from: dice.some('eventbridge-bus') }),
    channel: ({ name }) => `eventbridge-archive.${name}`,
    define: ({ name, from }) => ({ name, bus: from }),
    offer: (self, event, model) => model.store(self, { ...event, way: undefined }),
  },

  // The requests that the explorer's HTTP server has got are its log.
  'eventbridge-destination': {
    protocol: 'aws',
    role: 'log',
    receivers: ['webhook'],
    generate: (dice) => ({ type: dice.pick(['body-parameters', undefined]) }),
  },
};
