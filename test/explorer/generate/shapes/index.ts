import { CONVERSATIONS } from '../../conversations/index.ts';
import { FLOW_SETTINGS } from '../../flows/setups.ts';
import { QUOTA_SETTINGS } from '../../model/capped.ts';
import { VERSION_SETTING } from '../../model/rabbitmq.ts';
import type { Setup } from '../../script.ts';
import { GENERATED_KINDS, type Builder } from '../builder.ts';
import { SUBSCRIBERS } from '../exercise.ts';
import * as applications from './applications.ts';
import * as flows from './flows.ts';
import * as options from './options.ts';
import { QUOTA_VARIETIES, quotas } from './quotas.ts';
import * as races from './races.ts';
import * as rare from './rare-options.ts';
import * as routes from './routes.ts';
import { SHARE_VARIETIES, shareGroups } from './shares.ts';
import { GROUPS, states } from './states.ts';
import { versions } from './versions.ts';
import { everyEnd, WAYS } from './ways.ts';

export interface Shape {
  /** Such as `workQueue sqs-queue`. */
  readonly name: string;
  /** What it needs of the broker, besides the settings that the seed chooses. */
  readonly settings: Setup['settings'];
  build(builder: Builder): void;
}

const TOPICS = Object.keys(SUBSCRIBERS);
const QUEUES = ['amqp-queue', 'sqs-queue', 'native-queue', 'servicebus-queue', 'pubsub-subscription'];
const times = (count: number, variety = ''): string[] => Array<string>(count).fill(variety);

const roomy = (): Setup['settings'] => FLOW_SETTINGS.roomy;

function conversations(b: Builder, protocol: string): void {
  for (const { name } of CONVERSATIONS[protocol]!)
    b.add({ do: 'converse', about: `${protocol} ${name}`, name: b.newName('talk') });
}

type Family = readonly [
  build: (builder: Builder, variety: string) => void,
  varieties: readonly string[],
  settingsOf?: (variety: string) => Setup['settings'],
];

/** Each shape with its varieties. One that is listed twice is built twice as often. */
const FAMILIES: readonly Family[] = [
  [applications.single, [...GENERATED_KINDS, ...QUEUES, ...times(2, 'kafka-topic'), 'amqp-exchange']],
  [applications.mixture, times(4)],
  [applications.workQueue, [...QUEUES, 'amqp-queue', 'mqtt-session']],
  [applications.retries, [...QUEUES, 'servicebus-subscription']],
  [applications.retryLoop, ['amqp-queue', 'amqp-exchange']],
  [applications.timers, [...QUEUES, 'servicebus-subscription', 'mqtt-session']],
  [applications.duplicates, ['sqs-queue', 'sns-topic', 'servicebus-queue', 'servicebus-topic']],
  [applications.fanOut, [...TOPICS, 'amqp-exchange']],
  [applications.consumerGroups, times(2, 'kafka-topic')],
  [applications.transactions, ['kafka-topic', 'amqp-queue', 'servicebus-queue', 'kafka-topic', 'mqtt-topic']],
  [applications.replay, times(2, 'pubsub-subscription')],
  [applications.overflow, times(2, 'amqp-queue')],
  [
    options.everyFilter,
    [
      'sns-subscription',
      'sns-subscription body',
      'eventbridge-rule body',
      'pubsub-subscription',
      'servicebus-rule',
      'amqp-binding',
    ],
  ],
  [options.everyTarget, ['eventbridge-rule', 'scheduler-schedule']],
  [options.correlations, times(1)],
  [options.timestamps, times(1)],
  [options.wildcards, ['arguments', 'policy']],
  [options.priorities, times(1)],
  [options.slowWorker, ['sqs-queue', 'pubsub-subscription']],
  [options.backOff, ['arguments', 'policy']],
  [options.deadLetterKeys, ['held', 'held policy', 'dropped']],
  [options.compaction, ['plain', 'lag']],
  [options.retained, times(1)],
  [options.archive, ['sns-topic', 'eventbridge-bus', 'pubsub-topic']],
  [options.unused, ['amqp-queue', 'servicebus-queue', 'pubsub-subscription', 'mqtt-session']],
  [options.checkedTopic, times(1)],
  [rare.amqpLimits, ['arguments', 'policy']],
  [rare.shortLived, times(1)],
  [rare.shovels, times(1)],
  [rare.forwarding, times(1)],
  [rare.failingEndpoints, times(1)],
  [rare.sizeLimits, times(1)],
  [rare.redrives, times(1)],
  [rare.deadLetterTopic, times(1)],
  [rare.delays, times(1)],
  [rare.equalBodies, times(1)],
  [states, Object.keys(GROUPS).flatMap((group) => (group in WAYS ? group : [group, `${group} restarted`]))],
  [everyEnd, ['source', 'target', 'both']],
  [conversations, Object.keys(CONVERSATIONS)],
  [routes.pipeline, [...QUEUES, ...TOPICS, ...routes.LOGS]],
  [routes.filters, times(2)],
  [routes.bodyFilter, times(1)],
  [routes.keys, ['template', 'copied', 'topic']],
  [routes.start, routes.LOGS],
  [routes.schemas, ['kafka-topic', 'amqp-queue']],
  [routes.lateEnds, [...TOPICS.filter((kind) => kind !== 'mqtt-topic'), 'kafka-topic', 'sqs-queue']],
  [routes.namesake, times(1)],
  [routes.boundedTarget, ['amqp-queue', 'amqp-exchange', 'amqp-queue']],
  [routes.idleSource, ['amqp-queue', 'servicebus-queue', 'pubsub-subscription']],
  [routes.expiry, times(1)],
  [routes.conversion, ['encode', 'keepTypes']],
  [routes.circle, ['topic', 'queue']],
  [versions, ['3.13', '4.0', '4.2', '4.3', '4.4'], (version) => ({ [VERSION_SETTING]: version })],
  [shareGroups, SHARE_VARIETIES],
  [quotas, QUOTA_VARIETIES, () => QUOTA_SETTINGS],
  [flows.limits, flows.LIMIT_VARIETIES, flows.limitSettings],
  [flows.wideFanOut, flows.WIDE_VARIETIES, flows.wideSettings],
  [flows.stalledConsumer, times(1), roomy],
  [flows.takingTurns, flows.TURN_VARIETIES, roomy],
  [flows.plannedMove, times(1), roomy],
  [flows.departures, ['roomy', 'throttled'], (setup) => FLOW_SETTINGS[setup as 'roomy' | 'throttled']],
  [flows.changes, times(2), roomy],
  [flows.reconfiguration, times(1)],
  [races.busyStop, [...times(3, 'restart'), 'kill']],
  [
    races.retirement,
    ['dead-letters', 'publishes', 'mandatory'].flatMap((source) => [source, `${source} if-empty`]),
  ],
];

const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

/** In an order that spreads each family evenly. */
export const SHAPES: readonly Shape[] = FAMILIES.flatMap(([build, varieties, settingsOf]) =>
  varieties.map((variety) => ({
    name: `${build.name} ${variety}`.trim(),
    settings: settingsOf?.(variety),
    build: (builder: Builder) => build(builder, variety),
  })),
)
  .map((shape, i) => ({ shape, place: (i * GOLDEN_RATIO) % 1 }))
  .sort((a, b) => a.place - b.place)
  .map(({ shape }) => shape);
