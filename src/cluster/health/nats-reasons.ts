import { listSome, no, unknown, type Reason } from './reason.ts';
import type { ReplicaReading, StreamReading } from './replicas.ts';
import type { ServersReading } from './servers.ts';

const RISK = 'a power failure of even one NATS server can lose confirmed messages';

export interface NatsReading {
  readonly streams: readonly StreamReading[];
  readonly servers: ServersReading;
}

/** A NATS server. What it has not reported is absent. */
export interface ServerHealth {
  readonly name: string;
  readonly state: ReplicaReading['state'] | 'unknown';
  readonly replicas: number;
  readonly replicasBehind: number;
  readonly syncsAlways?: boolean;
  readonly usedBytes?: number;
  readonly limitBytes?: number;
}

export function serversOf({ streams, servers: { reports, offline } }: NatsReading): readonly ServerHealth[] {
  const all = streams.flatMap(({ replicas }) => replicas);
  const names = new Set([...all.map(({ server }) => server), ...reports.map(({ name }) => name), ...offline]);
  return [...names].sort().map((name) => {
    const own = all.filter(({ server }) => server === name);
    const replicasBehind = own.filter(({ state }) => state !== 'current').length;
    let state: ServerHealth['state'] = replicasBehind > 0 ? 'lagging' : 'current';
    if (own.length === 0) state = offline.includes(name) ? 'missing' : 'unknown';
    else if (own.every((replica) => replica.state === 'missing')) state = 'missing';
    return { name, state, replicas: own.length, replicasBehind, ...reports.find((one) => one.name === name) };
  });
}

/** Returns the reasons in a reading of NATS why the cluster cannot lose a host, or why that is unknown. */
export function natsReasons(reading: NatsReading): readonly Reason[] {
  const reasons: Reason[] = [];
  for (const { name, state, usedBytes = 0, limitBytes = Infinity } of serversOf(reading)) {
    if (usedBytes >= limitBytes)
      reasons.push(
        no(
          'storage-full',
          `The NATS server ${name} is full and accepts no writes. Raise its max_file_store, and reload or restart it`,
        ),
      );
    if (state === 'missing')
      reasons.push(
        no(
          'server-missing',
          `The NATS server ${name} is missing, and so are its replicas. Start, replace or remove it`,
        ),
      );
    if (state === 'lagging')
      reasons.push(no('replica-lagging', `The NATS server ${name} has replicas that have not caught up`));
  }
  return [...reasons, ...streamReasons(reading.streams), ...syncReasons(reading)];
}

function streamReasons(streams: readonly StreamReading[]): readonly Reason[] {
  const namesOf = (test: (stream: StreamReading) => boolean): string =>
    listSome(streams.filter(test).map(({ name }) => name));
  const leaderless = namesOf(({ state }) => state === 'leaderless');
  const absent = namesOf(({ state }) => state === 'absent');
  const reasons: Reason[] = [];
  if (streams.every(({ state }) => state === 'leaderless'))
    reasons.push(
      unknown('nats-unseen', 'No NATS stream answers. This node is cut off, or NATS has no majority'),
    );
  else if (leaderless !== '')
    reasons.push(no('stream-without-leader', `NATS streams whose leader does not answer: ${leaderless}`));
  if (absent !== '') reasons.push(no('stream-missing', `NATS streams that do not exist: ${absent}`));
  for (const setting of new Set(streams.flatMap(({ unsafe }) => unsafe))) {
    const names = namesOf(({ unsafe }) => unsafe.includes(setting));
    reasons.push(
      no(
        'stream-unsafe',
        `NATS streams can lose data, because they have ${setting}: ${names}. See \`nats stream info\` and \`nats stream edit\``,
      ),
    );
  }
  return reasons;
}

export function syncReasons(reading: NatsReading): readonly Reason[] {
  const { reports, failures } = reading.servers;
  const reasons = reports
    .filter(({ syncsAlways }) => !syncsAlways)
    .map(({ name }) =>
      no(
        'sync-off',
        `The NATS server ${name} does not use "sync_interval: always", so ${RISK}. Set it in the server's jetstream block`,
      ),
    );
  // Report unreadable monitoring ports only if there are more of them than missing servers, because each missing server
  // explains one such port.
  const missing = serversOf(reading).filter(({ state }) => state === 'missing');
  return [
    ...reasons,
    ...(failures.length > missing.length ? failures.map(unreadablePort) : unseenServers(reading)),
  ];
}

function unreadablePort(failure: string): Reason {
  return unknown(
    'sync-unseen',
    `Cannot check the sync_interval of a NATS server (${failure}). Check NATS_MONITOR_URL`,
  );
}

function unseenServers(reading: NatsReading): readonly Reason[] {
  if (reading.servers.reports.length === 0)
    return [
      unknown(
        'sync-unseen',
        `Cannot check that the NATS servers use "sync_interval: always". Without it, ${RISK}. Set NATS_MONITOR_URL to have it checked`,
      ),
    ];
  return serversOf(reading)
    .filter(({ state, syncsAlways }) => state !== 'missing' && syncsAlways === undefined)
    .map(({ name }) =>
      unknown(
        'sync-unseen',
        `The NATS server ${name} did not report its sync_interval and storage. If NATS_MONITOR_URL is set, it must list every server`,
      ),
    );
}
