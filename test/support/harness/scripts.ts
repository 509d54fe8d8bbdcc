/* What the explorer and the comparison share: their seeds, the shrinking of a script, and its saved form. */
import { randomInt } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { InvalidArgumentError } from 'commander';

interface Saved {
  readonly seed: number;
  readonly steps: readonly object[];
}

export function randomSeed(): number {
  return randomInt(900_000_000);
}

export function parseNumber(text: string): number {
  if (!/^\d{1,9}(\.\d+)?$/.test(text))
    throw new InvalidArgumentError('It must be a number from 0 to 999999999.');
  return Number(text);
}

export function parseBuild(folder: string): string {
  if (!existsSync(join(folder, 'dist/app/main.js')))
    throw new InvalidArgumentError('It has no dist/app/main.js.');
  return resolve(folder);
}

/** The list without one stretch of it: long stretches first, and the end first. */
export function* shorter<T>(items: readonly T[]): Generator<T[]> {
  for (let size = items.length >> 1; size > 0; size >>= 1)
    for (let end = items.length; end > 0; end -= size)
      yield items.filter((_, i) => i < end - size || i >= end);
}

export function* withoutOneField<T extends object>(value: T, required: readonly string[]): Generator<T> {
  for (const [field, content] of Object.entries(value))
    if (content !== undefined && !required.includes(field)) yield { ...value, [field]: undefined };
}

/** JSON with one step on each line. */
export function formatScript({ steps, ...head }: Saved): string {
  const lines = steps.map((step) => `  ${JSON.stringify(step)}`).join(',\n');
  return `${JSON.stringify(head).slice(0, -1)},"steps":[\n${lines}\n]}`;
}

/** Saves a script in a temporary folder of this name, and returns the line that says how to replay it. */
export function saveScript(folderName: string, script: Saved): string {
  const folder = join(tmpdir(), folderName);
  const file = join(folder, `${script.seed}.json`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(file, `${formatScript(script)}\n`);
  return `To run it again, add: --replay ${file}`;
}
