// Compares servers under a load of `load/worker.ts`.
import type { JobAnswer, LoadJob, Run } from '../load/job.ts';
import { polymq } from '../server/polymq.ts';
import { pidsOf, type Contender, type Server } from '../server/server.ts';
import { withClient, type ClientProcess } from './client-process.ts';
import type { Column } from './comparison.ts';
import { compareNewServers, compareServers, contendersOf } from './contenders.ts';
import { FIGURES, type Figure } from './figures.ts';
import type { BenchOptions } from './options.ts';
import { benchModule, PRODUCT_FLAGS } from './paths.ts';
import { GENERATOR_CORE } from './process.ts';
import type { Measurement } from './report.ts';
import { recordPackageVersion } from './versions.ts';
import type { Against, WireMeasure } from './wire-measures.ts';

/** A drain is abandoned after this time. A peer's is cut short, because its rate shows early and only Polymq is checked for lost messages. */
const DRAIN_SECONDS_MAX = { polymq: 20, peer: 6, quickPeer: 2 };
/** A send phase also ends here, so that backlogs are comparable and fit into the memory of the peers. */
const MESSAGES_MAX = 200_000;
/** A new server's phases end with their numbers of messages, which gives every server the same work. */
const COLD_SECONDS_MAX = 60;
/** A library has much more code to compile than a minimal client, and its load has several phases, each of which needs ten seconds. */
const LIBRARY_WARM_UP_SECONDS = { quick: 2, full: 30 };

export function measureWire(wire: WireMeasure, options: BenchOptions): Promise<Measurement> {
  const { id, library, ours = polymq, variant } = wire;
  if (library !== undefined) recordPackageVersion(library);
  const peers = [...new Set(wire.against.map(({ contender }) => contender))];
  const contenders = [...contendersOf(ours, peers, options), ...(variant ? [variant.contender] : [])];
  const worker = {
    command: process.execPath,
    args: [...PRODUCT_FLAGS, benchModule('load/worker.ts')],
    // A cluster shares all cores with its client.
    core: ours.isCluster === true ? undefined : GENERATOR_CORE,
  };
  const clientWarmUpSeconds =
    library === undefined ? 0 : LIBRARY_WARM_UP_SECONDS[options.quick ? 'quick' : 'full'];
  return withClient(worker, (client) =>
    (wire.isCold === true ? compareNewServers : compareServers)(
      {
        id,
        columns: columnsOf(wire),
        contenders,
        clientWarmUpSeconds,
        takeTurn: (server, contender) => runJob(client, jobOf(wire, contender, server, options)),
      },
      options,
    ),
  );
}

function targetOf({ atLeast, atMost }: Against, figure: Figure): number | undefined {
  return figure === 'rate' ? atLeast : atMost?.[figure];
}

function columnsOf({ phases, figures, against, variant }: WireMeasure): Column[] {
  const targets = (phase: number, of: (one: Against) => number | undefined): Column['against'] =>
    Object.fromEntries(
      against.filter((one) => one.phase === phase).map((one) => [one.contender.name, of(one)]),
    );
  const columns = phases.flatMap((title, phase) =>
    (figures ?? ['rate' as const]).map((figure): Column => ({
      measure: figures === undefined ? title : `${title}, ${FIGURES[figure].title}`,
      phase,
      figure,
      against: targets(phase, (one) => targetOf(one, figure)),
    })),
  );
  if (variant === undefined) return columns;
  const { figure = 'rate' } = variant;
  const ofVariant = targets(0, (one) => targetOf(one, figure) && variant.target);
  return [
    ...columns,
    { measure: variant.title, phase: 0, figure, ours: variant.contender.name, against: ofVariant },
  ];
}

function jobOf(wire: WireMeasure, contender: Contender, server: Server, options: BenchOptions): LoadJob {
  const peer = wire.against.find((one) => one.contender === contender);
  const listener = peer?.wire ?? wire.wire;
  const port = server.ports[listener];
  if (port === undefined) throw new Error(`no ${listener} port among ${JSON.stringify(server.ports)}`);
  const drain = peer === undefined ? 'polymq' : options.quick ? 'quickPeer' : 'peer';
  return {
    load: peer?.load ?? wire.load,
    port,
    nodePorts: server.cluster?.amqpPorts ?? [port],
    serverPids: pidsOf(server),
    seconds: wire.isCold === true ? COLD_SECONDS_MAX : options.seconds,
    messagesMax: wire.messagesMax ?? MESSAGES_MAX,
    drainSecondsMax: contender.isCeiling === true ? 0 : DRAIN_SECONDS_MAX[drain],
  };
}

async function runJob(client: ClientProcess, job: LoadJob): Promise<Run> {
  const lines = await client.ask(JSON.stringify(job));
  const answer = JSON.parse(lines.at(-1) ?? '') as JobAnswer;
  if ('failure' in answer) throw new Error(answer.failure);
  return answer;
}
