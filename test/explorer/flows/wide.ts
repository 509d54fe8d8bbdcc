/* The smallest fan-outs that need several journal entries, or several steps of their way. */
import type { FanOut } from '../flow-script.ts';

export type Size = Pick<FanOut, 'width' | 'count' | 'bytes'>;

const MB = 1_000_000;
const large = (width: number, bytes = MB): Size => ({ width, count: 1, bytes });
const many = (width: number, count: number, bytes = 100): Size => ({ width, count, bytes });

/** An entry has 10,000 copies or 64 MiB. */
const SNS = [large(70), many(70, 10, MB / 10)];
/** An entry has 10,000 copies or 32 MiB. */
const EVENTBRIDGE = [large(36), many(36, 10, 99_000)];
/** An entry has 5,000 copies or 128 MiB. */
const SERVICE_BUS = [large(18, 8 * MB), many(12, 500)];
/** An entry has 20,000 copies. */
const PUB_SUB = [many(24, 1000)];
/** A publish has 128 MiB, and a delayed message's step 8 MiB. */
const AMQP = [large(140)];

export const WIDE: readonly (readonly [
  way: string,
  into: string,
  sizes: readonly Size[],
  from?: readonly string[],
])[] = [
  ['sns', 'sqs', SNS],
  ['eventbridge', 'sqs', EVENTBRIDGE],
  ['eventbridge-to-bus', 'sqs', EVENTBRIDGE],
  ['eventbridge-to-topic', 'sqs', [large(70)]],
  ['eventbridge-replay', 'sqs', EVENTBRIDGE],
  ['pubsub-topic', 'pubsub-ordered', PUB_SUB],
  ['pubsub-topic', 'pubsub', PUB_SUB],
  ['servicebus-topic', 'subscription', SERVICE_BUS],
  ['deduplicating-topic', 'subscription', SERVICE_BUS],
  ['numbering-topic', 'subscription', SERVICE_BUS],
  ['scheduled-topic', 'subscription', SERVICE_BUS],
  ['forwarding-to-topic', 'subscription', SERVICE_BUS, ['servicebus']],
  ['exchange', 'classic', AMQP],
  ['delayed-message', 'classic', AMQP],
  ['delayed-routing', 'classic', [large(10)]],
  ['mqtt-topic', 'mqtt', AMQP],
  ['mqtt-inbox', 'mqtt', AMQP],
  ['route-to-topic', 'sqs', [large(70)], ['native']],
  ['route-to-topic', 'classic', AMQP, ['native']],
  ['route-to-topic', 'subscription', [large(140), many(60, 500)], ['native']],
  ['route-to-topic', 'pubsub-ordered', [many(110, 500)], ['native']],
];
