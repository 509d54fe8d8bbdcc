import { inSlices } from '../../../base/slices.js';
import type { Peer } from '../connection/peer.js';
import { isInternalError, mqttErrorOf } from '../errors.js';
import { NO_IDS } from '../messages/message.js';
import type { Subscription } from '../publishing/subscriber.js';
import { filterProblem, parseFilter } from '../topics/filters.js';
import { encodeSuback } from '../wire/encode.js';
import type { Subscribe, SubscribeRequest } from '../wire/packets.js';
import { malformed, protocolError } from '../wire/reasons.js';

/** Section 3.8. The SUBACK follows the storing of the subscriptions, and precedes their first message. */
export async function subscribe(
  peer: Peer,
  { packetId, subscriptionId, requests }: Subscribe,
): Promise<void> {
  const { session, connection } = peer;
  const { subscriptions, publisher, mapping } = connection.shared;
  await inSlices(requests, requireValid);
  await connection.replies.whenEmpty();
  const errors = new Map<Subscription, unknown>();
  const withRetained: Subscription[] = [];
  const wanted: Subscription[] = [];
  await inSlices(requests, ({ filter, qos, noLocal, retainAsPublished, retainHandling }) => {
    const subscriptionIds = subscriptionId === undefined ? NO_IDS : [subscriptionId];
    const subscription = { subscriber: session, filter, qos, noLocal, retainAsPublished, subscriptionIds };
    const isNew = session.subscriptions?.has(filter) !== true;
    const wantsRetained = retainHandling === 'always' || (retainHandling === 'if-new' && isNew);
    try {
      if (mapping?.owns(filter) === true) subscription.qos = mapping.grant(peer, filter, qos);
      else {
        subscriptions.requireAccess(peer.client, filter);
        if (wantsRetained && parseFilter(filter).group === undefined) withRetained.push(subscription);
      }
    } catch (error) {
      errors.set(subscription, error);
    }
    wanted.push(subscription);
  });
  const isGranted = (one: Subscription): boolean => !errors.has(one);
  const grantedOf = async (all: readonly Subscription[]): Promise<Subscription[]> => {
    const found: Subscription[] = [];
    await inSlices(all, (one) => isGranted(one) && found.push(one));
    return found;
  };
  const refused = await subscriptions.add(session, await grantedOf(wanted));
  await inSlices(refused, ([one, error]) => errors.set(one, error));
  const reasons: number[] = [];
  await inSlices(wanted, (one) =>
    reasons.push(isGranted(one) ? one.qos : mqttErrorOf(errors.get(one), 'suback').reason),
  );
  const granted = await grantedOf(wanted);
  const getsRetained = await grantedOf(withRetained);
  const readsEvents = ({ filter, qos }: Subscription): boolean => qos === 0 && mapping?.owns(filter) === true;
  // In a cluster, the other nodes must know a subscription to events before it is confirmed.
  if (granted.some(readsEvents)) await subscriptions.deliver(session, granted.filter(readsEvents));
  for (const one of granted) subscriptions.activate(session, one);
  const [firstError] = errors.values();
  for (const error of errors.values()) if (isInternalError(error)) throw error;
  const text = firstError === undefined ? undefined : mqttErrorOf(firstError, 'suback').message;
  peer.answer((reasonString) => encodeSuback(connection.version, packetId, reasons, reasonString), text);
  await Promise.all([
    subscriptions.deliver(
      session,
      granted.filter((one) => !readsEvents(one)),
    ),
    publisher.sendRetained(getsRetained, peer),
  ]);
}

function requireValid({ filter, noLocal }: SubscribeRequest): void {
  const problem = filterProblem(filter);
  if (problem !== undefined) throw malformed(`The topic filter ${problem}`);
  if (noLocal && parseFilter(filter).group !== undefined)
    throw protocolError('A shared subscription cannot have No Local');
}
