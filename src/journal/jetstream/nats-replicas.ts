// Direct gets, which NATS passes to a random replica of a stream.
import type { PeerInfo, StreamInfo } from '@nats-io/jetstream';
import { createInbox, type NatsConnection, type RequestOptions } from '@nats-io/transport-node';
import type { Clock } from '../../base/clock.ts';
import type { ReplicaProbes } from './damage-watch.ts';
import { unlessOverdue } from './hedging.ts';
import type { Query, StoredMessage } from './stream.ts';

const TIMEOUT_MS = 4_000;
const NOT_FOUND = 404;
/** A replica whose leader has not heard from it for this long is not counted as online. */
const ACTIVE_NS_MAX = 3e9;
/** A busy replica is seldom exactly current. */
const LAG_MAX = 64;

interface StreamAddress {
  readonly nc: NatsConnection;
  readonly name: string;
}

interface ProbeParts extends StreamAddress {
  /** The stream's subject, which begins with `NATS_NAME`. */
  readonly subject: string;
  readonly clock: Clock;
  readonly info: () => Promise<StreamInfo>;
}

/** The last traced read of each connection. They take turns, because NATS may allow only one spare subscription. */
const lastTrace = new WeakMap<NatsConnection, Promise<unknown>>();

/** The client's own direct get asks for a subject's last message on a longer subject, which the permissions do not cover. */
export async function directGet(
  { nc, name }: StreamAddress,
  query: Query,
  options: Partial<RequestOptions> = {},
): Promise<StoredMessage | undefined> {
  const request = JSON.stringify(requestFor(query));
  const { headers, data } = await nc.request(`$JS.API.DIRECT.GET.${name}`, request, {
    timeout: TIMEOUT_MS,
    ...options,
  });
  if (headers?.code === NOT_FOUND) return undefined;
  if (headers?.code !== 0) throw new Error(headers?.status ?? 'the answer has no headers');
  return { seq: Number(headers.last('Nats-Sequence')), subject: headers.last('Nats-Subject'), payload: data };
}

function requestFor(query: Query): object {
  if ('lastOf' in query) return { last_by_subj: query.lastOf };
  return 'from' in query ? { seq: query.from, next_by_subj: '>' } : query;
}

export function isCaughtUp({ current, offline, active, lag }: PeerInfo): boolean {
  return !offline && active < ACTIVE_NS_MAX && (current || lag <= LAG_MAX);
}

export function replicaProbes(parts: ProbeParts): ReplicaProbes {
  const { nc, info } = parts;
  return {
    isClosed: () => nc.isClosed(),
    areAllCurrent: async () => {
      const { leader, replicas = [] } = (await info()).cluster ?? {};
      return leader !== undefined && replicas.every(isCaughtUp);
    },
    findLacking: (seq) => {
      const found = Promise.allSettled([lastTrace.get(nc)]).then(() => findByTrace(parts, seq));
      lastTrace.set(nc, found);
      return found;
    },
  };
}

/** An answer does not name its server. But each server reports a traced request, and the last one forwards it nowhere. */
async function findByTrace(parts: ProbeParts, seq: number): Promise<string | undefined> {
  const { nc, subject, clock } = parts;
  const traceDestination = createInbox(subject.replace(/\..*/, '.bus.trace'));
  const lastServer = Promise.withResolvers<string>();
  const reports = nc.subscribe(traceDestination);
  const readReports = async (): Promise<void> => {
    for await (const report of reports) {
      const { server, hops = 0 } = report.json<{ server: { name: string }; hops?: number }>();
      if (hops === 0) lastServer.resolve(server.name);
    }
  };
  // Without a report, the wait below fails.
  readReports().catch(() => undefined);
  try {
    if ((await directGet(parts, { seq }, { traceDestination })) !== undefined) return undefined;
    return await unlessOverdue({ clock, ping: () => nc.flush() }, TIMEOUT_MS, lastServer.promise);
  } finally {
    reports.unsubscribe();
  }
}
