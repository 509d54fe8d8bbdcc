import type { Resource, Settings } from '../../script.js';
import { assume, exceeds, findAttribute, matches, MIB, through, unordered, type Copy } from '../copy.js';
import { DURATIONS, type Dice, type Kind, type Model } from '../model.js';

const BYTES_MAX = MIB / 4;
const FORWARDS_MAX = 3;
const CLIENTS = ['servicebus', 'servicebus-jms'] as const;
const SQL = { red: "colour = 'red'", large: 'total > 100', small: 'total < 100' };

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
  refuses: (self, copy) =>
    (self.isGrouped === true && copy.key === undefined) || exceeds(copy, BYTES_MAX, 'all'),
} satisfies Partial<Kind>;

const generateEntry = (dice: Dice): Settings => ({
  deduplicates: dice.maybe(true),
  type: dice.pick(['partitioned', undefined]),
});

const defineEntry = (self: Resource): object => ({
  name: self.name,
  enablePartitioning: self.type === 'partitioned',
  requiresDuplicateDetection: self.deduplicates,
  duplicateDetectionHistoryTimeWindow: 'PT5M',
});

/** What queues and subscriptions share. They forward messages to `to`, and dead letters to `deadLetter`. */
const HOLDER = {
  protocol: 'servicebus',
  role: 'queue',
  receivers: CLIENTS,
  forwards: ({ to }) => to !== undefined,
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
    if (self.to !== undefined)
      for (const copy of model.take(self)) forward(self.to, through(copy, self.name), model);
    else model.update(self, (copy) => model.arrive(copy));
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
    maxDeliveries: dice.maybe(1, 2),
    keepsExpired: dice.pick([true, undefined]),
    idleMinutes: dice.maybe(...DURATIONS),
  };
}

const defineHolder = (self: Resource): object => ({
  name: self.name,
  lockDuration: 'PT5M',
  maxDeliveryCount: self.maxDeliveries ?? 1000,
  requiresSession: self.isGrouped,
  defaultMessageTimeToLive: duration(self.ttlMinutes),
  deadLetteringOnMessageExpiration: self.keepsExpired ?? false,
  autoDeleteOnIdle: duration(self.idleMinutes),
  forwardTo: self.to ?? '',
  forwardDeadLetteredMessagesTo: self.deadLetter,
});

function hold(self: Resource, copy: Copy, model: Model): void {
  assume(!self.isGrouped || !copy.ttlMinutes, 'sessions do not expire');
  model.store(self, self.isGrouped ? through(copy, copy.key) : copy);
}

export const SERVICE_BUS_KINDS: Readonly<Record<string, Kind>> = {
  'servicebus-queue': {
    ...ENTRY,
    ...HOLDER,
    editable: ['to', 'keepsExpired'],
    declaredAt: 'connectors.serviceBus.queues',
    generate: (dice) => ({ ...generateEntry(dice), ...generateHolder(dice) }),
    define: (self) => ({ ...defineEntry(self), ...defineHolder(self) }),
    accept(self, copy, model) {
      if (!isDuplicate(self, copy, model)) hold(self, copy, model);
    },
  },

  'servicebus-topic': {
    ...ENTRY,
    role: 'topic',
    declaredAt: 'connectors.serviceBus.topics',
    generate: generateEntry,
    define: defineEntry,
    accept(self, copy, model) {
      if (isDuplicate(self, copy, model)) return;
      if (copy.delayMinutes) model.store(self, copy);
      else model.fanOut(self, copy);
    },
    run(self, model) {
      for (const due of model.take(self)) model.fanOut(self, due);
    },
  },

  'servicebus-subscription': {
    ...HOLDER,
    editable: ['to', 'keepsExpired', 'filter'],
    declaredAt: 'connectors.serviceBus.subscriptions',
    goesWith: ['from'],
    generate: (dice) => ({
      from: dice.some('servicebus-topic'),
      filter: dice.pick([undefined, undefined, 'red', 'large', 'small']),
      ...generateHolder(dice),
    }),
    channel: ({ name, from }) => `servicebus.${from!}/subscriptions/${name}`,
    define: (self) => ({
      ...defineHolder(self),
      topic: self.from,
      rules: [{ name: 'rule', sqlFilter: self.filter ? SQL[self.filter] : '1 = 1' }],
    }),
    offer(self, copy, model) {
      const total = findAttribute(copy, 'total');
      const comparesText =
        self.filter !== undefined && self.filter !== 'red' && total !== undefined && total[2] === undefined;
      if (!comparesText && !matches(self.filter, copy)) return;
      if (comparesText || (self.isGrouped && !copy.key)) model.deadLetter(self, unordered(copy), 'rejected');
      else hold(self, copy, model);
    },
  },

  'servicebus-dead-letters': {
    protocol: 'servicebus',
    role: 'queue',
    receivers: CLIENTS,
    goesWith: ['from'],
    forwards: ({ from }, model) => model.get(from).deadLetter !== undefined,
    channel: ({ from }, model) => `${model.channel(from!)}/$deadletterqueue`,
  },
};
