/** What settling a locked message means in the core, whether it comes on a link, in a management request or in a transaction. */
import type { CommittedSettlement } from '../../../core/commit-types.ts';
import type { LeaseToken, Settlement } from '../../../core/queue-types.ts';
import { as, NO_FIELDS, type Fields } from '../../../transport/amqp10/types/value.ts';
import { ServiceBusError } from '../errors.ts';
import { DEAD_LETTER_DESCRIPTION, DEAD_LETTER_REASON } from '../messages/dead-letters.ts';
import { ServiceBusMessage } from '../messages/message.ts';
import { isKind, notAllowed } from '../session/refusals.ts';
import type { Shared } from '../shared.ts';
import type { Endpoint } from './endpoint.ts';
import { requeue } from '../../../core/lease-ends.ts';
import type { Peer } from '../session/peer.ts';

/** The properties that a message may have after a settlement has changed them: twice those of a send. */
const CHANGED_PROPERTY_BYTES_MAX = 128 * 1024;

export interface Disposition {
  readonly outcome: CommittedSettlement['outcome'];
  /** Application properties to set. */
  readonly properties: Fields;
}

export const COMPLETE: Disposition = { outcome: 'ack', properties: NO_FIELDS };

/** An SDK releases the messages that it has prefetched and not passed to the application. */
export const RELEASE: Settlement = {
  kind: 'nack',
  to: 'origin',
  cause: 'returned',
  counting: 'only-failures',
};

const COUNTERS = {
  ack: 'completed_messages_total',
  nack: 'abandoned_messages_total',
  park: 'deferred_messages_total',
  reject: 'dead_lettered_messages_total',
} as const;

export function countSettled({ counters }: Shared, outcome: Disposition['outcome'], messages = 1): void {
  counters[COUNTERS[outcome]] += messages;
}

/** Some SDKs send null for a reason or description that the application left out. */
export function deadLettering(properties: Fields): Disposition {
  const isLeftOut = (name: string): boolean =>
    (name === DEAD_LETTER_REASON || name === DEAD_LETTER_DESCRIPTION) &&
    properties.get(name)?.type === 'null';
  return { outcome: 'reject', properties: new Map([...properties].filter(([name]) => !isLeftOut(name))) };
}

export function sessionLockLost(): ServiceBusError {
  return new ServiceBusError(
    'com.microsoft:session-lock-lost',
    'The session lock has expired on the MessageSession. Accept a new MessageSession.',
  );
}

export function lockLost({ hasSessions }: Pick<Endpoint, 'hasSessions'>): ServiceBusError {
  if (hasSessions) return sessionLockLost();
  return new ServiceBusError(
    'com.microsoft:message-lock-lost',
    'The lock supplied is invalid. Either the lock expired, or the message has already been removed from the queue.',
  );
}

/** Gives a lease or lock that has ended the error that the endpoint's clients expect. */
export async function underLock<T>(endpoint: Pick<Endpoint, 'hasSessions'>, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (caught) {
    throw isKind(caught, 'lease-lost') ? lockLost(endpoint) : caught;
  }
}

/** Undefined for a disposition that needs a commit. */
export function plainSettlementOf({ outcome, properties }: Disposition): Settlement | undefined {
  if (outcome === 'ack') return { kind: 'ack' };
  return outcome === 'nack' && properties.size === 0 ? requeue('failed') : undefined;
}

/** Reads the locked message, and throws if its lock has ended. The commit checks the lock again. */
export async function prepareSettlement(
  endpoint: Endpoint,
  token: LeaseToken,
  { outcome, properties }: Disposition,
): Promise<CommittedSettlement> {
  const { client, channel, address } = endpoint;
  if (outcome === 'reject' && endpoint.isDeadLetterQueue)
    throw notAllowed(`A message in the dead-letter queue '${address.path}' cannot be dead-lettered again.`);
  const select = { state: 'in-flight', after: token.sequence - 1, upTo: token.sequence } as const;
  const [held] = (await client.broker.browse({ channel, select, max: 1, maxBytes: 1 })).messages;
  if (held?.attempt !== token.attempt) throw lockLost(endpoint);
  const settled = outcome === 'nack' ? ({ token, outcome, cause: 'failed' } as const) : { token, outcome };
  if (properties.size === 0 || outcome === 'ack') return settled;
  const changed = ServiceBusMessage.fromStored(held.message, held.channel).with({
    applicationProperties: properties,
  });
  if (changed.propertyBytes > CHANGED_PROPERTY_BYTES_MAX)
    throw new ServiceBusError(
      'amqp:link:message-size-exceeded',
      `The changed properties would take ${changed.propertyBytes} bytes, and the limit is ${CHANGED_PROPERTY_BYTES_MAX}.`,
    );
  const { clientId, note, policy, priority } = held.message;
  const reason =
    outcome === 'reject' ? as.text(properties.get(DEAD_LETTER_REASON))?.slice(0, 200) : undefined;
  return {
    ...settled,
    replacement: { ...changed.content, clientId, note, policy, priority },
    report: { reason },
  };
}

/** Settles all of the messages, or none. */
export function commitSettlements(
  { shared }: Peer,
  endpoint: Endpoint,
  tokens: readonly LeaseToken[],
  disposition: Disposition,
): Promise<void> {
  return shared.leaseCalls.run(endpoint.channel, async () => {
    const settlements = await Promise.all(
      tokens.map((token) => prepareSettlement(endpoint, token, disposition)),
    );
    await underLock(endpoint, endpoint.client.broker.commit({ settlements }));
  });
}
