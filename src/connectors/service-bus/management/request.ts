import type { LeaseToken } from '../../../core/queue-types.ts';
import { as, type Fields, type FieldsInput, type Value } from '../../../transport/amqp10/types/value.ts';
import { sessionChannel } from '../../kit/session-groups.ts';
import { ServiceBusError, badArgument } from '../errors.ts';
import type { Endpoint } from '../links/endpoint.ts';
import { LockTokens } from '../links/lock-tokens.ts';
import type { SessionLock } from '../links/session-lock.ts';
import { lockLost, sessionLockLost } from '../links/settlement.ts';
import type { Peer } from '../session/peer.ts';
import { notAllowed } from '../session/refusals.ts';
import type { Transaction } from '../transactions/transaction.ts';

/** The tokens, sequence numbers or messages in one request. */
const ITEMS_MAX = 5_000;

export interface ManagementContext {
  readonly peer: Peer;
  readonly endpoint: Endpoint;
  /** Present only for an operation that is `transactional`. */
  readonly transaction: Transaction | undefined;
  /** The name of the sender or receiver that the request is for. */
  readonly linkName: string | undefined;
  /** False once the client has left. */
  readonly canReply: () => boolean;
}

export interface ManagementOperation {
  /** Whether it can be part of a transaction. Other operations take effect at once, even if a transaction is named. */
  readonly transactional?: boolean;
  /** Resolves with the body of the reply, or with undefined for the status 204. */
  run(context: ManagementContext, request: Arguments): Promise<FieldsInput | undefined>;
}

type Access<T> = (value: Value) => T | undefined;

/** The entries of a request's body. Null counts as absent, and a value of the wrong type is refused. */
export class Arguments {
  readonly #fields: Fields;

  constructor(fields: Fields) {
    this.#fields = fields;
  }

  /** `access` is one of the accessors in `as`. */
  optional<T>(name: string, access: Access<T>): T | undefined {
    const value = this.#fields.get(name);
    return value === undefined || value.type === 'null' ? undefined : read(name, value, access);
  }

  required<T>(name: string, access: Access<T>): T {
    const value = this.optional(name, access);
    if (value === undefined) throw badArgument(`The request lacks '${name}'.`);
    return value;
  }

  /** The elements of a list or an array. */
  items<T>(name: string, access: Access<T>): T[] {
    const items = this.required(name, as.items);
    if (items.length > ITEMS_MAX)
      throw outOfRange(`'${name}' has ${items.length} elements, and the limit is ${ITEMS_MAX}.`);
    return items.map((item) => read(name, item, access));
  }

  count(name: string, least: number): number {
    const count = this.required(name, as.integer);
    if (count < least) throw outOfRange(`'${name}' is ${count}, but must be at least ${least}.`);
    return count;
  }

  /** Each number once. One that is too large for any message is kept as the largest safe integer. */
  sequenceNumbers(): number[] {
    return [...new Set(this.items('sequence-numbers', asSequence))];
  }
}

export function asSequence(value: Value): number | undefined {
  const integer = as.bigint(value);
  return integer === undefined ? undefined : Math.max(0, Math.min(Number(integer), Number.MAX_SAFE_INTEGER));
}

function outOfRange(message: string): ServiceBusError {
  return new ServiceBusError('com.microsoft:argument-out-of-range', message);
}

function read<T>(name: string, value: Value, access: Access<T>): T {
  const result = access(value);
  if (result === undefined) throw badArgument(`The request's '${name}' cannot hold this ${value.type}.`);
  return result;
}

/** The session that a request is about. The Go SDK names only the receiver's link. Undefined for a queue without sessions. */
export function sessionIdIn(
  { peer, endpoint, linkName }: ManagementContext,
  request: Arguments,
): string | undefined {
  if (!endpoint.hasSessions) return undefined;
  const named = request.optional('session-id', as.text);
  if (named !== undefined || linkName === undefined) return named;
  for (const { link, lock, sessionId } of peer.sessions.values())
    if (link.request.name === linkName && lock.queue === endpoint.channel && !link.isEnded) return sessionId;
  return undefined;
}

/** The session of a request, which a receiver on the same connection must hold. */
export function heldSession(context: ManagementContext, request: Arguments): SessionLock {
  const { peer, endpoint } = context;
  if (!endpoint.hasSessions) throw notAllowed(`'${endpoint.address.path}' has no sessions.`);
  const sessionId = sessionIdIn(context, request);
  const session =
    sessionId === undefined ? undefined : peer.sessions.get(sessionChannel(endpoint.channel, sessionId));
  if (session === undefined || session.link.isEnded) throw sessionLockLost();
  return session;
}

/** The leases behind a request's lock tokens, in its order. */
export function leasesIn(context: ManagementContext, request: Arguments): LeaseToken[] {
  const { endpoint } = context;
  const tokens = new LockTokens(endpoint);
  const uuids = request.items('lock-tokens', as.uuid);
  const channel = endpoint.hasSessions ? heldSession(context, request).lock.group : endpoint.channel;
  return uuids.map((uuid) => {
    const lease = tokens.leaseOf(uuid);
    if (lease === undefined) throw lockLost(endpoint);
    return { channel, ...lease };
  });
}
