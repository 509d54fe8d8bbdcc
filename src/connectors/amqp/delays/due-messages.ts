import { Slice } from '../../../base/slices.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { BrokerError } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { Delivery, SendOutcome } from '../../../core/queue-types.ts';
import { MOVE_COPIES_MAX, QueueMove, type Moved } from '../../kit/delivery/queue-move.ts';
import { sendInParts } from '../../kit/fan-out/fan-out.ts';
import { channelOf } from '../mapping/queue-channel.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { withoutDeletedStreams } from '../tracing/dropped-copies.ts';
import { AMQP_VIEW } from '../mapping/event-view.ts';
import { decodeRoute, partsOf } from '../mapping/message-origin.ts';
import { readPublishProperties } from '../mapping/publish-properties.ts';
import type { Queue } from '../model/types.ts';
import type { Vhost } from '../topology/vhost.ts';
import { decodeProperties } from '../wire/properties.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';

/** A full queue takes its copy beyond its limit, as it does a delayed message that has waited in the queue itself. */
const DELAY_ENDED = { form: 'delay-ended', allOrNothing: false, onlyAsLeader: true } as const;

export type DueContext = Pick<
  ConnectionContext,
  'broker' | 'grants' | 'events' | 'clock' | 'log' | 'topology' | 'fanOuts'
>;

interface DelayQueue {
  readonly vhost: Vhost;
  readonly channel: ChannelName;
  /** Called after a message has been dropped because its exchange is gone. */
  readonly onOrphan: () => void;
  readonly publicationIn: (metadata: string) => number | undefined;
}

interface Due {
  readonly delivery: Delivery;
  /** False if an earlier attempt has removed it from the delay queue, and its queues were deleted before it arrived. */
  readonly isHeld: boolean;
}

/** Where a due message goes. */
interface Routed {
  readonly due: Due;
  readonly queues: readonly Queue[];
  /** One for each of `queues`. */
  readonly copies: readonly OutgoingMessage[];
  /** Set if it goes nowhere. Call it when the message has left the delay queue. */
  readonly reportDrop?: () => void;
}

/** Routes the messages of a delay queue when their delays end, in that order, by the bindings of that moment. */
export function routeWhenDue(context: DueContext, from: DelayQueue): QueueMove {
  const { clock, events, log } = context;
  const { channel } = from;
  const slice = new Slice();
  return new QueueMove({
    broker: ownBrokerOf(context),
    clock,
    log,
    events,
    channel,
    consumer: 'delayed exchange',
    waiting: 'Delayed AMQP messages wait to be routed',
    targetName: () => 'the queues of a delayed exchange',
    move: (deliveries) =>
      moveFirst(
        context,
        from,
        deliveries.map((delivery) => ({ delivery, isHeld: true })),
        slice,
      ),
  });
}

async function moveFirst(
  context: DueContext,
  from: DelayQueue,
  waiting: readonly Due[],
  slice: Slice,
): Promise<Moved> {
  if (slice.isSpent()) await slice.next();
  const all: Routed[] = [];
  let copies = 0;
  for (const due of waiting) {
    const routed = route(context, from, due);
    const deleting = context.topology.deletionsSettle(from.vhost, routed.queues);
    if (deleting !== undefined && all.length > 0) break;
    if (deleting !== undefined) return deleting.then(() => moveFirst(context, from, waiting, slice));
    all.push(routed);
    copies += routed.copies.length;
    if (copies >= MOVE_COPIES_MAX || slice.isSpent()) break;
  }
  await store(context, from, all, slice);
  return { count: all.length };
}

function route(context: DueContext, from: DelayQueue, due: Due): Routed {
  const { vhost, onOrphan, publicationIn } = from;
  const { events, clock, topology } = context;
  const { delivery } = due;
  const { message } = delivery;
  const parts = partsOf(message);
  const { exchange: name = '', routingKey = '' } = parts === undefined ? {} : decodeRoute(parts.route);
  const publication = events.isObserved ? publicationIn(message.metadata) : undefined;
  const drop = (reason: string): void =>
    events.drop('unrouted', () => ({
      at: clock.now(),
      resource: name === '' ? delivery.channel : channelOf(topology.mapping, vhost.name, name),
      messageId: message.id,
      publication,
      reason,
      content: () => AMQP_VIEW.contentOf(message),
    }));
  const exchange = vhost.exchanges.get(name);
  if (parts === undefined || exchange === undefined) {
    const reportDrop = (): void => {
      drop(`exchange '${name}' did not exist when the delay ended`);
      onOrphan();
    };
    return { due, queues: [], copies: [], reportDrop };
  }
  const { policy, priority, bytes, extraKeys } = readPublishProperties(Buffer.from(parts.properties));
  const queues = vhost.route(exchange, [routingKey, ...extraKeys, ...(parts.bcc ?? [])], () =>
    decodeProperties(bytes),
  );
  if (queues.length === 0) {
    const reason = `exchange '${name}' routed it to no queue with key '${routingKey}' when the delay ended`;
    return { due, queues, copies: [], reportDrop: () => drop(reason) };
  }
  const { id, body, origin, clientId, note } = message;
  const provenance = events.isObserved ? { source: delivery.channel, parentId: id, publication } : undefined;
  const copies = queues.map(({ channel }) => ({
    channel,
    id,
    body,
    origin,
    clientId,
    note,
    policy,
    priority,
    provenance,
  }));
  return { due, queues, copies };
}

/** Stores the copies and removes their messages. A message whose queues were all deleted meanwhile is routed again. */
async function store(
  context: DueContext,
  from: DelayQueue,
  all: readonly Routed[],
  slice: Slice,
): Promise<void> {
  const { events, topology } = context;
  const broker = ownBrokerOf(context);
  const refusals = await send(context, all);
  // Another node may have deleted the queues meanwhile.
  if (refusals.size > 0)
    await topology.deletionsSettle(
      from.vhost,
      all.flatMap(({ queues }) => queues),
    );
  const again: Due[] = [];
  const left: Delivery[] = [];
  for (const { due, queues, copies } of all) {
    const { delivery } = due;
    // A send that stores nothing may leave its acknowledgements undone.
    const isHeld = due.isHeld && broker.holds(delivery);
    const errors = refusals.size === 0 ? [] : copies.flatMap((copy) => refusals.get(copy) ?? []);
    if (errors.length > 0 && errors.length === queues.length && queues.every(({ alive }) => !alive)) {
      again.push({ delivery, isHeld });
      continue;
    }
    if (isHeld) left.push(delivery);
    for (const error of errors) events.countRefusedCopy(error);
  }
  // Their drops are reported at their exchanges, or at the queues that refused them.
  const report = { event: 'moved', reason: 'its delay ended' } as const;
  if (left.length > 0) await broker.settle({ tokens: left, settlement: { kind: 'ack' }, report });
  for (const { reportDrop } of all) reportDrop?.();
  while (again.length > 0) again.splice(0, (await moveFirst(context, from, again, slice)).count);
}

/** Returns the errors of the copies that were refused. */
async function send(
  context: DueContext,
  all: readonly Routed[],
): Promise<ReadonlyMap<OutgoingMessage, BrokerError>> {
  const broker = ownBrokerOf(context);
  const sends: OutgoingMessage[] = [];
  const events: OutgoingMessage[] = [];
  const acks: Delivery[] = [];
  for (const { due, queues, copies } of all) {
    for (const [i, copy] of copies.entries()) (queues[i]?.type === 'stream' ? events : sends).push(copy);
    if (copies.length > 0 && due.isHeld) acks.push(due.delivery);
  }
  const append = withoutDeletedStreams(context, events);
  const outcomes: readonly SendOutcome[] = await sendInParts(context.fanOuts, broker, sends, {
    ...DELAY_ENDED,
    acks,
    append,
  });
  const refusals = new Map<OutgoingMessage, BrokerError>();
  for (const [i, outcome] of outcomes.entries())
    if (!outcome.ok) refusals.set(sends[i] as OutgoingMessage, outcome.error);
  return refusals;
}
