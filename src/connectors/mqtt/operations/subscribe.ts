import { inSlices } from '../../../base/slices.ts';
import type { Peer } from '../connection/peer.ts';
import { isInternalError, mqttErrorOf } from '../errors.ts';
import { NO_IDS } from '../messages/message.ts';
import type { Subscription } from '../publishing/subscriber.ts';
import { filterProblem, parseFilter } from '../topics/filters.ts';
import { encodeSuback } from '../wire/encode.ts';
import type { Subscribe, SubscribeRequest } from '../wire/packets.ts';
import { malformed, protocolError } from '../wire/reasons.ts';

/** The subscriptions of one SUBSCRIBE. */
interface Requested {
  readonly packetId: number;
  readonly wanted: readonly Subscription[];
  /** Those of them that get retained messages. */
  readonly withRetained: readonly Subscription[];
}

type Errors = Map<Subscription, unknown>;

/**
 * Section 3.8. The SUBACK follows the storing of the subscriptions, and precedes their first message. Packets that arrive together are
 * stored together, because each write has all of a session's subscriptions, and some clients send a packet for each of thousands.
 */
export async function subscribe(peer: Peer, first: Subscribe): Promise<void> {
  const { session, connection } = peer;
  const { subscriptions, replays, systemTopics, mapping } = connection.shared;
  const packets = [first, ...connection.takeSubscribes()];
  for (const { requests } of packets) await inSlices(requests, requireValid);
  await connection.replies.whenEmpty();
  const errors: Errors = new Map();
  const requested: Requested[] = [];
  for (const packet of packets) requested.push(await readRequests(peer, packet, errors));
  const grantedOf = async (list: 'wanted' | 'withRetained'): Promise<Subscription[]> => {
    const found: Subscription[] = [];
    for (const packet of requested) await inSlices(packet[list], (one) => errors.has(one) || found.push(one));
    return found;
  };
  const refused = await subscriptions.add(session, await grantedOf('wanted'));
  await inSlices(refused, ([one, error]) => errors.set(one, error));
  const answers: (() => void)[] = [];
  for (const packet of requested) answers.push(await prepareAnswer(peer, packet, errors));
  const granted = await grantedOf('wanted');
  const getsRetained = await grantedOf('withRetained');
  await connection.shared.onSubscribing(granted.map(({ filter }) => parseFilter(filter).filter));
  const readsEvents = ({ filter, qos }: Subscription): boolean => qos === 0 && mapping?.owns(filter) === true;
  // In a cluster, the other nodes must know a subscription to events before it is confirmed.
  if (granted.some(readsEvents)) await subscriptions.deliver(session, granted.filter(readsEvents));
  for (const one of granted) subscriptions.activate(session, one);
  for (const error of errors.values()) if (isInternalError(error)) throw error;
  for (const answer of answers) answer();
  await Promise.all([
    subscriptions.deliver(
      session,
      granted.filter((one) => !readsEvents(one)),
    ),
    systemTopics.sendTo(peer, granted, getsRetained),
    replays.send(peer, session, getsRetained),
  ]);
}

/** Adds the subscriptions that the client may not have to `errors`. */
async function readRequests(peer: Peer, packet: Subscribe, errors: Errors): Promise<Requested> {
  const { session } = peer;
  const { subscriptions, mapping } = peer.connection.shared;
  const { packetId, subscriptionId, requests } = packet;
  const subscriptionIds = subscriptionId === undefined ? NO_IDS : [subscriptionId];
  const withRetained: Subscription[] = [];
  const wanted: Subscription[] = [];
  await inSlices(requests, ({ filter, qos, noLocal, retainAsPublished, retainHandling }) => {
    const subscription = { subscriber: session, filter, qos, noLocal, retainAsPublished, subscriptionIds };
    const isShared = parseFilter(filter).group !== undefined;
    // As in Mosquitto, a bridge does not get its own messages back, and passes the retain flag on.
    if (peer.isBridge && !isShared) subscription.noLocal = subscription.retainAsPublished = true;
    const isNew = session.subscriptions?.has(filter) !== true;
    const wantsRetained = retainHandling === 'always' || (retainHandling === 'if-new' && isNew);
    try {
      if (mapping?.owns(filter) === true) subscription.qos = mapping.grant(peer, filter, qos);
      else {
        subscriptions.requireAccess(peer.client, filter);
        if (wantsRetained && !isShared) withRetained.push(subscription);
      }
    } catch (error) {
      errors.set(subscription, error);
    }
    wanted.push(subscription);
  });
  return { packetId, wanted, withRetained };
}

/** Returns the function that sends the SUBACK, so that no message can come between the activation and the answer. */
async function prepareAnswer(
  peer: Peer,
  { packetId, wanted }: Requested,
  errors: Errors,
): Promise<() => void> {
  const reasons: number[] = [];
  let text: string | undefined;
  await inSlices(wanted, (one) => {
    const error = errors.has(one) ? mqttErrorOf(errors.get(one), 'suback') : undefined;
    reasons.push(error?.reason ?? one.qos);
    text ??= error?.message;
  });
  const { version } = peer.connection;
  return () => peer.answer((reasonString) => encodeSuback(version, packetId, reasons, reasonString), text);
}

function requireValid({ filter, noLocal }: SubscribeRequest): void {
  const problem = filterProblem(filter);
  if (problem !== undefined) throw malformed(`The topic filter ${problem}`);
  if (noLocal && parseFilter(filter).group !== undefined)
    throw protocolError('A shared subscription cannot have No Local');
}
