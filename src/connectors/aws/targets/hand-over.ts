import { WORKER_MOVE, requireStored } from '../../kit/delivery/move.ts';
import { Slice } from '../../../base/slices.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { LeaseToken, SendOutcome } from '../../../core/queue-types.ts';
import { ensureDeliveryQueue, hasDeliveryQueue, pendingMessage } from './delivery-queue.ts';
import { mayDeliver } from './run-as.ts';
import { queueMessage, type LastBody } from './queue-message.ts';
import { destinationOf, type HandOver } from '../event-model/target.ts';
import { undeliverableReason } from '../event-model/deliverable.ts';
import type { Copies } from '../../kit/portable/writer.ts';
import type { QueueContext } from '../sqs/queues/queue-registry.ts';
import type { AwsContext } from '../shared/context.ts';
import { canReach } from '../shared/reach.ts';
import { isTransient } from '../shared/errors.ts';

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
 * missing. `Deliveries` then delivers, retries and dead-letters it.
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

/** Like `handOver` for the targets of one bus, but the caller stores the copies: all or none, and only when their queues have room. */
export function handOverCopies(services: QueueContext, handOvers: readonly HandOver[]): Copies {
  const { broker } = services;
  const last: LastBody = {};
  const planned = handOvers
    .flatMap((one) => plan(services, one, last) ?? [])
    .map((one) =>
      one.direct === undefined || canReach(broker, one.message)
        ? one
        : { message: queued(services, one.direct) },
    );
  const queue = planned.some(({ direct }) => direct === undefined) ? handOvers[0]?.queue : undefined;
  return {
    sends: planned.map(({ message }) => message),
    ready:
      queue === undefined || hasDeliveryQueue(broker, queue) ? undefined : ensureDeliveryQueue(broker, queue),
  };
}

function plan(services: QueueContext, one: HandOver, last: LastBody): Planned | undefined {
  const { config, events, clock } = services;
  const { kind, key } = destinationOf(config, one.target.Arn);
  if (kind === 'other' && config.captureDeliveries && one.target.DeadLetterConfig?.Arn === undefined) {
    const reason = `${one.sender}: ${undeliverableReason(services, one.target)}`;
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
  const replace = (messages: readonly OutgoingMessage[]): Promise<readonly SendOutcome[]> =>
    broker.send(messages, { ...WORKER_MOVE, acks: deliveries, append });
  const isMove = deliveries.length > 0;
  const outcomes = await (isMove
    ? replace(sends)
    : broker.send(sends, { form: 'send', append, together: true }));
  if (outcomes.every(({ ok }) => ok)) return;
  // A queue that refuses its message, for example because it has just been deleted, is treated like any failing target.
  // A move is refused as a whole and keeps its deliveries, so all its payloads take the way through the delivery queue.
  const refused: OutgoingMessage[] = [];
  for (const [i, { message, direct }] of planned.entries()) {
    const outcome = outcomes[i];
    if (outcome?.ok !== false) continue;
    if (isTransient(outcome.error)) throw outcome.error;
    if (direct !== undefined && !hasDeliveryQueue(broker, direct.queue))
      await ensureDeliveryQueue(broker, direct.queue);
    refused.push(direct === undefined ? message : queued(services, direct));
  }
  requireStored(await (isMove ? replace(refused) : broker.send(refused, { form: 'send' })));
}
