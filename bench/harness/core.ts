import { rmSync } from 'node:fs';
import { runJson } from './run-json.ts';
import { benchModule, workFolder } from './paths.ts';
import type { BenchOptions } from './options.ts';
import type { Row } from './report.ts';
import type { CoreFigure, CoreJob } from '../core/job.ts';

/** Measures of the core inside one process, without a network; see `core/worker.ts` for what each does. */
export const CORE_MEASURES = [
  { id: 'core-send' },
  { id: 'core-cycle' },
  { id: 'core-single' },
  { id: 'core-backlog' },
  { id: 'core-spread' },
] as const;

/** Runs one core measure in a process of its own, not pinned: the disk calls use the other core. */
export async function measureCore({ id }: { readonly id: string }, options: BenchOptions) {
  const folder = workFolder(id);
  try {
    const job: CoreJob = { measure: id, folder, seconds: options.seconds, runs: options.runs };
    const args = ['--expose-gc', benchModule('core/worker.ts'), JSON.stringify(job)];
    const figures = await runJson<readonly CoreFigure[]>(args, undefined);
    // JSON turns NaN into null.
    const plain = (value: number | null | undefined) => value ?? undefined;
    const rows = figures.map((figure): Row => ({
      id,
      ...figure,
      ours: plain(figure.ours),
      other: plain(figure.other),
    }));
    return { rows, details: figures };
  } catch (error) {
    const note = error instanceof Error ? error.message.slice(0, 400).replaceAll('\n', ' ') : String(error);
    const row: Row = { id, measure: id, unit: '', ours: undefined, against: '', other: undefined, note };
    return { rows: [row], details: [note] };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
