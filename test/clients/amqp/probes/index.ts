import { ARGUMENTS_PROBES } from './arguments.ts';
import { CONSUMERS_PROBES } from './consumers.ts';
import { DEAD_LETTERS_PROBES } from './dead-letters.ts';
import { DEFAULT_QUEUE_TYPES_PROBES } from './default-queue-types.ts';
import { ENDS_OF_MESSAGES_PROBES } from './ends-of-messages.ts';
import { EXCHANGE_TYPES_PROBES } from './exchange-types.ts';
import { EXCHANGES_PROBES } from './exchanges.ts';
import { BOUNDS_OF_NOTHING_PROBES } from './bounds-of-nothing.ts';
import { QUEUE_LIMITS_PROBES } from './queue-limits.ts';
import { FRAMES_PROBES } from './frames.ts';
import { HEADER_VALUES_PROBES } from './header-values.ts';
import { HAND_OVER_PROBES } from './hand-over.ts';
import { LIMITS_PROBES } from './limits.ts';
import { PERMISSIONS_PROBES } from './permissions.ts';
import { REPORTS_PROBES } from './reports.ts';
import { ROUTING_PROBES } from './routing.ts';
import { PROTOCOL_PROBES } from './protocol.ts';
import { DELIVERIES_PROBES } from './deliveries.ts';
import { MESSAGES_PROBES } from './messages.ts';
import type { Probe } from './probe.ts';
import { QUORUM_PROBES } from './quorum.ts';
import { RABBITMQ_4_PROBES } from './rabbitmq-4.ts';
import { REFUSALS_PROBES } from './refusals.ts';
import { REPLIES_PROBES } from './replies.ts';
import { STREAMS_PROBES } from './streams.ts';
import { TRANSACTIONS_PROBES } from './transactions.ts';

/** The probes of the AMQP dialect. Each returns the answers that it got on the wire. */
export const PROBES: Readonly<Record<string, Probe>> = {
  ...REFUSALS_PROBES,
  ...MESSAGES_PROBES,
  ...EXCHANGE_TYPES_PROBES,
  ...HEADER_VALUES_PROBES,
  ...ENDS_OF_MESSAGES_PROBES,
  ...TRANSACTIONS_PROBES,
  ...REPLIES_PROBES,
  ...CONSUMERS_PROBES,
  ...EXCHANGES_PROBES,
  ...DEAD_LETTERS_PROBES,
  ...QUEUE_LIMITS_PROBES,
  ...BOUNDS_OF_NOTHING_PROBES,
  ...ROUTING_PROBES,
  ...PROTOCOL_PROBES,
  ...DELIVERIES_PROBES,
  ...QUORUM_PROBES,
  ...DEFAULT_QUEUE_TYPES_PROBES,
  ...STREAMS_PROBES,
  ...HAND_OVER_PROBES,
  ...LIMITS_PROBES,
  ...PERMISSIONS_PROBES,
  ...REPORTS_PROBES,
  ...ARGUMENTS_PROBES,
  ...FRAMES_PROBES,
  ...RABBITMQ_4_PROBES,
};
