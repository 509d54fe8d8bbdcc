import {
  connect,
  credsAuthenticator,
  nkeyAuthenticator,
  PermissionViolationError,
  type Authenticator,
  type ConnectionOptions,
  type NatsConnection,
} from '@nats-io/transport-node';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import { NatsUnreachable } from '../join.ts';
import './client-requests.ts';
import { handshakeOptions, type Handshake, type HandshakeOutcome } from './client-transport.ts';
import { expectsTlsFirst, isNetworkProblem, isPlaintextAnswer } from './connect-errors.ts';
import { reconnectToLeastRecent, type KnownServer } from './server-pool.ts';
import { tlsPolicyOf, type TlsSettings } from './tls.ts';

/** The timeouts and limits of every connection to NATS. */
export const NATS_CONNECTION_LIMITS = {
  /** How long one attempt to connect may take. */
  timeoutMs: 2_000,
  /** Pause between attempts. */
  reconnectMs: 200,
  /** The client leaves a server that misses two pings in a row. */
  pingIntervalMs: 1_500,
  pingsUnanswered: 2,
  /** The lowest usable `max_payload`. Below it, the headers would leave almost no room for data. */
  payloadBytesMin: 4096,
} as const;

/** The client's name, credentials and TLS settings. */
export interface NatsIdentity extends NatsFiles, TlsSettings {
  /** Shown by the server's monitoring. */
  readonly name: string;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly token?: string | undefined;
}

/** Functions that read the client's files. Each throws an error that names the file when it cannot be used. */
export interface NatsFiles {
  /** A credentials file (JWT and seed). */
  readonly credentials?: (() => string) | undefined;
  /** The seed of a user NKey. */
  readonly nkeySeed?: (() => string) | undefined;
  readonly tls?: TlsSettings['tls'];
}

export interface NatsConnectionOptions extends NatsIdentity {
  /** The servers of one NATS cluster, each as `host:port`, `nats://host:port` or `tls://host:port`. */
  readonly servers: readonly string[];
  /** Try the servers in the given order. By default, the order is random. */
  readonly inOrder?: boolean;
  readonly log: Log;
}

/**
 * Connects to NATS, and after a lost connection keeps trying all servers without limit. If the first attempt fails,
 * rejects with `precondition` and the reason. That error is a `NatsUnreachable` if no server answered.
 */
export async function connectNats(options: NatsConnectionOptions): Promise<NatsConnection> {
  const { servers, log } = options;
  const outcome: HandshakeOutcome = {};
  const nc = await open(
    options,
    { tls: tlsPolicyOf(options), batchesWrites: false, outcome },
    {
      servers: [...servers],
      noRandomize: options.inOrder === true,
      reconnectTimeWait: NATS_CONNECTION_LIMITS.reconnectMs,
      maxReconnectAttempts: -1,
      ignoreAuthErrorAbort: true,
    },
  ).catch(async (error: unknown) => {
    throw await firstAttemptFailure(servers, error, outcome);
  });
  reconnectToLeastRecent(nc);
  // The account's own max_payload arrives in a second INFO, after the handshake.
  await nc.flush().catch(() => undefined);
  const { payloadBytesMin } = NATS_CONNECTION_LIMITS;
  if ((nc.info?.max_payload ?? payloadBytesMin) < payloadBytesMin) {
    await nc.close();
    const least = `The max_payload of the NATS servers and of the account must be at least ${payloadBytesMin} bytes, better 1 MiB`;
    throw new BrokerError('precondition', least);
  }
  log.info('connected to NATS', { server: nc.getServer(), serverVersion: nc.info?.version });
  void report(nc, log);
  return nc;
}

async function firstAttemptFailure(
  servers: readonly string[],
  cause: unknown,
  { refusal, failure, silent }: HandshakeOutcome,
): Promise<BrokerError> {
  const why = (reason = BrokerError.from(cause).message): string =>
    `no NATS server of ${servers.join(', ')} can be used: ${reason}`;
  if (refusal !== undefined || failure !== undefined || !isNetworkProblem(cause))
    return new BrokerError('precondition', why(), { cause });
  if (silent && (await expectsTlsFirst(silent.hostname, silent.port, NATS_CONNECTION_LIMITS.timeoutMs))) {
    const reason = `${silent.listen} expects TLS before its greeting. For servers with handshake_first, set NATS_TLS_HANDSHAKE_FIRST=true`;
    return new BrokerError('precondition', why(reason), { cause });
  }
  return new NatsUnreachable(why(), { cause });
}

/** Connects to one server that another connection knows. The connection closes when it is lost. Rejects with `unavailable`. */
export function dialServer(server: KnownServer, identity: NatsIdentity): Promise<NatsConnection> {
  const policy = tlsPolicyOf(identity);
  // The names that the certificate may have depend on how the other connection learned of this server.
  const tls = { ...policy, optionsFor: () => policy.optionsFor(server) };
  return open(
    identity,
    { tls, batchesWrites: true, outcome: {} },
    { servers: server.listen, reconnect: false, ignoreClusterUpdates: true },
  );
}

async function open(
  identity: NatsIdentity,
  handshake: Handshake,
  own: ConnectionOptions,
): Promise<NatsConnection> {
  const defined = <T>(key: string, value: T | undefined): Record<string, T> =>
    value === undefined ? {} : { [key]: value };
  try {
    return await connect({
      ...own,
      name: identity.name,
      timeout: NATS_CONNECTION_LIMITS.timeoutMs,
      pingInterval: NATS_CONNECTION_LIMITS.pingIntervalMs,
      maxPingOut: NATS_CONNECTION_LIMITS.pingsUnanswered,
      // Capturing two stack traces for every request costs about 3 % of a leader's CPU time.
      noAsyncTraces: true,
      ...defined('user', identity.user),
      ...defined('pass', identity.password),
      ...defined('token', identity.token),
      ...defined('authenticator', authenticatorOf(identity)),
      ...handshakeOptions(handshake),
    });
  } catch (error) {
    const { refusal, failure = error, discard } = handshake.outcome;
    discard?.();
    const why = withAdvice(refusal ?? (failure instanceof Error ? failure.message : String(failure)));
    throw new BrokerError('unavailable', why, { cause: error });
  }
}

/** Whether the server or the account has reached its `max_connections`. */
export function isConnectionLimit(reason: string): boolean {
  return /maximum (account active )?connections exceeded/i.test(reason);
}

/** Adds what to change to the reason why a connection failed, where that is known. */
function withAdvice(reason: string): string {
  if (isConnectionLimit(reason))
    return `${reason}. Each node needs two connections. Raise max_connections in NATS`;
  if (reason === 'timeout')
    return `${reason}. If the servers use handshake_first, set NATS_TLS_HANDSHAKE_FIRST=true`;
  if (isPlaintextAnswer(reason))
    return 'the server did not answer the TLS handshake. Turn on handshake_first in NATS, or unset NATS_TLS_HANDSHAKE_FIRST';
  return reason;
}

async function report(nc: NatsConnection, log: Log): Promise<void> {
  for await (const status of nc.status()) {
    if (status.type === 'disconnect') log.warn('the connection to NATS is lost', { server: status.server });
    else if (status.type === 'reconnect') log.info('connected to NATS again', { server: status.server });
    else if (status.type === 'error' && !isOptionalPermission(status.error))
      log.warn('NATS reports an error', { error: status.error.message });
  }
}

function isOptionalPermission(error: Error): boolean {
  return error instanceof PermissionViolationError && error.subject.includes('.LEADER.STEPDOWN.');
}

/** Signs in with the credentials file or the NKey seed, if there is one. Throws when the file cannot be used. */
export function authenticatorOf({ credentials, nkeySeed }: NatsFiles): Authenticator | undefined {
  if (credentials !== undefined) return credsAuthenticator(Buffer.from(credentials()));
  return nkeySeed && nkeyAuthenticator(Buffer.from(nkeySeed()));
}
