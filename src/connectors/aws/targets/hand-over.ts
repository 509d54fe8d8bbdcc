import { WORKER_MOVE, requireStored } from '../../kit/delivery/move.ts';
import { storeFanOut } from '../../kit/fan-out/fan-out.ts';
import { BUILT_PART, type PlannedCopy } from '../../kit/fan-out/parts.ts';
import type { SendOptions } from '../../../core/send-types.ts';
import { Slice, type Steps } from '../../../base/slices.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { LeaseToken, SendOutcome } from '../../../core/queue-types.ts';
import { ensureDeliveryQueue, hasDeliveryQueue, pendingMessage } from './delivery-queue.ts';
import { mayDeliver } from './run-as.ts';
import { queueMessage, type LastBody } from './queue-message.ts';
import { destinationOf, type HandOver } from '../event-model/target.ts';
import { undeliverableReason } from '../event-model/deliverable.ts';
import { sendsOf, type Copies } from '../../kit/portable/writer.ts';
import type { QueueContext } from '../sqs/queues/queue-registry.ts';
import type { AwsContext } from '../shared/context.ts';
import { canReach, wouldRefuse } from '../shared/reach.ts';
import { isTransient } from '../shared/errors.ts';

const TARGETS_PER_STEP = 1_000;
/** An estimate of what a message has besides its payload. */
const MESSAGE_OVERHEAD_BYTES = 512;

/** What happens in the last journal entry of a hand-over, so that a crash leaves both or neither. */
export interface HandOverOptions {
  /** Deliveries to acknowledge. If the lease of one has ended, nothing is stored, and the call rejects with `lease-lost`. */
  readonly deliveries?: readonly LeaseToken[];
  /** Events to append to logs. */
  readonly append?: readonly OutgoingMessage[];
}

interface Planned extends PlannedCopy {
  readonly handOver: HandOver;
  /** The payload goes straight to the target's queue. */
  readonly isDirect: boolean;
  /** Absent: it is built when it is stored. */
  readonly message: OutgoingMessage | undefined;
}

/**
 * Hands payloads to their targets, and resolves when that is durable. It works on any node, with the connector's own broker.
 *
 * A payload for an SQS queue is stored there at once. Any other, and one with `once`, is stored in its `queue`, which is created if it is
 * missing. `Deliveries` then delivers, retries and dead-letters it.
 * Calls are stored in their order, except while a queue is being created, or if they are so large that they pause or wait for memory.
 * If one rejects, repeat it: nothing is lost.
 */
export async function handOver(
  services: QueueContext,
  handOvers: Iterable<HandOver>,
  options: HandOverOptions = {},
): Promise<void> {
  const all: Planned[] = [];
  const planner = new Planner(services);
  const slice = new Slice();
  let count = 0;
  for (const one of handOvers) {
    if (++count % TARGETS_PER_STEP === 0 && slice.isSpent()) await slice.next();
    const planned = planner.plan(one);
    if (planned === undefined) continue;
    if (!planned.isDirect && !hasDeliveryQueue(services.broker, one.queue))
      await ensureDeliveryQueue(services.broker, one.queue);
    all.push(planned);
  }
  await store(services, all, options);
}

/** Like `handOver` for the targets of one bus, but the caller stores the copies: all or none, and only when their queues have room. */
export function handOverCopies(services: QueueContext, handOvers: readonly HandOver[]): Copies {
  const { broker } = services;
  const planner = new Planner(services);
  const planned = handOvers
    .flatMap((one) => planner.plan(one) ?? [])
    .map((one) => (!one.isDirect || canReach(broker, one) ? one : planOf(one.handOver, undefined)));
  const queue = planned.some(({ isDirect }) => !isDirect) ? handOvers[0]?.queue : undefined;
  return {
    ...sendsOf({ copies: planned, build: (part) => build(services, part) }),
    ready:
      queue === undefined || hasDeliveryQueue(broker, queue) ? undefined : ensureDeliveryQueue(broker, queue),
  };
}

/** Checking a direct message builds it. It is kept only while the bodies so far fit in one part of a fan-out. */
class Planner {
  readonly #services: QueueContext;
  readonly #last: LastBody = {};
  #builtBytes = 0;

  constructor(services: QueueContext) {
    this.#services = services;
  }

  plan(one: HandOver): Planned | undefined {
    const shared = this.#last.known?.body;
    const planned = plan(this.#services, one, this.#last);
    if (planned?.message === undefined) return planned;
    if (planned.message.body !== shared) this.#builtBytes += planned.bodyBytes;
    return this.#builtBytes <= BUILT_PART.storedBytes ? planned : { ...planned, message: undefined };
  }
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
      mentions: [one.sender],
    }));
    return undefined;
  }
  const message =
    kind === 'queue' && one.once === undefined && one.failure === undefined && mayDeliver(services, one)
      ? queueMessage(services, one, key, { last })
      : undefined;
  if (message === undefined || 'kind' in message) return planOf(one, undefined);
  const planned = planOf(one, message);
  const quotas = services.clients.storageQuotas;
  if (quotas === undefined || quotas.full().length === 0) return planned;
  // A schedule has no client that a full quota could reject. Its payload waits in the delivery queue, so that other schedules still fire.
  const mustWait = one.scheduledAt !== undefined && quotas.refusalOf([message]) !== undefined;
  // A payload that its queue refuses would go there too, when it is too late for that queue's quota to refuse the sender.
  return mustWait || wouldRefuse(services.broker, planned) ? planOf(one, undefined) : planned;
}

function planOf(handOver: HandOver, direct: OutgoingMessage | undefined): Planned {
  return {
    handOver,
    isDirect: direct !== undefined,
    message: direct,
    channel: direct?.channel ?? handOver.queue,
    bodyBytes: direct?.body.length ?? Buffer.byteLength(handOver.payload),
    otherBytes: MESSAGE_OVERHEAD_BYTES,
    isShared: false,
  };
}

function* build(services: QueueContext, part: readonly Planned[]): Steps<readonly OutgoingMessage[]> {
  const messages: OutgoingMessage[] = [];
  const last: LastBody = {};
  for (const { handOver: one, isDirect, message } of part) {
    const direct = message ?? (isDirect ? plan(services, one, last)?.message : undefined);
    if (messages.push(direct ?? queued(services, one)) % TARGETS_PER_STEP === 0) yield;
  }
  return messages;
}

function queued({ events }: AwsContext, one: HandOver): OutgoingMessage {
  const message = pendingMessage(one);
  if (!events.isObserved) return message;
  return { ...message, provenance: { source: one.queue, parentId: one.id, consumer: one.target.Arn } };
}

async function store(
  services: QueueContext,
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
  const send = (copies: readonly Planned[], options: SendOptions): Promise<readonly SendOutcome[]> =>
    storeFanOut(services, broker, { copies, build: (part) => build(services, part), options });
  const move = deliveries.length > 0 ? { ...WORKER_MOVE, acks: deliveries, append } : undefined;
  const outcomes = await send(planned, move ?? { form: 'send', append, together: true });
  if (outcomes.every(({ ok }) => ok)) return;
  // A queue that refuses its message, for example because it has just been deleted, is treated like any failing target.
  // A move that is refused as a whole keeps its deliveries, so all its payloads take the way through the delivery queue.
  const refused: Planned[] = [];
  for (const [i, { handOver: one, isDirect }] of planned.entries()) {
    const outcome = outcomes[i];
    if (outcome?.ok !== false) continue;
    if (isTransient(outcome.error)) throw outcome.error;
    if (isDirect && !hasDeliveryQueue(broker, one.queue)) await ensureDeliveryQueue(broker, one.queue);
    refused.push(planOf(one, undefined));
  }
  // Otherwise the other payloads are stored, so a quota must not refuse these.
  const isRefusedAsWhole = move !== undefined && refused.length === planned.length;
  requireStored(await send(refused, isRefusedAsWhole ? move : { form: 'checked-send' }));
}
