/* The random settings of AMQP's queues, and the arguments and policies that they become. */
import { MINUTE_MS, type Resource, type Settings } from '../../script.ts';
import { DURATIONS, kindName, type Dice, type Kind } from '../model.ts';

export const PRIORITY_MAX = 5;
export const RETRY_MINUTES_MAX = 20;

export const isExchange = (name: string): boolean => kindName(name) === 'amqp-exchange';
export const toMs = (minutes: number | undefined): number | undefined => minutes && minutes * MINUTE_MS;

export const holdsDeadLetters = (self: Resource): boolean =>
  self.holdsDeadLetters === true &&
  self.type === 'quorum' &&
  self.deadLetter !== undefined &&
  !self.maxLength &&
  !self.maxBytes;

export function generateQueue(dice: Dice): Settings {
  const retry = { retryMinutes: dice.pick(DURATIONS), retries: dice.maybe('failed', 'returned') };
  const overflow = dice.pick([
    {},
    {},
    { rejectsWhenFull: true },
    { rejectsWhenFull: true, keepsRefused: true },
  ]);
  const deadLetter = dice.maybeSome('amqp-exchange', 'amqp-queue');
  return {
    ...dice.pick([
      { ...dice.maybe({ isTransient: true }, { deletesItself: true }) },
      { type: 'priority' },
      {
        type: 'quorum',
        maxDeliveries: dice.pick([1, 2, 3, undefined]),
        ...dice.pick([{}, retry, { holdsDeadLetters: true }]),
      },
    ]),
    ...dice.maybe<Settings>(
      { maxLength: 3, ...overflow },
      { maxLength: 3, ...overflow },
      { maxBytes: dice.pick([6, 200]) },
      { idleMinutes: 15 },
    ),
    ttlMinutes: dice.maybe(...DURATIONS),
    deadLetter,
    deadLetterKey: deadLetter && dice.maybe('own', 'own', 'k2'),
    hasOneConsumer: dice.maybe(true, undefined),
    usesPolicy: dice.maybe(true),
    ...(dice.maybe(true, undefined) && {
      groups: dice.pick(['ordered', 'fair']),
      groupsByColour: dice.maybe(true),
    }),
  };
}

export function queueKeys(self: Resource): object {
  const { deadLetter, deadLetterKey = 'k1' } = self;
  return {
    'delivery-limit': self.maxDeliveries && self.maxDeliveries - 1,
    'max-length': self.maxLength,
    'max-length-bytes': self.maxBytes,
    overflow: self.rejectsWhenFull ? `reject-publish${self.keepsRefused ? '-dlx' : ''}` : undefined,
    'message-ttl': toMs(self.ttlMinutes),
    expires: toMs(self.idleMinutes),
    'group-mode': self.groups,
    'group-header': self.groups && self.groupsByColour && 'colour',
    ...(deadLetter && { 'dead-letter-exchange': '', 'dead-letter-routing-key': deadLetter }),
    ...(deadLetter &&
      isExchange(deadLetter) && {
        'dead-letter-exchange': deadLetter,
        'dead-letter-routing-key': deadLetterKey === 'own' ? undefined : deadLetterKey,
      }),
    ...(holdsDeadLetters(self) && { 'dead-letter-strategy': 'at-least-once', overflow: 'reject-publish' }),
    ...(self.type === 'quorum' &&
      self.retryMinutes && {
        'delayed-retry-type': self.retries ?? 'all',
        'delayed-retry-min': toMs(self.retryMinutes),
        'delayed-retry-max': toMs(RETRY_MINUTES_MAX),
      }),
  };
}

/** `keysOf` gives what can be in a policy or in arguments, and `argumentsOf` what can only be in arguments. */
export function definedBy(
  keysOf: (self: Resource) => object,
  argumentsOf: (self: Resource) => object,
): Pick<Kind, 'define' | 'policy'> {
  return {
    policy: (self) => (self.usesPolicy && JSON.stringify(keysOf(self)) !== '{}' ? keysOf(self) : undefined),
    define(self) {
      const prefix = isExchange(self.name) ? '' : 'x-';
      const keys = self.usesPolicy ? [] : Object.entries(keysOf(self));
      return {
        name: self.name,
        durable: self.isTransient && false,
        autoDelete: self.deletesItself,
        ...(isExchange(self.name) && { type: self.type ?? 'fanout', internal: self.isDisabled }),
        arguments: {
          ...argumentsOf(self),
          ...Object.fromEntries(keys.map(([key, value]) => [prefix + key, value])),
        },
      };
    },
  };
}
