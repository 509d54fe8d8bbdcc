import {
  connect,
  credsAuthenticator,
  nkeyAuthenticator,
  type Authenticator,
  type NatsConnection,
  type TlsOptions,
} from '@nats-io/transport-node';
import type { Log } from '../../base/log.js';
import { BrokerError } from '../../core/errors.js';
import { reconnectToLeastRecent } from './server-pool.js';

/** How the connection behaves; none of it depends on who uses it. */
export const NATS_CONNECTION_LIMITS = {
  /** How long one attempt to connect may take. */
  timeoutMs: 2_000,
  /** Pause between attempts. */
  reconnectMs: 200,
  /** A server that does not answer two pings in a row is left. */
  pingIntervalMs: 1_500,
  pingsUnanswered: 2,
  /** A server that takes less in one message is of no use: what is sent with each would leave no room for anything else. */
  payloadBytesMin: 4096,
} as const;

/** Who a client is, and whom it trusts. */
export interface NatsIdentity extends NatsFiles {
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
  /** PEM text. */
  readonly tls?: Readonly<Record<'ca' | 'cert' | 'key', (() => string) | undefined>> | undefined;
}

export interface NatsConnectionOptions extends NatsIdentity {
  /** `host:port` or `nats://host:port`, `tls://host:port`; several servers of one cluster. */
  readonly servers: readonly string[];
  /** The first that answers; else any. */
  readonly inOrder?: boolean;
  readonly log: Log;
}

/**
 * Connects to NATS and stays connected: after a loss it tries every server for as long as it takes. Rejects with
 * `precondition` when the first attempt fails, naming why.
 */
export async function connectNats(options: NatsConnectionOptions): Promise<NatsConnection> {
  const { servers, log, tls } = options;
  const defined = <T>(key: string, value: T | undefined): Record<string, T> =>
    value === undefined ? {} : { [key]: value };
  let nc: NatsConnection;
  try {
    nc = await connect({
      servers: [...servers],
      noRandomize: options.inOrder === true,
      name: options.name,
      timeout: NATS_CONNECTION_LIMITS.timeoutMs,
      reconnectTimeWait: NATS_CONNECTION_LIMITS.reconnectMs,
      maxReconnectAttempts: -1,
      pingInterval: NATS_CONNECTION_LIMITS.pingIntervalMs,
      maxPingOut: NATS_CONNECTION_LIMITS.pingsUnanswered,
      ignoreAuthErrorAbort: true,
      // Two stack traces for every request that might fail are one in thirty of the owner's time.
      noAsyncTraces: true,
      ...defined('user', options.user),
      ...defined('pass', options.password),
      ...defined('token', options.token),
      ...defined('authenticator', authenticatorOf(options)),
      ...defined('tls', tls && tlsOptionsOf(tls)),
    });
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new BrokerError('precondition', `no NATS server of ${servers.join(', ')} can be used: ${why}`, {
      cause: error,
    });
  }
  reconnectToLeastRecent(nc);
  const { payloadBytesMin } = NATS_CONNECTION_LIMITS;
  if ((nc.info?.max_payload ?? payloadBytesMin) < payloadBytesMin) {
    await nc.close();
    const least = `the max_payload of the NATS servers must be at least ${payloadBytesMin} bytes, better 1 MiB`;
    throw new BrokerError('precondition', least);
  }
  log.info('connected to NATS', { server: nc.getServer(), serverVersion: nc.info?.version });
  void report(nc, log);
  return nc;
}

async function report(nc: NatsConnection, log: Log): Promise<void> {
  for await (const status of nc.status()) {
    if (status.type === 'disconnect') log.warn('the connection to NATS is lost', { server: status.server });
    else if (status.type === 'reconnect') log.info('connected to NATS again', { server: status.server });
    else if (status.type === 'error') log.warn('NATS reports an error', { error: status.error.message });
  }
}

/** The fields of `CONNECT` that say who a client is; `nonce` is the server's, to be signed. Throws when a file cannot be used. */
export function credentialsOf(identity: NatsIdentity, nonce: string | undefined): object {
  const { user, password: pass, token } = identity;
  return { ...authenticatorOf(identity)?.(nonce), user, pass, auth_token: token };
}

function authenticatorOf({ credentials, nkeySeed }: NatsFiles): Authenticator | undefined {
  if (credentials !== undefined) return credsAuthenticator(Buffer.from(credentials()));
  return nkeySeed && nkeyAuthenticator(Buffer.from(nkeySeed()));
}

/** The properties are getters, so that the client reads renewed certificates when it reconnects. */
function tlsOptionsOf(files: NonNullable<NatsFiles['tls']>): TlsOptions {
  const options: TlsOptions = {};
  for (const [name, get] of Object.entries(files))
    if (get !== undefined) Object.defineProperty(options, name, { get, enumerable: true });
  return options;
}
