import { BrokerError } from '../../../core/errors.ts';
import type { Connection, Link } from '../../../transport/amqp10/dialect.ts';
import { AmqpError, CONDITIONS } from '../../../transport/amqp10/types/errors.ts';
import type { CallMetadata } from '../../../transport/grpc/handlers.ts';
import { status, type GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import type { TlsSource } from '../../../transport/net/tls-gate.ts';
import { CallError, nativeStatus } from '../errors.ts';
import type { NativeApi } from '../grpc/api.ts';
import type { NativeService } from '../service.ts';
import type { Amqp10Config } from './config.ts';
import type { DynamicNodes } from './dynamic-nodes.ts';
import type { Identity } from '../../kit/access/identity.ts';
import { needsReconnect } from '../../kit/reconnect.ts';
import { kubeMqCode } from '../error-texts.ts';
import type { OtherNodes } from './other-nodes.ts';

/** What all connections share. */
export interface Server {
  readonly identity: Identity;
  readonly service: NativeService;
  readonly api: NativeApi;
  readonly config: Amqp10Config;
  readonly tls: TlsSource | undefined;
  readonly nodes: DynamicNodes;
  /** The durable subscriptions that have a link on this node. */
  readonly durables: Set<string>;
  readonly others: OtherNodes | undefined;
}

/** A connection that has logged in. Its `service` has the client's broker. */
export interface Peer extends Server {
  readonly connection: Connection;
  readonly containerId: string;
  /** The client's credentials, for the operations of `api`. */
  readonly metadata: CallMetadata;
  /** Each cancels a request that waits for its reply. */
  readonly requests: Set<() => void>;
  readonly consuming: Consuming;
}

/** What a graceful stop needs to know of a connection's queue receivers, and tells them. See `DrainablePeer`. */
export interface Consuming {
  phase: 'open' | 'settling' | 'closing';
  /** The deliveries that the client has not settled. */
  held: number;
  hasSettled: boolean;
}

const CONDITION_OF_STATUS: Readonly<Record<number, string>> = {
  [status.INVALID_ARGUMENT]: CONDITIONS.messageSizeExceeded,
  [status.NOT_FOUND]: CONDITIONS.notFound,
  [status.ALREADY_EXISTS]: CONDITIONS.notAllowed,
  [status.FAILED_PRECONDITION]: CONDITIONS.preconditionFailed,
  [status.RESOURCE_EXHAUSTED]: CONDITIONS.resourceLimitExceeded,
  [status.PERMISSION_DENIED]: CONDITIONS.unauthorizedAccess,
  [status.UNAUTHENTICATED]: CONDITIONS.unauthorizedAccess,
};

/** What the client is told of an error. An injected fault that calls for it ends the connection instead. */
export function refusalOf({ connection, service }: Peer, caught: unknown): AmqpError {
  if (caught instanceof AmqpError) return caught;
  if (!(caught instanceof CallError) && BrokerError.from(caught).kind === 'internal')
    service.log.error('Internal error while serving an AMQP 1.0 client', { error: caught });
  const { code, details, dropsConnection } = nativeStatus(caught);
  if (dropsConnection === true) connection.destroy();
  return new AmqpError(CONDITION_OF_STATUS[code] ?? conditionOfText(details), details);
}

/** Clients attach their receivers again after a forced close, but not after a detach. So an outage ends the connection instead of the link. */
export function endReceiver(peer: Peer, link: Link, caught: unknown): void {
  const { connection, service } = peer;
  const error = refusalOf(peer, caught);
  // A stopping broker closes the connection once its sends have their outcomes.
  if (link.isEnded || service.sessions.draining) return;
  const hasLostLeader =
    caught instanceof CallError &&
    service.placement.isPartitioned &&
    caught.status.code === status.UNAVAILABLE &&
    caught.status.errorCode === undefined;
  const hasLostLeases = caught instanceof BrokerError && caught.kind === 'lease-lost';
  if (hasLostLeader || hasLostLeases || needsReconnect(caught))
    connection.close(new AmqpError(CONDITIONS.connectionForced, error.message));
  else link.detach(error);
}

/** Clients would retry bad input if it were reported as an internal error. */
export function conditionOfText(text: string): string {
  const code = kubeMqCode(text);
  if (code === 'access-denied') return CONDITIONS.unauthorizedAccess;
  return code === 'bad-input' ? CONDITIONS.invalidField : CONDITIONS.internalError;
}

/** Calls a unary operation of the native API as this client. `onStart` gets the function that cancels the call. */
export function call<Response>(
  peer: Peer,
  operation: string,
  request: unknown,
  onStart?: (cancel: () => void) => void,
): Promise<Response> {
  const listeners = new Set<() => void>();
  onStart?.(() => listeners.forEach((listener) => listener()));
  return new Promise((resolve, reject) => {
    peer.api.handlers[operation]?.({
      request,
      metadata: peer.metadata,
      on: (_: string, listener: () => void) => listeners.add(listener),
      off: (_: string, listener: () => void) => listeners.delete(listener),
      reply: resolve,
      fail: (answer: GrpcStatus) => reject(new CallError(answer)),
    } as never);
  });
}
