import type { AcquiredLock } from '../../../core/lock-types.ts';
import type { AttachAnswer, OutgoingLink, Link } from '../../../transport/amqp10/dialect.ts';
import { as, of, type Value, type Fields } from '../../../transport/amqp10/types/value.ts';
import { SESSION_ID_CHARS_MAX, sessionChannel } from '../../kit/session-groups.ts';
import { ServiceBusError } from '../errors.ts';
import { ticksOfMs, TIME_MIN } from '../rules/ticks.ts';
import type { Peer } from '../session/peer.ts';
import { notAllowed } from '../session/refusals.ts';
import { type Address, parseAddress } from './address.ts';
import { bindLink, Endpoint, holdGrant } from './endpoint.ts';
import { Receiver } from './receiver.ts';
import { SessionLock } from './session-lock.ts';
import { LINK_RIGHTS } from '../access/rights.ts';
import type { MessageSelector } from '../../../core/queue-types.ts';
import { readSelectable, refuseSelector, selectorOf } from '../../../transport/amqp10/jms-selector.ts';
import { splitMessage } from '../../../transport/amqp10/message/sections.ts';
import { ServiceBusMessage } from '../messages/message.ts';
import { checkSelectorStrictly } from '../strict/receiver-rules.ts';
import { splitSubscriptionPath, subscriptionPath } from '../entities/entity.ts';

/** How long an attach waits for a free session if the client names no time, and at most. */
const SESSION_WAIT = { defaultMs: 60_000, maxMs: 600_000 } as const;

const SESSION_FILTER = 'com.microsoft:session-filter';

/** What follows it in a link's name tells the consumers of a shared subscription apart. */
const CONSUMER_SEPARATOR = '|';

/** Accepts a link on which the client receives, or throws. */
export async function attachReceiver(peer: Peer, link: OutgoingLink, address: Address): Promise<void> {
  const client = holdGrant(peer, link, address, LINK_RIGHTS.receiver);
  await peer.shared.current();
  const endpoint = new Endpoint(client, address, LINK_RIGHTS.receiver);
  bindLink(peer, link, endpoint, 'Listen');
  const filter = sessionFilterOf(link, endpoint);
  const { selector, filter: applied } = readSelector(peer, link, endpoint);
  peer.shared.usage.touch(endpoint.entity);
  await endpoint.ensureQueue(peer.shared);
  if (filter === undefined) {
    new Receiver(peer, link, endpoint, undefined).start(
      { source: { ...link.request.source, filter: applied } },
      selector,
    );
    return;
  }
  const session = new SessionLock(peer, link, endpoint, await acquire(peer, link, endpoint, filter));
  new Receiver(peer, link, endpoint, session).start(answerOf(session));
}

/** Throws unless the link asks for a session exactly if the queue has them. */
function sessionFilterOf(link: OutgoingLink, { hasSessions, address }: Endpoint): Value | undefined {
  const { request } = link;
  const filters = request.source?.filter;
  if ([...(filters?.keys() ?? [])].some((name) => name.includes('non-exclusive-session-filter')))
    throw new ServiceBusError(
      'amqp:not-implemented',
      'Non-exclusive session locks are not supported. Accept the session exclusively.',
    );
  if (request.source?.distributionMode === 'copy' && !isDurableSubscriber(link))
    throw new ServiceBusError(
      'amqp:not-implemented',
      "A link cannot browse. Use the operation 'com.microsoft:peek-message'.",
    );
  const filter = as.undescribed(filters?.get(SESSION_FILTER));
  if (hasSessions && filter === undefined)
    throw notAllowed(
      `It is not possible for an entity that requires sessions to create a non-sessionful message receiver. Accept a session of '${address.path}'.`,
    );
  if (!hasSessions && filter !== undefined)
    throw notAllowed(
      'A sessionful message receiver cannot be created on an entity that does not require sessions. ' +
        'Ensure RequiresSession is set to true when creating a Queue or Subscription to enable sessionful behavior.',
    );
  return filter;
}

/** The refusal has to arrive before the client's own time is up. */
function waitMsOf({ request }: OutgoingLink): number {
  const timeout = request.properties.get('com.microsoft:timeout');
  const timeoutMs = timeout?.type === 'double' ? timeout.value : as.integer(timeout);
  if (timeoutMs === undefined || !(timeoutMs > 0)) return SESSION_WAIT.defaultMs;
  return Math.min(SESSION_WAIT.maxMs, Math.floor(timeoutMs - Math.min(1_000, timeoutMs / 5)));
}

async function acquire(
  peer: Peer,
  link: OutgoingLink,
  endpoint: Endpoint,
  filter: Value,
): Promise<AcquiredLock> {
  const { client, channel, entity, address } = endpoint;
  const sessionId = as.text(filter);
  if (sessionId === undefined ? filter.type !== 'null' : sessionId.length > SESSION_ID_CHARS_MAX)
    throw new ServiceBusError(
      'com.microsoft:argument-error',
      `The session filter must be null or a session id of at most ${SESSION_ID_CHARS_MAX} characters.`,
    );
  const group = sessionId === undefined ? undefined : sessionChannel(channel, sessionId);
  if (group !== undefined) await peer.sessions.get(group)?.released;
  const ended = new AbortController();
  link.onEnd(() => ended.abort());
  const waitMs = waitMsOf(link);
  const request = { channel, group, lockMs: entity.lockMs, waitMs, signal: ended.signal };
  const lock = await peer.shared.usage.during(entity, client.broker.groupLocks.acquire(request));
  if (lock !== undefined) return lock;
  if (sessionId === undefined)
    throw new ServiceBusError(
      'com.microsoft:timeout',
      `No session of '${address.path}' with messages became free within ${waitMs} ms.`,
    );
  throw new ServiceBusError(
    'com.microsoft:session-cannot-be-locked',
    `The requested session '${sessionId}' cannot be accepted. It may be locked by another receiver.`,
  );
}

/** The answer has the form of the request: Go reads only a described filter, and the other SDKs only a plain string. */
function answerOf({ link, sessionId, lockedUntil }: SessionLock): AttachAnswer {
  const asked = link.request.source?.filter?.get(SESSION_FILTER);
  const id = of.string(sessionId);
  const filter = asked?.type === 'described' ? { ...asked, value: id } : id;
  return {
    source: { ...link.request.source, filter: new Map([[SESSION_FILTER, filter]]) },
    properties: { 'com.microsoft:locked-until-utc': of.long(ticksOfMs(lockedUntil) - TIME_MIN) },
  };
}

/** A receiver's JMS selector, and the filter that confirms it. Throws if it is malformed or cannot be applied. */
function readSelector(
  peer: Peer,
  { request }: OutgoingLink,
  { hasSessions, address }: Endpoint,
): { readonly selector?: MessageSelector; readonly filter?: Fields } {
  if (hasSessions) refuseSelector(request, 'with sessions, whose messages are delivered in order');
  if (peer.shared.isClustered) refuseSelector(request, 'in a cluster. Use a subscription with a SQL rule');
  const jms = selectorOf(request);
  const ignored = [...(request.source?.filter?.keys() ?? [])].find(
    (name) => name !== SESSION_FILTER && jms?.filter.has(name) !== true,
  );
  if (ignored !== undefined)
    peer.warnOnce("A Service Bus receiver's filter is accepted but has no effect in Polymq", {
      entity: address.path,
      filter: ignored.slice(0, 100),
    });
  if (jms === undefined) return {};
  checkSelectorStrictly(peer.shared.strict, address.path, jms.expression);
  const selector: MessageSelector = ({ message, channel, sequence, enqueuedAt, expiresAt, receiveCount }) => {
    const place = { sequence, enqueuedAt, expiresAt, deliveryCount: receiveCount, state: 'active' } as const;
    const pieces = ServiceBusMessage.fromStored(message, channel).encode({ ...place, omitsBody: true });
    return jms.matches(readSelectable(splitMessage(Buffer.concat(pieces))), peer.context.clock.now());
  };
  return { selector, filter: jms.filter };
}

// How JMS clients name what they attach to.

/** Whether the link consumes a durable subscription of a topic. */
function isDurableSubscriber({ direction, request: { source } }: Link): boolean {
  return (
    direction === 'outgoing' && source?.capabilities?.includes('topic') === true && (source.durable ?? 0) > 0
  );
}

/** The node at the broker's end of a link. A durable subscriber names the topic as its source, and the subscription as its link. */
export function addressOf(link: Link): Address {
  const { name, source, target } = link.request;
  const address = parseAddress((link.direction === 'incoming' ? target : source)?.address ?? '');
  if (!isDurableSubscriber(link) || splitSubscriptionPath(address.path) !== undefined) return address;
  const [subscription = ''] = name.split(CONSUMER_SEPARATOR, 1);
  return parseAddress(subscriptionPath(address.path, subscription));
}

/** Throws for the links with which a JMS client creates or deletes an entity. */
export function requireNamedNode({ direction, request: { source, target } }: Link): void {
  if ((direction === 'incoming' ? target : source)?.dynamic === true)
    throw new ServiceBusError(
      'amqp:not-implemented',
      'Temporary queues and topics are not supported. Create an entity with AutoDeleteOnIdle instead.',
    );
  if (direction === 'outgoing' && source === undefined)
    throw new ServiceBusError(
      'amqp:not-implemented',
      'A receiver must name its source. To unsubscribe, delete the subscription with an administration client.',
    );
}
