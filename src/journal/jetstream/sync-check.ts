// Warns when NATS may acknowledge a write before it is on disk. An ordinary account cannot ask a server for its `sync_interval`: only the
// system account and the monitoring port report it (docs/adr/0024).
import * as v from 'valibot';
import type { Log } from '../../base/log.js';
import { supports } from './compat/index.js';

const MONITOR_TIMEOUT_MS = 2_000;
const RISK = 'a power failure of even one NATS server can lose confirmed messages';

/** The part of `/varz` that is used here. `sync_always` is left out when it is false. */
const varzShape = v.object({
  server_name: v.string(),
  jetstream: v.object({ config: v.object({ sync_always: v.optional(v.boolean(), false) }) }),
});

export interface SyncCheckParts {
  /** The version of the server that this node is connected to. */
  readonly serverVersion: string;
  /** `NATS_MONITOR_URL` */
  readonly monitorUrls: readonly string[];
  readonly log: Log;
}

/** Logs what can be learned about the servers' `sync_interval`. Never rejects. */
export async function checkSyncInterval({ serverVersion, monitorUrls, log }: SyncCheckParts): Promise<void> {
  if (!supports(serverVersion, 'syncAlways')) {
    log.warn(`NATS before 2.10 has no "sync_interval: always", so ${RISK}. Upgrade NATS`, { serverVersion });
  } else if (monitorUrls.length === 0) {
    log.warn(
      `Cannot check that the NATS servers use "sync_interval: always". Without it, ${RISK}. Set NATS_MONITOR_URL to have it checked`,
    );
  } else await Promise.all(monitorUrls.map((url) => checkServer(url, log)));
}

async function checkServer(url: string, log: Log): Promise<void> {
  try {
    const response = await fetch(`${url.replace(/(\/varz)?\/?$/, '')}/varz`, {
      redirect: 'error',
      signal: AbortSignal.timeout(MONITOR_TIMEOUT_MS),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`HTTP status ${response.status}`);
    const varz = v.safeParse(varzShape, JSON.parse(text));
    if (!varz.success) throw new Error('The answer is not from a NATS server with JetStream');
    const { server_name: server, jetstream } = varz.output;
    if (jetstream.config.sync_always) log.info('The NATS server syncs every write to disk', { server });
    else
      log.warn(
        `The NATS server does not use "sync_interval: always", so ${RISK}. Set it in the server's jetstream block`,
        { server },
      );
  } catch (error) {
    const reason = error instanceof Error && error.cause instanceof Error ? error.cause : error;
    log.warn('Cannot check the sync_interval of a NATS server. Check NATS_MONITOR_URL', {
      url,
      error: reason instanceof Error ? reason.message : String(reason),
    });
  }
}
