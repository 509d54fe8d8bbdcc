import { jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { connectNats, type NatsConnectionOptions } from './connection.ts';

const PROBE_TIMEOUT_MS = 1_000;

/**
 * Connects after a failed attempt to join. The preferred server may be reachable but cut off from the others, so it is used only if
 * JetStream answers there. Otherwise any server is.
 */
export async function connectAgain(options: NatsConnectionOptions): Promise<NatsConnection> {
  const nc = await connectNats(options);
  if (options.inOrder !== true) return nc;
  try {
    await jetstreamManager(nc, { timeout: PROBE_TIMEOUT_MS, checkAPI: true });
    return nc;
  } catch {
    await nc.close();
    return connectNats({ ...options, inOrder: false });
  }
}
