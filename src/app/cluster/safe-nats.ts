// Refuses a NATS that would lose confirmed messages. A process checks this once, before it first writes.
import type { NatsConnection } from '@nats-io/transport-node';
import { readServers } from '../../cluster/health/servers.ts';
import { BrokerError } from '../../core/errors.ts';
import { supports } from '../../journal/jetstream/compat/index.ts';
import type { Config } from '../settings.ts';
import { monitorUrlsOf } from './health.ts';

/** Rejects with `precondition` if a server is known to be too old, or not to sync. A server that cannot be seen passes. */
export async function requireSafeNats(nc: NatsConnection, config: Config): Promise<void> {
  if (nc.info !== undefined) requireVersion(nc.info.server_name, nc.info.version);
  const servers = await readServers({ nc, name: config.nats.name, monitorUrls: monitorUrlsOf(config) });
  for (const [name, version] of servers.versions ?? []) requireVersion(name, version);
  const unsynced = servers.reports.filter(({ syncsAlways }) => !syncsAlways).map(({ name }) => name);
  if (unsynced.length === 0 || config.store.sync === 'interval') return;
  throw new BrokerError(
    'precondition',
    `Cannot use NATS: a power failure could lose confirmed messages, because these servers do not sync every write: ${unsynced.toSorted().join(', ')}. ` +
      'Set "sync_interval: always" in their jetstream block and restart them, or set STORE_SYNC=interval to accept that loss',
  );
}

function requireVersion(server: string, version: string): void {
  if (supports(version, 'safeRejection')) return;
  throw new BrokerError(
    'precondition',
    `Cannot use NATS: the server ${server} has version ${version}, and versions before 2.12 can damage a replica. ` +
      'Use NATS 2.12 or later, with "sync_interval: always". To move a cluster, run `polymq store export` on the old servers and `polymq store import` on the new ones',
  );
}
