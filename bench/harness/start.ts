import { SqsConnection } from '../client/sqs.js';
import { fauxqs, fauxqsLaunch, fauxqsNode } from '../server/fauxqs.js';
import { polymqLaunch, SERVE_ALL } from '../server/polymq.js';
import { launch, type Launch } from '../server/server.js';
import type { BenchOptions } from './options.js';
import { productMain } from './paths.js';
import { freePort, pollStart } from './process.js';
import { BASELINE, type Row } from './report.js';
import { median } from './stats.js';
import { wanted } from './wires.js';

/** A start is short and varies much, so each timed run stands for two starts. */
const STARTS_PER_RUN = 2;

export const START_MEASURES = [{ id: 'start' }] as const;

interface Starter {
  readonly name: string;
  /** `port` is for the SQS endpoint. */
  readonly launchOn: (port: number) => Launch;
  readonly timesMs: number[];
  failure: string | undefined;
}

/** Times each server from launch to its first answered SQS request. Polymq must also report every connector ready. */
export async function measureStart({ id }: { readonly id: string }, options: BenchOptions) {
  const ours = [
    polymqStarter('`serve --all`', productMain(), SERVE_ALL),
    polymqStarter('`dev`', productMain(), ['dev']),
  ];
  let node = process.execPath;
  const others: (Starter & { readonly ratioMax: number })[] = [];
  if (wanted(fauxqs, options)) {
    const absent = fauxqs.absent();
    // Much of a start is Node's own, so all servers run on the version that fauxqs needs.
    if (absent === undefined) node = fauxqsNode();
    const failure = absent === undefined ? undefined : `skipped: ${absent}`;
    const launchOn = (port: number): Launch => fauxqsLaunch(port, 'memory');
    others.push({ name: fauxqs.name, launchOn, timesMs: [], failure, ratioMax: 0.75 });
  }
  if (options.baseline !== undefined)
    others.push({ ...polymqStarter(BASELINE, productMain(options.baseline), SERVE_ALL), ratioMax: 0.5 });

  const starters = [...ours, ...others];
  // The first round is not counted, because it fills the file system's cache and the servers' own caches.
  for (let round = 0; round <= options.runs * STARTS_PER_RUN; round++) {
    for (const starter of starters.filter(({ failure }) => failure === undefined)) {
      try {
        const ms = await timeStart(starter, node);
        if (round > 0) starter.timesMs.push(ms);
      } catch (error) {
        starter.failure = error instanceof Error ? error.message : String(error);
      }
    }
  }
  const rows = ours.flatMap((one): Row[] => {
    const base = { id, measure: `Start time, ${one.name}`, unit: 'ms', ours: figureOf(one) };
    if (others.length === 0) return [{ ...base, against: '', other: undefined, note: noteOf(one) }];
    return others.map((other) => ({
      ...base,
      against: other.name,
      other: figureOf(other),
      target: { kind: 'at-most', value: other.ratioMax },
      note: `${noteOf(one)}; ${noteOf(other)}`,
    }));
  });
  return { rows, details: starters };
}

function polymqStarter(name: string, main: string, command: readonly string[]): Starter {
  const launchOn = (port: number): Launch => ({
    ...polymqLaunch(main, command, { STORE_ENGINE: 'memory', CONNECTORS_AWS_PORT: String(port) }),
    // The `polymq` command and the image pass no V8 flag. With one, Node rejects the precompiled code of its own modules.
    args: [main, ...command],
  });
  return { name, launchOn, timesMs: [], failure: undefined };
}

async function timeStart({ launchOn }: Starter, node: string): Promise<number> {
  const port = await freePort();
  const usual = launchOn(port);
  let ms = Number.NaN;
  const server = await launch({
    ...usual,
    command: node,
    ready: async (child) => {
      const ports = await usual.ready(child);
      await pollStart(child, () => answers(port));
      ms = performance.now() - child.launchedAt;
      return ports;
    },
  });
  await server.stop();
  return ms;
}

async function answers(port: number): Promise<boolean> {
  let connection: SqsConnection | undefined;
  try {
    connection = await SqsConnection.open(port);
    await connection.call('ListQueues', {});
    return true;
  } catch {
    return false;
  } finally {
    connection?.close();
  }
}

function figureOf({ timesMs, failure }: Starter): number | undefined {
  return failure === undefined ? median(timesMs) : undefined;
}

function noteOf({ name, timesMs, failure }: Starter): string {
  return `${name}: ${failure?.split('\n')[0] ?? `${timesMs.map(Math.round).join(' ')} ms`}`;
}
