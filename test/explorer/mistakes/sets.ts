import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';

export const ROOT = join(import.meta.dirname, '../../..');

const mistakeShape = v.strictObject({
  name: v.string(),
  area: v.string(),
  effect: v.string(),
  file: v.pipe(v.string(), v.regex(/^src(\/[\w-]+)+\.ts$/)),
  text: v.pipe(v.string(), v.nonEmpty()),
  replacement: v.string(),
});

export interface Mistake extends v.InferOutput<typeof mistakeShape> {
  /** The whole file, with the mistake in it. */
  readonly source: string;
}

/** Reads a set, or its named mistakes. Throws unless each one's text occurs exactly once in its file. */
export function readSet(file: string, only: readonly string[] | undefined): readonly Mistake[] {
  const json = readFileSync(file, 'utf8');
  const all = v.parse(v.pipe(v.array(mistakeShape), v.nonEmpty()), JSON.parse(json));
  const problems = (only ?? [])
    .filter((name) => !all.some((one) => one.name === name))
    .map((name) => `${file} has no mistake named '${name}'.`);
  const mistakes: Mistake[] = [];
  for (const one of all.filter(({ name }) => only?.includes(name) ?? true)) {
    const parts = readFileSync(join(ROOT, one.file), 'utf8').split(one.text);
    if (parts.length === 2) mistakes.push({ ...one, source: parts.join(one.replacement) });
    else
      problems.push(
        `The text of '${one.name}' occurs ${parts.length - 1} times in ${one.file}, instead of once.`,
      );
  }
  if (problems.length > 0) throw new Error(problems.join('\n'));
  return mistakes;
}
