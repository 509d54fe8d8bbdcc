import { move, requireStored } from '../../kit/delivery/move.js';
import { Slice } from '../../../base/slices.js';
import type { OutgoingMessage } from '../../../core/message.js';
import type { LeaseToken } from '../../../core/queue-types.js';
import { ensureDeliveryQueue, hasDeliveryQueue, pendingMessage } from './delivery-queue.js';
import { mayDeliver } from './run-as.js';
import { queueMessage, type LastBody } from './queue-message.js';
import { destinationOf, type HandOver } from '../event-model/target.js';
import type { Copies } from '../../kit/portable/writer.js';
import type { QueueContext } from '../sqs/queues/queue-registry.js';
import type { AwsContext } from '../shared/context.js';
import { isTransient } from '../shared/errors.js';

/** Limits on the messages in one journal entry. A larger hand-over is split, and the options apply to its last entry. */
const ENTRY_MESSAGES_MAX = 10_000;
const ENTRY_BYTES_MAX = 32 * 1024 * 1024;
const TARGETS_PER_STEP = 1_000;

/** What happens in the same journal entry as a hand-over, so that a crash leaves both or neither. */
export interface HandOverOptions {
  /** Deliveries to acknowledge. If the lease of one has ended, nothing is stored, and the call rejects with `lease-lost`. */
  readonly deliveries?: readonly LeaseToken[];
  /** Events to append to logs. */
  readonly append?: readonly OutgoingMessage[];
}

interface Planned {
  readonly message: OutgoingMessage;
  /** Present if the message goes straight to the target's queue. */
  readonly direct?: HandOver;
}

/**
 * Hands payloads to their targets, and resolves when that is durable. It works on any node, with the connector's own broker.
 *
 * A payload for an SQS queue is stored there at once. Any other, and one with `once`, is stored in its `queue`, which is created if it is
 * missing. `Deliveries` then delivers, retries and dead-letters it. A target that Polymq lacks gets nothing, and the trace says so.
 * Calls are stored in their order, except while a queue is being created or with `TARGETS_PER_STEP` or more payloads.
 * If one rejects, repeat it: nothing is lost.
 */
export async function handOver(
  services: QueueContext,
  handOvers: Iterable<HandOver>,
  options: HandOverOptions = {},
): Promise<void> {
  let entry: Planned[] = [];
  let bytes = 0;
  const last: LastBody = {};
  const slice = new Slice();
  let count = 0;
  for (const one of handOvers) {
    if (++count % TARGETS_PER_STEP === 0 && slice.isSpent()) await slice.next();
    const planned = plan(services, one, last);
    if (planned === undefined) continue;
    if (planned.direct === undefined && !hasDeliveryQueue(services.broker, one.queue))
      await ensureDeliveryQueue(services.broker, one.queue);
    if (entry.length >= ENTRY_MESSAGES_MAX || bytes > ENTRY_BYTES_MAX) {
      await store(services, entry, {});
      entry = [];
      bytes = 0;
    }
    entry.push(planned);
    bytes += planned.message.body.length;
  }
  await store(services, entry, options);
}

/** Like `handOver` for the targets of one bus, but the caller stores the copies. */
export function handOverCopies(services: QueueContext, handOvers: readonly HandOver[]): Copies {
  const { broker } = services;
  const last: LastBody = {};
  const planned = handOvers.flatMap((one) => plan(services, one, last) ?? []);
  const queue = planned.some(({ direct }) => direct === undefined) ? handOvers[0]?.queue : undefined;
  return {
    sends: planned.map(({ message }) => message),
    ready:
      queue === undefined || hasDeliveryQueue(broker, queue) ? undefined : ensureDeliveryQueue(broker, queue),
    async stored(outcomes) {
      const refused = planned.filter((_, i) => outcomes[i]?.ok === false);
      if (refused.length > 0) await store(services, refused, {});
    },
  };
}

function plan(services: QueueContext, one: HandOver, last: LastBody): Planned | undefined {
  const { config, events, clock } = services;
  const { kind, key } = destinationOf(config, one.target.Arn);
  if (kind === 'other') {
    const reason = `${one.sender}: Polymq cannot deliver to this kind of target, only to SQS, SNS, buses, functions and API destinations`;
    events.drop('undeliverable', () => ({
      at: clock.now(),
      resource: one.queue,
      messageId: one.id,
      consumer: key,
      reason,
    }));
    return undefined;
  }
  const message =
    kind === 'queue' && one.once === undefined && one.failure === undefined && mayDeliver(services, one)
      ? queueMessage(services, one, key, { last })
      : undefined;
  if (message === undefined || 'kind' in message) return { message: queued(services, one) };
  // A schedule has no client that a full quota could reject. Its payload waits in the delivery queue, so that other schedules still fire.
  const mustWait =
    one.scheduledAt !== undefined && services.clients.storageQuotas?.refusalOf([message]) !== undefined;
  return mustWait ? { message: queued(services, one) } : { message, direct: one };
}

function queued({ events }: AwsContext, one: HandOver): OutgoingMessage {
  const message = pendingMessage(one);
  if (!events.isObserved) return message;
  return { ...message, provenance: { source: one.queue, parentId: one.id, consumer: one.target.Arn } };
}

async function store(
  services: AwsContext,
  planned: readonly Planned[],
  { deliveries = [], append = [] }: HandOverOptions,
): Promise<void> {
  const { broker } = services;
  if (planned.length === 0) {
    if (append.length > 0) await broker.append(append);
    if (deliveries.length > 0)
      await broker.settle({ tokens: deliveries, settlement: { kind: 'ack' }, durable: true });
    return;
  }
  const sends = planned.map(({ message }) => message);
  const outcomes = await (deliveries.length === 0
    ? broker.send(sends, { append, together: true })
    : move(broker, { deliveries, sends, appends: append, whenFull: 'overflow', whenRefused: 'skip' }));
  if (outcomes.every(({ ok }) => ok)) return;
  // A queue that refuses its message, for example because it has just been deleted, is treated like any failing target.
  const refused: OutgoingMessage[] = [];
  for (const [i, outcome] of outcomes.entries()) {
    if (outcome.ok) continue;
    const direct = planned[i]?.direct;
    if (direct === undefined || isTransient(outcome.error)) throw outcome.error;
    if (!hasDeliveryQueue(broker, direct.queue)) await ensureDeliveryQueue(broker, direct.queue);
    refused.push(queued(services, direct));
  }
  // The deliveries are acknowledged and the events appended even if every message was refused.
  requireStored(await broker.send(refused, { isMove: deliveries.length > 0 }));
}
