import type { ChannelName } from '../../../core/channel-name.ts';
import type { BrokerError } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { ConsumerSource, fixedWindow } from '../../kit/delivery/consumer-source.ts';
import { DeliveryLoop } from '../../kit/delivery/delivery-loop.ts';
import { channelOf } from '../mapping/queue-channel.ts';
import { AMQP_LIMITS } from '../config.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { withoutDeletedStreams } from '../tracing/dropped-copies.ts';
import { AMQP_VIEW } from '../mapping/event-view.ts';
import { decodeRoute, partsOf } from '../mapping/message-origin.ts';
import { readPublishProperties, type PublishProperties } from '../mapping/publish-properties.ts';
import type { Queue } from '../model/types.ts';
import type { Vhost } from '../topology/vhost.ts';
import { decodeProperties } from '../wire/properties.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import { targetOfQueue } from '../../kit/delivery/target-failures.ts';

/** The messages, and their bytes, that are being routed at once. */
const WINDOW = 200;
const WINDOW_BYTES = 8 * 2 ** 20;

/** A full queue does what it does for a client's publish. Waiting would hold up the other exchanges of the virtual host. */
const NO_WAITING = { form: 'due', allOrNothing: false, onlyAsLeader: true } as const;

export type DueContext = Pick<
  ConnectionContext,
  'broker' | 'grants' | 'events' | 'clock' | 'log' | 'topology'
>;

interface DelayQueue {
  readonly vhost: Vhost;
  readonly channel: ChannelName;
  /** Called after a message has been dropped because its exchange is gone. */
  readonly onOrphan: () => void;
  readonly publicationIn: (metadata: string) => number | undefined;
}

interface Routed {
  readonly queues: readonly Queue[];
  readonly publication: number | undefined;
  readonly isHeld: boolean;
}

/** Routes each message of a delay queue when its delay ends, by the bindings of that moment. */
export function routeWhenDue(context: DueContext, from: DelayQueue): DeliveryLoop<Delivery> {
  const { clock, log } = context;
  const broker = ownBrokerOf(context);
  const { channel } = from;
  const warn = (error: BrokerError): void => {
    if (error.kind !== 'not-found')
      log.warn('Failed to route a delayed AMQP message; it will be tried again', { channel, error });
  };
  const loop = new DeliveryLoop<Delivery>({
    broker,
    clock,
    source: new ConsumerSource({
      broker,
      clock,
      window: fixedWindow(WINDOW),
      bytesMax: WINDOW_BYTES,
      request: () => ({ channel, dispatchMode: { kind: 'lease', leaseMs: 0 }, consumer: 'delayed exchange' }),
      onConsumeError: warn,
      onAttemptError: warn,
    }),
    deliver: (delivery) => route(context, from, delivery).then(() => ({ kind: 'settled' })),
    failures: {
      events: context.events,
      targetOf: () => targetOfQueue(channel, 'the queues of a delayed exchange'),
    },
    holdsClockJumps: true,
    onInternalError: (error) =>
      log.error('Internal error while routing a delayed AMQP message', { channel, error }),
  });
  loop.start();
  return loop;
}

/** `isHeld` is false if an earlier attempt has removed the waiting message, and its queues were deleted before it arrived. */
async function route(
  context: DueContext,
  from: DelayQueue,
  delivery: Delivery,
  isHeld = true,
): Promise<void> {
  const { vhost, onOrphan, publicationIn } = from;
  const parts = partsOf(delivery.message);
  const { exchange: name = '', routingKey = '' } = parts === undefined ? {} : decodeRoute(parts.route);
  const { events, clock, topology } = context;
  const { message } = delivery;
  const publication = events.isObserved ? publicationIn(message.metadata) : undefined;
  const drop = async (reason: string): Promise<void> => {
    if (isHeld) await remove(context, delivery);
    events.drop('unrouted', () => ({
      at: clock.now(),
      resource: name === '' ? delivery.channel : channelOf(topology.mapping, vhost.name, name),
      messageId: message.id,
      publication,
      reason,
      content: () => AMQP_VIEW.contentOf(message),
    }));
  };
  const exchange = vhost.exchanges.get(name);
  if (parts === undefined || exchange === undefined) {
    await drop(`exchange '${name}' did not exist when the delay ended`);
    onOrphan();
    return;
  }
  const read = readPublishProperties(Buffer.from(parts.properties));
  const keys = [routingKey, ...read.extraKeys, ...(parts.bcc ?? [])];
  const queues = vhost.route(exchange, keys, () => decodeProperties(read.bytes));
  const deleting = topology.deletionsSettle(vhost, queues);
  if (deleting !== undefined) return deleting.then(() => route(context, from, delivery, isHeld));
  if (queues.length === 0)
    return drop(`exchange '${name}' routed it to no queue with key '${routingKey}' when the delay ended`);
  const refusals = await store(context, delivery, read, { queues, publication, isHeld });
  if (refusals.length === 0) return;
  // A send that stores nothing may leave its acknowledgement undone.
  const isStillHeld = isHeld && ownBrokerOf(context).holds(delivery);
  // Another node may have deleted the queues meanwhile.
  await topology.deletionsSettle(vhost, queues);
  if (refusals.length === queues.length && queues.every(({ alive }) => !alive))
    return route(context, from, delivery, isStillHeld);
  if (isStillHeld) await remove(context, delivery);
  for (const refusal of refusals) events.countRefusedCopy(refusal);
}

/**
 * Returns the errors of the copies that were refused. The last journal entry also removes the waiting message, so a crash can repeat
 * copies of a very wide fan-out but not lose one.
 */
async function store(
  context: DueContext,
  delivery: Delivery,
  { policy, priority, bytes }: PublishProperties,
  { queues, publication, isHeld }: Routed,
): Promise<readonly BrokerError[]> {
  const { events } = context;
  const broker = ownBrokerOf(context);
  const { id, body, origin, clientId, note } = delivery.message;
  const provenance = events.isObserved ? { source: delivery.channel, parentId: id, publication } : undefined;
  const copyFor = ({ channel }: Queue): OutgoingMessage => ({
    channel,
    id,
    body,
    origin,
    clientId,
    note,
    policy,
    priority,
    provenance,
  });
  const fitting = Math.floor(AMQP_LIMITS.batchBytes / (body.length + bytes.length));
  const step = Math.max(1, Math.min(AMQP_LIMITS.widePublish, fitting));
  const refusals: BrokerError[] = [];
  for (let start = 0; start < queues.length; start += step) {
    const some = queues.slice(start, start + step);
    const isLast = start + step >= queues.length;
    const appends = withoutDeletedStreams(context, some.filter(({ type }) => type === 'stream').map(copyFor));
    const sends = some.filter(({ type }) => type !== 'stream').map(copyFor);
    const outcomes = await (isLast && isHeld
      ? broker.send(sends, { ...NO_WAITING, acks: [delivery], append: appends })
      : broker.send(sends, { form: 'checked-send', append: appends }));
    for (const outcome of outcomes) if (!outcome.ok) refusals.push(outcome.error);
  }
  return refusals;
}

/** Removes a message that no queue has taken. Its drop is reported at its exchange, or at the queues that refused it. */
async function remove({ broker }: DueContext, delivery: Delivery): Promise<void> {
  const report = { event: 'moved', reason: 'its delay ended' } as const;
  await broker.settle({ tokens: [delivery], settlement: { kind: 'ack' }, report });
}
