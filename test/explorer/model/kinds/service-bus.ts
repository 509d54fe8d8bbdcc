import type { Resource, Settings } from '../../script.ts';
import { assume, exceeds, MIB, through, unordered, withAttribute, type Copy } from '../copy.ts';
import { DURATIONS, type Dice, type Kind, type Model } from '../model.ts';
import { defineRule, generateRule, judge, SET_SUBJECT } from './service-bus-rules.ts';
import { isCapped } from '../capped.ts';
import { waitsForQuota } from '../quota.ts';

const BYTES_MAX = MIB / 4;
const FORWARDS_MAX = 3;
const CLIENTS = ['servicebus', 'servicebus-jms'] as const;

const duration = (minutes: number | undefined) => minutes && `PT${minutes}M`;

function isDuplicate(self: Resource, copy: Copy, model: Model): boolean {
  if (!self.deduplicates) return false;
  // Service Bus gives an id to a message that is sent without one, and forwarding and routes keep it.
  const hasAssignedId = Boolean(copy.forwards) || (copy.hops > 0 && copy.protocols[0] === 'servicebus');
  assume(copy.id !== undefined || !hasAssignedId, 'the model knows the id of a message that was passed on');
  return model.isDuplicate(self, copy, self.type === 'partitioned' ? copy.key : '');
}

function forward(to: string, copy: Copy, model: Model): void {
  const forwards = (copy.forwards ?? 0) + 1;
  assume(forwards <= FORWARDS_MAX && !model.refuses(to, copy), 'a forward succeeds');
  model.publish(to, { ...copy, forwards });
}

/** What queues and topics share. */
const ENTRY = {
  protocol: 'servicebus',
  senders: CLIENTS,
  bytesMax: BYTES_MAX,
  channel: ({ name }) => `servicebus.${name}`,
  refuses(self, copy) {
    assume(!self.isDisabled || copy.hops === 0, 'no route waits for a disabled entity');
    return (
      self.isDisabled === true ||
      (self.isGrouped === true && copy.key === undefined) ||
      exceeds(copy, self.sizeLimit ?? BYTES_MAX, 'all')
    );
  },
} satisfies Partial<Kind>;

const generateEntry = (dice: Dice): Settings => ({
  deduplicates: dice.maybe(true),
  windowMinutes: dice.maybe(15),
  sizeLimit: dice.maybe(MIB, undefined),
  isDisabled: dice.maybe(true) && dice.maybe(true),
  type: dice.pick(['partitioned', undefined]),
});

const defineCommon = (self: Resource): object => ({
  name: self.name,
  status: self.isDisabled ? 'SendDisabled' : 'Active',
  defaultMessageTimeToLive: duration(self.ttlMinutes),
  autoDeleteOnIdle: duration(self.idleMinutes),
});

const defineEntry = (self: Resource): object => ({
  enablePartitioning: self.type === 'partitioned',
  requiresDuplicateDetection: self.deduplicates,
  duplicateDetectionHistoryTimeWindow: duration(self.windowMinutes ?? 5),
  maxMessageSizeInKilobytes: self.sizeLimit && self.sizeLimit / 1024,
  ...defineCommon(self),
});

/** What queues and subscriptions share. They forward messages to `to`, and dead letters to `deadLetter`. */
const HOLDER = {
  protocol: 'servicebus',
  role: 'queue',
  receivers: CLIENTS,
  forwards: ({ to }) => to !== undefined,
  priorityOf: ({ isGrouped }) => (isGrouped ? undefined : 0),
  child: 'servicebus-dead-letters',
  check(self, model) {
    assume(!self.isGrouped || !self.ttlMinutes, 'sessions do not expire');
    assume(
      self.to !== self.name && (self.to === undefined || self.to !== self.from),
      'an entity does not forward to itself',
    );
    if (self.to !== undefined)
      assume(!self.isGrouped && !self.ttlMinutes && model.movers(self).length === 0, 'a forwarder is plain');
  },
  deadLetter(self, copy, model, death) {
    if (death === 'expired' && !self.keepsExpired) return;
    model.store(model.get(model.childOf(self)), { ...copy, hasAddedAttributes: true });
  },
  run(self, model) {
    if (self.to === undefined) model.update(self, (copy) => model.arrive(copy));
    else if (!waitsForQuota(model.get(self.to), isCapped(self), model))
      for (const copy of model.take(self)) forward(self.to, through(copy, self.name), model);
    if (self.deadLetter === undefined) return;
    for (const copy of model.take(model.get(model.childOf(self)))) forward(self.deadLetter, copy, model);
  },
} satisfies Partial<Kind>;

function generateHolder(dice: Dice): Settings {
  const to = dice.maybeSome('servicebus-queue', 'servicebus-topic');
  return {
    to,
    ...(to === undefined && dice.pick([{}, { isGrouped: true }, { ttlMinutes: dice.pick(DURATIONS) }])),
    deadLetter: dice.maybe(true) && dice.maybeSome('servicebus-queue'),
    maxDeliveries: dice.maybe(1, 2, 3),
    keepsExpired: dice.pick([true, undefined]),
    idleMinutes: dice.maybe(...DURATIONS),
  };
}

const defineHolder = (self: Resource): object => ({
  ...defineCommon(self),
  lockDuration: 'PT5M',
  maxDeliveryCount: self.maxDeliveries ?? 1000,
  requiresSession: self.isGrouped,
  deadLetteringOnMessageExpiration: self.keepsExpired ?? false,
  forwardTo: self.to ?? '',
  forwardDeadLetteredMessagesTo: self.deadLetter,
});

const addedRules = ({ name }: Resource, model: Model): Resource[] =>
  model.all('servicebus-rule').filter(({ to }) => to === name);

function hold(self: Resource, copy: Copy, model: Model): void {
  assume(!self.isGrouped || !copy.ttlMinutes, 'sessions do not expire');
  model.store(self, self.isGrouped ? through(copy, copy.key) : copy);
}

export const SERVICE_BUS_KINDS: Readonly<Record<string, Kind>> = {
  'servicebus-queue': {
    ...ENTRY,
    ...HOLDER,
    editable: ['to', 'keepsExpired', 'isDisabled'],
    declaredAt: 'connectors.serviceBus.queues',
    generate: (dice) => ({ ...generateEntry(dice), ...generateHolder(dice) }),
    define: (self) => ({ ...defineEntry(self), ...defineHolder(self) }),
    accept(self, copy, model) {
      if (copy.lane === self.name) model.usedAt.set(self.name, model.now);
      if (!isDuplicate(self, copy, model)) hold(self, copy, model);
    },
  },

  'servicebus-topic': {
    ...ENTRY,
    role: 'topic',
    declaredAt: 'connectors.serviceBus.topics',
    editable: ['isDisabled'],
    generate: (dice) => ({
      ...generateEntry(dice),
      ...dice.maybe({ ttlMinutes: dice.pick(DURATIONS) }, { idleMinutes: 15 }, {}),
    }),
    define: defineEntry,
    onDelete(self, model) {
      assume(
        model.during !== 'jump' || !model.all().some(({ from }) => from === self.name),
        'no subscription uses an idle topic',
      );
    },
    accept(self, given, model) {
      if (given.lane === self.name) model.usedAt.set(self.name, model.now);
      if (isDuplicate(self, given, model)) return;
      const copy = self.ttlMinutes
        ? { ...given, ttlMinutes: Math.min(self.ttlMinutes, given.ttlMinutes ?? Infinity) }
        : given;
      if (copy.delayMinutes) model.store(self, copy);
      else model.fanOut(self, copy);
    },
    run(self, model) {
      for (const due of model.take(self)) model.fanOut(self, due);
    },
  },

  'servicebus-subscription': {
    ...HOLDER,
    editable: ['to', 'keepsExpired', 'filter', 'isDisabled'],
    declaredAt: 'connectors.serviceBus.subscriptions',
    goesWith: ['from'],
    generate: (dice) => ({
      from: dice.some('servicebus-topic'),
      ...generateRule(dice),
      dropsOnFilterError: dice.maybe(true),
      isDisabled: dice.maybe(true) && dice.maybe(true),
      ...generateHolder(dice),
    }),
    channel: ({ name, from }) => `servicebus.${from!}/subscriptions/${name}`,
    define: (self) => ({
      ...defineHolder(self),
      topic: self.from,
      deadLetteringOnFilterEvaluationExceptions: !self.dropsOnFilterError,
      rules: [defineRule(self)],
    }),
    // A definition replaces all rules.
    onPut: (self, _old, model) => addedRules(self, model).forEach((rule) => model.remove(rule)),
    offer(self, copy, model) {
      if (self.isDisabled) return;
      const rules = [self, ...addedRules(self, model)];
      if (!self.dropsOnFilterError && rules.some((rule) => judge(rule, copy) === 'error')) {
        assume(rules.length === 1, 'no other rule decides about an error');
        model.deadLetter(self, copy, 'filter');
      }
      const matching = rules.filter((rule) => judge(rule, copy) === true);
      const changed = matching
        .filter(({ transforms }) => transforms)
        .map(({ name }) => ({
          ...withAttribute(withAttribute(through(copy, name), 'colour', 'green'), 'RuleName', name),
          subject: SET_SUBJECT,
        }));
      for (const one of changed.length < matching.length ? [copy, ...changed] : changed) {
        if (self.isGrouped && !one.key) model.deadLetter(self, unordered(one), 'rejected');
        else hold(self, one, model);
      }
    },
  },

  // A further rule of the subscription in `to`.
  'servicebus-rule': {
    protocol: 'servicebus',
    role: 'link',
    goesWith: ['to'],
    generate: (dice) => ({ to: dice.some('servicebus-subscription'), ...generateRule(dice) }),
    define: (self, model) => ({ ...defineRule(self), topic: model.get(self.to).from, subscription: self.to }),
  },

  'servicebus-dead-letters': {
    neverExpires: true,
    protocol: 'servicebus',
    role: 'queue',
    receivers: CLIENTS,
    goesWith: ['from'],
    forwards: ({ from }, model) => model.get(from).deadLetter !== undefined,
    channel: ({ from }, model) => `${model.channel(from!)}/$deadletterqueue`,
  },
};
