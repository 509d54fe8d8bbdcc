import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { runJson } from '../harness/run-json.ts';
import { benchModule, PRODUCT_FLAGS } from '../harness/paths.ts';
import { Child } from '../harness/process.ts';
import { median } from '../harness/stats.ts';
import type { FillResult, OpenResult } from './backlog-step.ts';
import type { CoreFigure, CoreMeasure } from './job.ts';
import { list } from './send.ts';
import { dropPageCache } from './store.ts';

const MESSAGES = 2_000_000;
const FILL_SECONDS_MAX = 300;
const FRESH = 'with the cache of fresh bodies, which has a bound of its own';

/**
 * Two million waiting messages, each step in a process of its own: fill and SIGKILL, open and close, open and drain.
 * The store is dropped from the page cache before each opening.
 */
export const coreBacklog: CoreMeasure = async (job) => {
  const fills: FillResult[] = [];
  const afterKill: OpenResult[] = [];
  const afterClose: OpenResult[] = [];
  let dropped = true;
  for (let run = 0; run < job.runs; run++) {
    const folder = join(job.folder, 'backlog');
    mkdirSync(folder);
    fills.push(await fillAndKill(folder));
    dropped = dropPageCache(folder) && dropped;
    afterKill.push(await step<OpenResult>('open', folder));
    dropped = dropPageCache(folder) && dropped;
    afterClose.push(await step<OpenResult>('drain', folder));
    rmSync(folder, { recursive: true });
  }
  const cache = dropped ? 'page cache dropped' : 'page cache warm';
  const openFigure = (name: string, results: readonly OpenResult[]): CoreFigure => {
    const times = results.map((one) => one.firstDeliveryMs);
    const measure = `core, open 2 M waiting ${name} to first delivery`;
    return medianFigure({ measure, unit: 'ms', note: cache }, times);
  };
  const drains = afterClose.map((one) => one.drainPerSecond ?? Number.NaN);
  const fillRates = fills.map((one) => one.perSecond);
  return [
    openFigure('after a clean close', afterClose),
    openFigure('after SIGKILL', afterKill),
    medianFigure({ measure: 'core, memory of a waiting message, reopened', unit: 'B' }, memory(afterClose)),
    medianFigure(
      { measure: 'core, memory of a waiting message, just filled', unit: 'B', note: FRESH },
      memory(fills),
    ),
    {
      measure: 'core, draining the backlog',
      unit: 'msg/s',
      ours: median(drains),
      against: 'filling it',
      other: median(fillRates),
      note: `drained ${list(drains)}, filled ${list(fillRates)}`,
    },
  ];
};

function memory(results: readonly { readonly bytesPerMessage: number }[]): number[] {
  return results.map((one) => one.bytesPerMessage);
}

interface Label {
  readonly measure: string;
  readonly unit: string;
  readonly note?: string;
}

function medianFigure({ measure, unit, note = '' }: Label, values: readonly number[]): CoreFigure {
  return {
    measure,
    unit,
    ours: median(values),
    against: '',
    other: undefined,
    note: `${list(values)} ${note}`,
  };
}

function step<T>(name: string, folder: string): Promise<T> {
  return runJson<T>(
    ['--expose-gc', benchModule('core/backlog-step.ts'), name, folder, String(MESSAGES)],
    undefined,
  );
}

async function fillAndKill(folder: string): Promise<FillResult> {
  const args = [
    ...PRODUCT_FLAGS,
    '--expose-gc',
    benchModule('core/backlog-step.ts'),
    'fill-and-wait',
    folder,
    String(MESSAGES),
  ];
  const child = new Child({ command: process.execPath, args });
  const [line] = await child.says(/^\{.*\}$/m, FILL_SECONDS_MAX);
  await child.stop('SIGKILL');
  return JSON.parse(line) as FillResult;
}
