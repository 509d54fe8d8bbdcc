import { existsSync, readFileSync } from 'node:fs';
import { rowOf, type Variation } from './table.ts';

/** Few scripts may give a variation nothing to work on, but not this many. */
const IDLE_SCRIPTS_MAX = 50;

/** Counts what each variation has done in a run, so that none can silently do nothing. */
export class Effects {
  readonly #scripts = new Map<Variation, number>();
  readonly #counts = new Map<Variation, number>();

  noteScript(variations: readonly Variation[] = []): void {
    for (const one of variations) this.#scripts.set(one, (this.#scripts.get(one) ?? 0) + 1);
  }

  add(variation: Variation, count: number): void {
    this.#counts.set(variation, this.countOf(variation) + count);
  }

  /** Adds what `preload.mjs` has written in a broker's processes. */
  addFile(file: string): void {
    const lines = existsSync(file) ? readFileSync(file, 'utf8').matchAll(/^(\S+) (\d+)$/gm) : [];
    for (const [, variation, count] of lines) this.add(variation as Variation, Number(count));
  }

  countOf(variation: Variation): number {
    return this.#counts.get(variation) ?? 0;
  }

  /** The variations that have had no effect in many scripts. */
  idle(): Variation[] {
    return [...this.#scripts].flatMap(([one, scripts]) =>
      scripts >= IDLE_SCRIPTS_MAX && this.countOf(one) === 0 ? one : [],
    );
  }

  format(): string[] {
    return [
      ...[...this.#scripts].map(
        ([one, scripts]) =>
          `Variation ${one} in ${scripts} scripts: ${this.countOf(one)} ${rowOf(one).effect}`,
      ),
      ...this.idle().map((one) => `The run fails, because the variation ${one} had no effect.`),
    ];
  }
}
