import type { Position } from '../../core/ports/journal.ts';
import type { Place } from './extent-index.ts';
import { firstIndexWhere } from '../../base/binary-search.ts';

/** The messages whose places are remembered, over all runs. */
const KNOWN_MAX = 32_768;

/** Finds the messages within the runs of a thinned `ExtentIndex`, from the places of those that were fetched before. */
export class RunSearch {
  /** By the run's first sequence, oldest first. Each list is in ascending order. */
  readonly #known = new Map<number, Place[]>();
  readonly #epochs = new Map<number, number>();
  #count = 0;

  /** The message that holds `position` if it is known, and otherwise the shortest run that must contain it. */
  narrow(run: Place, position: Position): Place {
    const known = this.#known.get(run.seq);
    if (run.count === undefined || known === undefined) return run;
    const at = firstEndingAfter(known, position);
    const before = known[at - 1];
    const after = known[at];
    if (after !== undefined && after.start <= position) return after;
    const seq = before === undefined ? run.seq : before.seq + 1;
    const count = (after?.seq ?? run.seq + run.count) - seq;
    return { seq, count, start: before?.end ?? run.start, end: after?.start ?? run.end };
  }

  epochOf(run: Place): number | undefined {
    return this.#epochs.get(run.seq);
  }

  learn(run: Place, place: Place, epoch?: number): void {
    if (epoch !== undefined) this.#epochs.set(run.seq, epoch);
    const known = this.#known.get(run.seq) ?? [];
    const at = firstEndingAfter(known, place.start);
    if (known[at]?.start === place.start) return;
    known.splice(at, 0, place);
    this.#count++;
    this.#known.delete(run.seq);
    for (const [seq, { length }] of this.#known) {
      if (this.#count <= KNOWN_MAX) break;
      this.#known.delete(seq);
      this.#epochs.delete(seq);
      this.#count -= length;
    }
    this.#known.set(run.seq, known);
  }
}

/** The sequence to fetch next. It assumes messages of equal size, but every third guess halves the run, in case they are not. */
export function guessSeq({ seq, count = 1, start, end }: Place, position: Position, attempt: number): number {
  return seq + Math.floor(count * (attempt % 3 === 2 ? 0.5 : (position - start) / (end - start)));
}

function firstEndingAfter(places: readonly Place[], position: Position): number {
  return firstIndexWhere(places, ({ end }) => end > position);
}
