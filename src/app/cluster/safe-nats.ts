// Refuses a NATS that would lose confirmed messages. A process checks this once, before it first writes.
import type { NatsConnection } from '@nats-io/transport-node';
import { readServers } from '../../cluster/health/servers.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Config } from '../settings.ts';
import { monitorUrlsOf } from './health.ts';

/** Rejects with `precondition` if a server is known to be too old, or not to sync. A server that cannot be seen passes. */
export async function requireSafeNats(
  nc: NatsConnection,
  config: Config,
  checked: 'version' | 'version and sync',
): Promise<void> {
  if (nc.info !== undefined) requireVersion(nc.info.server_name, nc.info.version);
  const servers = await readServers({ nc, name: config.nats.name, monitorUrls: monitorUrlsOf(config) });
  for (const [name, version] of servers.versions ?? []) requireVersion(name, version);
  const unsynced = servers.reports.filter(({ syncsAlways }) => !syncsAlways).map(({ name }) => name);
  if (checked === 'version' || unsynced.length === 0 || config.store.sync === 'interval') return;
  throw new BrokerError(
    'precondition',
    `Cannot use NATS: a power failure could lose confirmed messages, because these servers do not sync every write: ${unsynced.toSorted().join(', ')}. ` +
      'Set "sync_interval: always" in their jetstream block and restart them, or set STORE_SYNC=interval to accept that loss',
  );
}

/** Earlier servers let each replica reject a message by itself, after which the replicas can differ (docs/adr/0024). */
export function isSupportedNats(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > 2 || (major === 2 && minor >= 12);
}

function requireVersion(server: string, version: string): void {
  if (isSupportedNats(version)) return;
  throw new BrokerError(
    'precondition',
    `Cannot use NATS: the server ${server} has version ${version}, and versions before 2.12 can damage a replica. ` +
      'Use NATS 2.12 or later, with "sync_interval: always". To move a cluster, run `polymq store export` on the old servers with the release that the cluster ran, and then `polymq store import` on the new ones',
  );
}
