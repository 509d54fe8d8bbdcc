import type { Log } from '../../base/log.ts';
import type { TcpListener } from './tcp-listener.ts';
import type { TlsSource } from './tls-gate.ts';

/** The errors of a port that another program has, or that the system has reserved. */
const PORT_TAKEN: ReadonlySet<string | undefined> = new Set(['EADDRINUSE', 'EACCES']);

/** What is needed to open a connector's port without loading its code. */
export interface ListenerPlan {
  /** The name of the connector's address. */
  readonly name: string;
  readonly port: number;
  /** The environment variable that sets the port. */
  readonly variable: string;
  /** See `ListenerDescription.yieldsPort`. */
  readonly yieldsPort: boolean;
  /** The variable of another listener of this broker that has the same port. */
  readonly takenBy?: string | undefined;
  /** Absent: unencrypted. `protocols` are offered by ALPN. */
  readonly tls?: { readonly source: TlsSource; readonly protocols: readonly string[] } | undefined;
}

/** Binds the port and resolves with it. A listener that yields its port stays closed with a warning if the port is taken. */
export async function listenOrYield(
  listener: TcpListener,
  { name, port, variable, yieldsPort, takenBy }: ListenerPlan,
  log: Log,
): Promise<number | undefined> {
  try {
    if (takenBy === undefined) return await listener.start();
  } catch (error) {
    if (!yieldsPort || !PORT_TAKEN.has((error as NodeJS.ErrnoException).code)) throw error;
  }
  log.warn(
    `The listener ${name} stays closed, because its default port ${port} is in use${takenBy === undefined ? '' : ` as ${takenBy}`}. Set ${variable} to a free port to open it`,
  );
  return undefined;
}
