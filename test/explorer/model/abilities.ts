import type { AttributeType, ClientName, Ending, Outcome, Property, Protocol } from '../script.ts';

/** What a client can express. */
export interface Abilities {
  readonly protocol: Protocol;
  readonly types?: readonly AttributeType[];
  readonly repeatsAttributes?: true;
  readonly timers?: readonly ('delayMinutes' | 'ttlMinutes')[];
  readonly endings?: readonly Ending[];
  /** The outcomes of one list can be mixed in one receive. */
  readonly outcomes?: readonly (readonly Outcome[])[];
  readonly hasSelectors?: true;
  /** The properties of its protocol that it neither sends nor sees. */
  readonly lacks?: readonly Property[];
}

const TRANSACTIONS = ['commit', 'commit', 'rollback', 'abandon'] as const;
const TIMERS = ['delayMinutes', 'ttlMinutes'] as const;
const MQTT: Abilities = {
  protocol: 'mqtt',
  repeatsAttributes: true,
  timers: ['ttlMinutes'],
  endings: ['close', 'will'],
  outcomes: [['ack'], ['cut']],
};

export const ABILITIES: Readonly<Record<ClientName, Abilities>> = {
  sqs: {
    protocol: 'aws',
    types: ['int', 'long', 'bytes'],
    timers: ['delayMinutes'],
    outcomes: [['ack', 'release'], ['ack', 'release', 'hold'], ['expire']],
  },
  sns: { protocol: 'aws', lacks: ['traceContext'], types: ['int', 'long', 'bytes'] },
  eventbridge: { protocol: 'aws', lacks: ['traceContext'] },
  webhook: { protocol: 'aws', lacks: ['traceContext'] },
  pubsub: { protocol: 'pubsub', outcomes: [['ack', 'release'], ['ack', 'release', 'hold'], ['expire']] },
  amqp: {
    protocol: 'amqp',
    types: ['int', 'boolean', 'bytes'],
    timers: TIMERS,
    endings: TRANSACTIONS,
    outcomes: [
      ['ack', 'release', 'reject', 'close'],
      ['ack', 'reject', 'cut'],
      ['ack-commit'],
      ['ack-rollback'],
    ],
  },
  amqp10: {
    protocol: 'amqp',
    lacks: ['replyTo', 'subject'],
    types: ['int', 'boolean'],
    timers: ['ttlMinutes'],
    outcomes: [['ack', 'release', 'reject'], ['close'], ['cut']],
    hasSelectors: true,
  },
  stomp: {
    protocol: 'amqp',
    lacks: ['replyTo'],
    timers: ['ttlMinutes'],
    endings: TRANSACTIONS,
    outcomes: [['ack'], ['ack-commit'], ['close'], ['cut']],
  },
  servicebus: {
    protocol: 'servicebus',
    lacks: ['contentEncoding'],
    types: ['int', 'boolean'],
    timers: TIMERS,
    outcomes: [['ack', 'release', 'reject', 'defer'], ['expire']],
  },
  'servicebus-jms': {
    protocol: 'servicebus',
    types: ['int', 'long', 'decimal', 'dotnet-decimal', 'boolean', 'bytes'],
    timers: TIMERS,
    endings: TRANSACTIONS,
    outcomes: [['ack', 'release', 'reject']],
    hasSelectors: true,
  },
  kafka: {
    protocol: 'kafka',
    types: ['bytes'],
    repeatsAttributes: true,
    endings: TRANSACTIONS,
    outcomes: [
      ['ack', 'release', 'reject', 'close'],
      ['ack', 'release', 'reject', 'cut'],
      ['ack', 'release', 'hold'],
      ['expire'],
    ],
  },
  mqtt: MQTT,
  'mqtt-ws': MQTT,
  native: { protocol: 'native', timers: TIMERS, outcomes: [['ack', 'release', 'cut']] },
  admin: { protocol: 'native', lacks: ['metadata'] },
};
