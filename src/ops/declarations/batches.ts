// Starts independent steps at the same time, so that the store syncs once for all of them (ADR-0102).
import type { Run } from './run.ts';
import type { Step } from './types.ts';

export const STEPS_PER_BATCH_MAX = 100;

/** One pass over declarations, or over resources that are to go. */
export interface Pass<T> {
  /** Undefined for one that must run alone. A batch has neighbours of one kind, and no id twice. */
  batchKeyOf(one: T): { readonly kind: string; readonly id: string | undefined } | undefined;
  /** Must finish its work if it is called again after a failure. */
  perform(one: T): Promise<void> | undefined;
  refuse(one: T, caught: unknown): void;
  /** These two give the same text if the step is that of `one`. */
  nameOf(one: T): string;
  nameOfStep(step: Step): string;
  afterBatch?(batch: readonly T[]): Promise<void> | void;
}

/** The run's steps and refusals have the order of `all`. */
export async function performInBatches<T>(run: Run, all: Iterable<T>, pass: Pass<T>): Promise<void> {
  for (const batch of batchesOf(all, pass)) {
    const firstStep = run.steps.length;
    // A step may have failed only because of another in its batch, so it is refused only if it also fails alone.
    for (const one of batch.length === 1 ? batch : await failuresOfAll(run, batch, pass)) {
      await run.yieldTurn();
      try {
        await pass.perform(one);
      } catch (caught) {
        pass.refuse(one, caught);
      }
    }
    if (batch.length > 1) {
      const positions = new Map(batch.map((one, i) => [pass.nameOf(one), i]));
      const positionOf = (step: Step): number => positions.get(pass.nameOfStep(step)) ?? 0;
      run.steps.push(...run.steps.splice(firstStep).sort((a, b) => positionOf(a) - positionOf(b)));
    }
    await pass.afterBatch?.(batch);
  }
}

async function failuresOfAll<T>(run: Run, batch: readonly T[], pass: Pass<T>): Promise<readonly T[]> {
  const failed = new Set<T>();
  const started: Promise<void>[] = [];
  const perform = async (one: T): Promise<void> => {
    try {
      await pass.perform(one);
    } catch {
      failed.add(one);
    }
  };
  for (const one of batch) {
    await run.yieldTurn();
    started.push(perform(one));
  }
  await Promise.all(started);
  return batch.filter((one) => failed.has(one));
}

function* batchesOf<T>(all: Iterable<T>, pass: Pass<T>): Iterable<readonly T[]> {
  let batch: T[] = [];
  let kind: string | undefined;
  const ids = new Set<string>();
  for (const one of all) {
    const key = pass.batchKeyOf(one);
    const joins = key !== undefined && key.kind === kind && (key.id === undefined || !ids.has(key.id));
    if (batch.length === STEPS_PER_BATCH_MAX || (batch.length > 0 && !joins)) {
      yield batch;
      batch = [];
      ids.clear();
    }
    batch.push(one);
    kind = key?.kind;
    if (key?.id !== undefined) ids.add(key.id);
  }
  if (batch.length > 0) yield batch;
}
