import type { Resource, Settings } from '../../script.ts';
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
} from '../copy.ts';
import { FILTERS, filtersIn, parseBody } from '../filters.ts';
import { DURATIONS, type Dice, type Kind, type Model } from '../model.ts';

const SQS_ATTRIBUTES_MAX = 10;
const SNS_BYTES_MAX = MIB / 4;

export const awsName = ({ name, isGrouped }: Resource): string => (isGrouped ? `${name}.fifo` : name);
export const arn = (service: string, name: string): string =>
  `arn:aws:${service}:us-east-1:000000000000:${name}`;
export const nameIn = (model: Model, name: string): string => model.channel(name).replace(/^\w+\./, '');
export const isFifo = (model: Model, name: string): boolean => model.channel(name).endsWith('.fifo');

function isInvalid(copy: Copy): boolean {
  return (
    isEmpty(copy) ||
    !isText(copy) ||
    (copy.attributes ?? []).some(([name, value]) => value === '' || name.includes(':'))
  );
}

export function sqsRefuses(self: Resource, copy: Copy): boolean {
  return (
    isInvalid(copy) ||
    (copy.attributes?.length ?? 0) > SQS_ATTRIBUTES_MAX ||
    exceeds(copy, self.sizeLimit ?? MIB, 'attributes')
  );
}

/** Gives a copy to the target of a subscription or a rule, or else to its dead-letter queue. */
export function deliver(self: Resource, copy: Copy, model: Model, deadLetter: Copy): void {
  if (model.has(self.to) && !model.refuses(self.to, copy)) model.publish(self.to, through(copy, self.name));
  else if (model.has(self.deadLetter)) {
    assume(!model.get(self.deadLetter).sizeLimit, 'the dead letter fits');
    model.publish(self.deadLetter, asDeadLetter(deadLetter));
  }
}

const generateFifo = (dice: Dice): Settings => ({
  isGrouped: dice.maybe(true),
  deduplicatesBodies: dice.pick([true, undefined]),
  deduplicatesInGroup: dice.maybe(true),
});

/** The message with its deduplication id, unless it is a duplicate. */
function unlessDuplicate(self: Resource, given: Copy, model: Model): Copy | undefined {
  const isHashed = self.deduplicatesBodies && given.id === undefined && given.lane === self.name;
  const copy = isHashed ? { ...given, id: `hash of ${given.body!}` } : given;
  return model.isDuplicate(self, copy, self.deduplicatesInGroup ? copy.key : '') ? undefined : copy;
}

function passesPolicy({ filter, filtersBody }: Resource, copy: Copy): boolean {
  if (!filter || !filtersBody) return matches(filter, copy);
  assume(!/^[^{#].*\{/s.test(copy.body ?? ''), 'a body is plainly JSON or not');
  return copy.envelopes === undefined && FILTERS[filter].passes(parseBody(copy));
}

const generateSubscription = (dice: Dice): Settings => ({
  from: dice.some('sns-topic'),
  type: dice.pick(['raw', 'raw', undefined]),
  filter: dice.pick(filtersIn('pattern')),
  filtersBody: dice.maybe(true),
  deadLetter: dice.maybeSome('sqs-queue'),
});

const subscriptionAttributes = (self: Resource, model: Model): object => ({
  RawMessageDelivery: self.type === 'raw',
  FilterPolicy: self.filter ? FILTERS[self.filter].pattern : {},
  FilterPolicyScope: self.filtersBody ? 'MessageBody' : 'MessageAttributes',
  RedrivePolicy: self.deadLetter && { deadLetterTargetArn: arn('sqs', nameIn(model, self.deadLetter)) },
});

/** One more attempt, after a second. */
const RETRY = { numRetries: 1, minDelayTarget: 1, maxDelayTarget: 1 };

export const AWS_KINDS: Readonly<Record<string, Kind>> = {
  'sqs-queue': {
    protocol: 'aws',
    role: 'queue',
    senders: ['sqs'],
    receivers: ['sqs'],
    bytesMax: MIB,
    editable: ['delayMinutes', 'maxDeliveries'],
    outlives: ['deadLetter'],
    declaredAt: 'connectors.aws.queues',
    generate(dice) {
      const deadLetter = dice.maybeSome('sqs-queue');
      const maxDeliveries = deadLetter === undefined ? undefined : dice.pick([1, 2, 3]);
      const timer = dice.maybe('ttlMinutes', 'delayMinutes');
      return {
        ...generateFifo(dice),
        sizeLimit: dice.maybe(MIB / 16, undefined),
        leaseMinutes: dice.maybe(15),
        usesArn: dice.pick([true, undefined]),
        deadLetter,
        maxDeliveries,
        ...(timer && { [timer]: dice.pick(DURATIONS) }),
      };
    },
    channel: (self) => `sqs.${awsName(self)}`,
    define: (self, model) => ({
      name: awsName(self),
      attributes: {
        VisibilityTimeout: (self.leaseMinutes ?? 5) * 60,
        MaximumMessageSize: self.sizeLimit,
        RedrivePolicy: self.usesArn &&
          self.deadLetter && {
            deadLetterTargetArn: arn('sqs', nameIn(model, self.deadLetter)),
            maxReceiveCount: self.maxDeliveries,
          },
        ...(self.isGrouped && {
          FifoQueue: true,
          ContentBasedDeduplication: self.deduplicatesBodies,
          DeduplicationScope: self.deduplicatesInGroup && 'messageGroup',
        }),
        DelaySeconds: (self.delayMinutes ?? 0) * 60,
        MessageRetentionPeriod: self.ttlMinutes && self.ttlMinutes * 60,
      },
      deadLetter: self.usesArn
        ? undefined
        : self.deadLetter && {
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
      if (!model.has(self.deadLetter)) return;
      const target = model.get(self.deadLetter);
      assume(
        target.isGrouped === self.isGrouped && !target.delayMinutes && !target.deadLetter,
        'the dead-letter queue fits',
      );
    },
    onPut(self, old, model) {
      if (old !== undefined) return;
      for (const source of model.all('sqs-queue').filter(({ deadLetter }) => deadLetter === self.name))
        assume(
          model.copies(source).every(({ deliveries = Infinity }) => deliveries < source.maxDeliveries!),
          'no message is beyond the limit when its dead-letter queue returns',
        );
    },
    isLimitSuspended: (self, model) => !model.has(self.deadLetter),
    refuses: sqsRefuses,
    accept(self, copy, model) {
      const kept = self.isGrouped ? unlessDuplicate(self, copy, model) : unordered(copy);
      if (kept) model.store(self, through(kept, copy.key));
    },
    deadLetter(self, copy, model, death) {
      if (death === 'expired') return;
      const target = model.get(self.deadLetter);
      model.store(target, { ...copy, id: undefined });
      // ApproximateReceiveCount continues.
      model.update(target, ({ serial }) =>
        serial === model.stores ? { deliveries: self.maxDeliveries } : {},
      );
    },
  },

  'sns-topic': {
    protocol: 'aws',
    role: 'topic',
    senders: ['sns'],
    bytesMax: SNS_BYTES_MAX,
    declaredAt: 'connectors.aws.topics',
    generate: (dice) => ({ ...generateFifo(dice), keepsAcked: dice.pick([true, undefined]) }),
    channel: (self) => `sns.${awsName(self)}`,
    define: (self) => ({
      name: awsName(self),
      attributes: self.isGrouped
        ? {
            ContentBasedDeduplication: self.deduplicatesBodies,
            FifoTopic: true,
            FifoThroughputScope: self.deduplicatesInGroup && 'MessageGroup',
            ArchivePolicy: self.keepsAcked && { MessageRetentionPeriod: 7 },
          }
        : { DeliveryPolicy: { http: { defaultHealthyRetryPolicy: RETRY } } },
    }),
    refuses: (_self, copy) => isInvalid(copy) || exceeds(copy, SNS_BYTES_MAX, 'attributes'),
    accept(self, copy, model) {
      const untraced = { ...copy, traceContext: undefined };
      const kept = self.isGrouped ? unlessDuplicate(self, untraced, model) : unordered(untraced);
      if (kept === undefined) return;
      model.notes(self).get('archive')?.push(kept);
      model.fanOut(self, kept);
    },
    onPut(self, old, model) {
      if (!old && self.isGrouped && self.keepsAcked) model.notes(self).set('archive', []);
    },
  },

  'sns-subscription': {
    protocol: 'aws',
    role: 'link',
    editable: ['filter', 'filtersBody', 'type'],
    goesWith: ['from'],
    outlives: ['to', 'deadLetter'],
    generate: (dice) => ({ ...generateSubscription(dice), to: dice.some('sqs-queue') }),
    define: (self, model) => ({
      topic: nameIn(model, self.from!),
      queue: nameIn(model, self.to!),
      attributes: subscriptionAttributes(self, model),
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
      if (!passesPolicy(self, copy)) return;
      // A standard queue does not get the groups of a FIFO topic.
      const key = isFifo(model, self.from!) && !isFifo(model, self.to!) ? undefined : copy.key;
      const sent = { ...(self.type === 'raw' ? copy : wrap(copy, 'notification')), key };
      deliver(self, sent, model, sent);
    },
  },

  // The requests that the explorer's HTTP server has got are its log. With `usesPolicy` it has a retry policy of its own.
  'sns-webhook': {
    protocol: 'aws',
    role: 'log',
    receivers: ['webhook'],
    generate: (dice) => ({
      ...generateSubscription(dice),
      fails: dice.maybe('once', 'always'),
      usesPolicy: dice.maybe(true),
    }),
    define: (self, model) => ({
      topic: self.from,
      url: `http://<webhooks>/${self.name}`,
      attributes: {
        ...subscriptionAttributes(self, model),
        DeliveryPolicy: self.usesPolicy && {
          healthyRetryPolicy: { ...RETRY, numRetries: 2, numNoDelayRetries: 2 },
        },
      },
    }),
    check(self, model) {
      assume(![self.from, self.deadLetter].some((one) => one && isFifo(model, one)), 'HTTP is not FIFO');
      assume(self.fails !== 'always' || self.deadLetter !== undefined, 'the last failure shows');
    },
    offer(self, copy, model) {
      if (!passesPolicy(self, copy)) return;
      assume(model.during !== 'crash', 'no request outlasts a crash');
      const sent = self.type === 'raw' ? copy : wrap(copy, 'notification');
      if (self.fails === 'always') deliver(self, sent, model, { ...sent, key: undefined });
      else model.store(self, { ...sent, attributes: [] });
    },
  },
};
