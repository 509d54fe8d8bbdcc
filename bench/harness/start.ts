import { SqsConnection } from '../client/sqs.ts';
import { fauxqs, fauxqsLaunch } from '../server/fauxqs.ts';
import { polymqLaunch, SERVE_ALL } from '../server/polymq.ts';
import { launch, type Launch } from '../server/server.ts';
import { compare, Skipped, type Column, type Side } from './comparison.ts';
import { wanted } from './contenders.ts';
import { timedRun } from './figures.ts';
import type { BenchOptions } from './options.ts';
import { productMain } from './paths.ts';
import { freePort, pollStart } from './process.ts';
import { BASELINE, type Measurement } from './report.ts';

export const START_MEASURES = [{ id: 'start' }] as const;

/** `port` is for the SQS endpoint. */
type Starter = (port: number) => Launch;

/** Times each server from launch to its first answered SQS request. Polymq must also report every connector ready. */
export function measureStart({ id }: { readonly id: string }, options: BenchOptions): Promise<Measurement> {
  const absent = wanted(fauxqs, options) ? fauxqs.absent() : 'not wanted';
  // The warm-up is one start, which fills the file system's cache and the servers' own caches.
  const sideOf = (name: string, starter: Starter): Side => ({
    name,
    warmUpSeconds: 0,
    takeTurn: async () => timedRun('start', await timeStart(starter)),
  });
  const startFauxqs: Starter = (port) => {
    if (absent !== undefined) throw new Skipped(absent);
    return fauxqsLaunch(port, 'memory');
  };
  const sides = [sideOf('dev', polymqStarter(productMain(), ['dev']))];
  if (!options.headline) sides.push(sideOf('serve', polymqStarter(productMain(), SERVE_ALL)));
  if (wanted(fauxqs, options)) sides.push(sideOf(fauxqs.name, startFauxqs));
  if (options.baseline !== undefined)
    sides.push(sideOf(BASELINE, polymqStarter(productMain(options.baseline), ['dev'])));
  const column = { phase: 0, figure: 'time', against: { [fauxqs.name]: 0.5 } } as const;
  const columns: Column[] = [{ ...column, measure: 'Start time, `dev`' }];
  if (!options.headline) columns.push({ ...column, measure: 'Start time, `serve --all`', ours: 'serve' });
  return compare({ id, columns, sides }, options);
}

function polymqStarter(main: string, command: readonly string[]): Starter {
  return (port) => ({
    ...polymqLaunch(main, command, { STORE_ENGINE: 'memory', CONNECTORS_AWS_PORT: String(port) }),
    // The `polymq` command and the image pass no V8 flag. With one, Node rejects the precompiled code of its own modules.
    args: [main, ...command],
  });
}

async function timeStart(launchOn: Starter): Promise<number> {
  const port = await freePort();
  const usual = launchOn(port);
  let ms = Number.NaN;
  const server = await launch({
    ...usual,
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
