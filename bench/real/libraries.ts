import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runJson } from '../harness/measure.js';
import type { BenchOptions } from '../harness/options.js';
import { benchModule, REPOSITORY } from '../harness/paths.js';
import { acquire, type AcquiredServer } from '../harness/pool.js';
import { GENERATOR_CORE } from '../harness/process.js';
import type { Row } from '../harness/report.js';
import { recordVersion } from '../harness/versions.js';
import { wanted } from '../harness/wires.js';
import { elasticmq } from '../server/elasticmq.js';
import { emulator } from '../server/emulator.js';
import { fauxqs } from '../server/fauxqs.js';
import { polymq } from '../server/polymq.js';
import type { Contender } from '../server/server.js';
import { microsPerMessage, usageNote, type Usage } from './notes.js';
import type { LibraryJob, LibraryResult, Target } from './worker.js';

/** For a server that needs no longer, or that an earlier measurement has warmed up. */
const WARM_UP_SECONDS = { quick: 2, full: 5 };

interface Library {
  readonly name: LibraryJob['library'];
  readonly listener: string;
  readonly peers: readonly Contender[];
  /** The titles of the phases that a round times. */
  readonly phases: readonly string[];
  /** For each phase, the target for Polymq's rate divided by the peer's. */
  readonly atLeast?: readonly number[];
}

export const AWS_SDK: Library = {
  name: '@aws-sdk/client-sqs',
  listener: 'aws',
  peers: [fauxqs, elasticmq],
  phases: ['AWS SDK, send', 'AWS SDK, send in tens', 'AWS SDK, receive and delete in tens'],
};

export const GOOGLE_CLIENT: Library = {
  name: '@google-cloud/pubsub',
  listener: 'gcp',
  peers: [emulator],
  phases: ["Google's Node client, publish", "Google's Node client, subscribe"],
  atLeast: [1.1, 1.5],
};

/** It has no peer, because Microsoft's emulator needs SQL Server. */
export const SERVICE_BUS_SDK: Library = {
  name: '@azure/service-bus',
  listener: 'service-bus',
  peers: [],
  phases: [
    'Service Bus SDK, send',
    'Service Bus SDK, send in hundreds',
    'Service Bus SDK, receive and complete',
  ],
};

/** Compares Polymq with its peers through a Node.js client library, which runs in a process of its own. */
export async function measureLibrary(id: string, library: Library, options: BenchOptions) {
  const manifest = readFileSync(join(REPOSITORY, 'node_modules', library.name, 'package.json'), 'utf8');
  recordVersion(library.name, (JSON.parse(manifest) as { version: string }).version);
  const peers = library.peers.filter((peer) => wanted(peer, options));
  const available = peers.filter((peer) => peer.absent() === undefined);
  const details = await runWorker(library, [polymq, ...available], options);

  const phaseOf = (contender: Contender, phase: number): { usage?: Usage; note: string } => {
    const result = details.find(({ name }) => name === contender.name);
    const usages = result?.rounds.flatMap((phases) => phases[phase] ?? []) ?? [];
    const usage = usages.sort((a, b) => a.perSecond - b.perSecond)[usages.length >> 1];
    if (result === undefined || result.failure !== undefined || usage === undefined)
      return { note: `${contender.name}: ${result?.failure ?? `skipped: ${contender.absent() ?? ''}`}` };
    return {
      usage,
      note: `${contender.name}, ${library.phases[phase] ?? ''}: ${countsNote(result)}, ${usageNote(usage)}`,
    };
  };
  const rows = library.phases.flatMap((measure, phase) => {
    const ours = phaseOf(polymq, phase);
    const base = { id, measure, unit: 'msg/s', ours: ours.usage?.perSecond };
    if (peers.length === 0) return [{ ...base, against: '', other: undefined, note: ours.note }];
    const value = library.atLeast?.[phase];
    return peers.map((peer): Row => {
      const theirs = phaseOf(peer, phase);
      return {
        ...base,
        against: peer.name,
        other: theirs.usage?.perSecond,
        target: value === undefined ? undefined : { kind: 'at-least', value },
        cpuMicros: {
          ours: ours.usage && microsPerMessage(ours.usage),
          other: theirs.usage && microsPerMessage(theirs.usage),
        },
        note: `${ours.note}; ${theirs.note}`,
      };
    });
  });
  return { rows, details };
}

async function runWorker(
  library: Library,
  contenders: readonly Contender[],
  options: BenchOptions,
): Promise<LibraryResult[]> {
  const servers: AcquiredServer[] = [];
  const targets: Target[] = [];
  const usual = options.quick ? WARM_UP_SECONDS.quick : WARM_UP_SECONDS.full;
  try {
    for (const contender of contenders) {
      const server = await acquire(contender);
      servers.push(server);
      const warmUpSeconds = server.isWarm ? usual : (contender.warmUpSeconds ?? usual);
      targets.push({
        name: contender.name,
        port: server.ports[library.listener] ?? 0,
        pid: server.pid,
        warmUpSeconds,
      });
    }
    const job: LibraryJob = { library: library.name, targets, size: options.seconds, runs: options.runs };
    return await runJson<LibraryResult[]>(
      [benchModule('real/worker.js'), JSON.stringify(job)],
      GENERATOR_CORE,
    );
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
}

function countsNote({ counts: { lost, duplicated, foreign } }: LibraryResult): string {
  return lost + duplicated + foreign === 0
    ? 'exact'
    : `LOST ${lost} DUPLICATED ${duplicated} FOREIGN ${foreign}`;
}
