/* What each version of RabbitMQ does, where they differ. The comments name the modules of RabbitMQ's source that say so. */
import type { OrderingSettings, QueueSettings } from '../../core/queue-types.ts';

export const RABBITMQ_VERSIONS = ['3.13', '4.0', '4.1', '4.2', '4.3', '4.4'] as const;
export type RabbitMqVersion = (typeof RABBITMQ_VERSIONS)[number];

/** The settings for which a version supplies the defaults. */
type VersionDefaults = {
  readonly serverVersion: string;
  readonly maxMessageSize: number;
  readonly quorumDeliveryLimit: number;
  readonly rabbitmq4Strict: boolean;
};

export interface RabbitMqRules {
  readonly defaults: VersionDefaults;
  /** The order of a quorum queue's messages (`rabbit_fifo`). Undefined: that of publishing, also after a requeue. */
  readonly quorumOrdering: OrderingSettings | undefined;
  /** Where a queue's messages expire (`rabbit_amqqueue_process`, `rabbit_fifo`). Undefined: anywhere. */
  readonly expiry: Readonly<Record<'classic' | 'quorum', QueueSettings['expiry']>>;
  /** `if-empty` deletes a classic queue that has only unacknowledged messages (`rabbit_amqqueue_process`). */
  readonly ifEmptyDropsUnacked: boolean;
  /** An alternate exchange gets only what matches no binding, and not all that reaches no queue (`rabbit_exchange`). */
  readonly alternateOnlyIfUnmatched: boolean;
  /** Only quorum queues have a consumer timeout (`rabbit_fifo`, and no longer `rabbit_channel`). */
  readonly timesOutOnlyOnQuorum: boolean;
  /** The exchange type `x-modulus-hash` needs no plug-in (`rabbit_exchange_type_modulus_hash`). */
  readonly hasModulusHash: boolean;
  /** On a quorum queue, a single active consumer gives way to one of higher priority (`rabbit_fifo`). */
  readonly takesOverByPriority: boolean;
  /** A quorum queue holds a message until its `x-opt-delivery-time` (`rabbit_quorum_queue`). */
  readonly delaysByDeliveryTime: boolean;
  /** A quorum queue ignores a consumer's `exclusive` flag (`rabbit_quorum_queue`). */
  readonly ignoresExclusiveOnQuorum: boolean;
  /**
   * How a global prefetch relates to that of each consumer (`rabbit_channel`). `both`: they apply together. `until-replaced`: setting
   * the consumers' prefetch ends the global one. `per-consumer`: the flag `global` is ignored.
   */
  readonly globalPrefetch: 'both' | 'until-replaced' | 'per-consumer';
  /** A nack or a release does not count towards a delivery limit (`rabbit_fifo`). */
  readonly countsOnlyFailures: boolean;
  /** Transient queues, `x-queue-master-locator` and AMQP 1.0's first addresses are turned off (`rabbit_deprecated_features`). */
  readonly deniesDeprecated: boolean;
  /** The arguments of queues and consumers that other types of queue began to refuse (`capabilities` in `rabbit_quorum_queue`). */
  readonly quorumOnlyArguments: readonly string[];
  /** `x-queue-version` can be 1 (`rabbit_amqqueue`). */
  readonly hasQueueVersion1: boolean;
  /** Quorum queues have the arguments and policy keys of delayed retries (`rabbit_quorum_queue`). */
  readonly hasDelayedRetries: boolean;
  /** A policy can have `consumer-disconnected-timeout` (`rabbit_policies`). */
  readonly hasDisconnectedTimeout: boolean;
  /** The words of a topic's binding key that can be `#` (`rabbit_exchange_type_topic`). */
  readonly hashWildcardsMax: number;
  /** A passive declaration needs one of the three permissions (`rabbit_channel`). */
  readonly guardsPassiveDeclarations: boolean;
  /** Binding a direct reply-to name is forbidden, where it was a missing queue (`rabbit_channel`). */
  readonly forbidsReplyBindings: boolean;
  /** An AMQP 1.0 receiver keeps its link after a consumer timeout, and can choose that timeout (`rabbit_amqp_session`). */
  readonly releasesOverdue: boolean;
  /** AMQP 1.0's `rejected` names the queue that refused the message, and the reason (`rabbit_amqp_session`). */
  readonly explainsRejections: boolean;
}

const MIB = 1024 * 1024;

/** Without a chosen version. It keeps programs working that were written for RabbitMQ 3 or an earlier Polymq. */
export const UNVERSIONED: RabbitMqRules = {
  defaults: {
    serverVersion: '3.13.7',
    maxMessageSize: 100 * MIB,
    quorumDeliveryLimit: -1,
    rabbitmq4Strict: false,
  },
  quorumOrdering: undefined,
  expiry: { classic: undefined, quorum: undefined },
  ifEmptyDropsUnacked: false,
  alternateOnlyIfUnmatched: false,
  timesOutOnlyOnQuorum: false,
  hasModulusHash: false,
  takesOverByPriority: true,
  delaysByDeliveryTime: false,
  ignoresExclusiveOnQuorum: false,
  globalPrefetch: 'both',
  countsOnlyFailures: false,
  deniesDeprecated: false,
  quorumOnlyArguments: [],
  hasQueueVersion1: true,
  hasDelayedRetries: true,
  hasDisconnectedTimeout: false,
  hashWildcardsMax: Infinity,
  guardsPassiveDeclarations: false,
  forbidsReplyBindings: false,
  releasesOverdue: false,
  explainsRejections: false,
};

const V3_13: RabbitMqRules = {
  ...UNVERSIONED,
  defaults: { ...UNVERSIONED.defaults, maxMessageSize: 128 * MIB },
  quorumOrdering: { lowest: 0, normal: 0, highest: 0 },
  expiry: { classic: 'front', quorum: 'front' },
  ifEmptyDropsUnacked: true,
  alternateOnlyIfUnmatched: true,
  takesOverByPriority: false,
  ignoresExclusiveOnQuorum: true,
  globalPrefetch: 'until-replaced',
  hasDelayedRetries: false,
};

const V4_0: RabbitMqRules = {
  ...V3_13,
  // `rabbitmq4Strict` would refuse a `frame_max` of 4096, which this version accepts.
  defaults: {
    serverVersion: '4.0.9',
    maxMessageSize: 16 * MIB,
    quorumDeliveryLimit: 20,
    rabbitmq4Strict: false,
  },
  quorumOrdering: { lowest: 4, normal: 4, highest: 5, priorityTurns: 2 },
  takesOverByPriority: true,
};

const V4_1: RabbitMqRules = {
  ...V4_0,
  defaults: { ...V4_0.defaults, serverVersion: '4.1.8', rabbitmq4Strict: true },
};

const V4_2: RabbitMqRules = { ...V4_1, defaults: { ...V4_1.defaults, serverVersion: '4.2.5' } };

const V4_3: RabbitMqRules = {
  ...V4_2,
  defaults: { ...V4_2.defaults, serverVersion: '4.3.5' },
  quorumOrdering: { lowest: 0, normal: 4, highest: 31, countsDelayed: true },
  expiry: { classic: 'front', quorum: 'priority-front' },
  timesOutOnlyOnQuorum: true,
  hasModulusHash: true,
  globalPrefetch: 'per-consumer',
  countsOnlyFailures: true,
  deniesDeprecated: true,
  quorumOnlyArguments: [
    'x-consumer-disconnected-timeout',
    'x-consumer-timeout',
    'x-delayed-retry-type',
    'x-delayed-retry-min',
    'x-delayed-retry-max',
  ],
  hasQueueVersion1: false,
  hasDelayedRetries: true,
  hasDisconnectedTimeout: true,
  hashWildcardsMax: 2,
  guardsPassiveDeclarations: true,
  forbidsReplyBindings: true,
  releasesOverdue: true,
  explainsRejections: true,
};

const V4_4: RabbitMqRules = {
  ...V4_3,
  defaults: { ...V4_3.defaults, serverVersion: '4.4.0' },
  delaysByDeliveryTime: true,
};

export const RULES: Readonly<Record<RabbitMqVersion, RabbitMqRules>> = {
  '3.13': V3_13,
  '4.0': V4_0,
  '4.1': V4_1,
  '4.2': V4_2,
  '4.3': V4_3,
  '4.4': V4_4,
};

/** What strict mode applies, and what definitions from RabbitMQ 4 rely on. */
export const RABBITMQ_4_DEFAULTS = V4_2.defaults;

export function rulesOf({
  rabbitmqVersion,
}: {
  readonly rabbitmqVersion?: RabbitMqVersion | undefined;
}): RabbitMqRules {
  return rabbitmqVersion === undefined ? UNVERSIONED : RULES[rabbitmqVersion];
}

/** The rules that follow the version which the broker announces, whether that is the chosen version's or was set by itself. */
export function announcedRules({
  serverVersion,
}: Pick<VersionDefaults, 'serverVersion'>): Pick<RabbitMqRules, 'countsOnlyFailures' | 'deniesDeprecated'> {
  const [major = 0, minor = 0] = serverVersion.split('.').map(Number);
  return major > 4 || (major === 4 && minor >= 3) ? V4_3 : UNVERSIONED;
}

/** Whether the RabbitMQ that wrote these definitions gives quorum queues priorities and a default delivery limit. */
export function isFromRabbitMq4(definitions: Readonly<Record<string, unknown>>): boolean {
  return Number.parseInt(String(definitions['rabbit_version']), 10) >= 4;
}
