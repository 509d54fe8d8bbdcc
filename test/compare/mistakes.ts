import { join } from 'node:path';
import { build } from '../explorer/mistakes/builds.ts';
import { readSet, type Mistake } from '../explorer/mistakes/sets.ts';
import { temporaryFolder } from '../support/harness/folder.ts';
import type { Comparison, Failure } from './comparison.ts';
import { search, seededScripts } from './search.ts';
import type { Protocol } from './suite.ts';

export function readMistakes(protocol: Protocol): readonly Mistake[] {
  return readSet(join(import.meta.dirname, protocol, 'mistakes.json'), undefined);
}

/** Plants each mistake in a temporary build. It is caught if a script differs there, and passes on this checkout. Returns how many were missed. */
export async function findMistakes(
  comparison: Comparison,
  mistakes: readonly Mistake[],
  { seed, scripts, lanes }: Record<'seed' | 'scripts' | 'lanes', number>,
): Promise<number> {
  const folder = temporaryFolder();
  const { signal } = new AbortController();
  let missed = 0;
  try {
    for (const mistake of mistakes) {
      await comparison.start(await build({ folder: join(folder.path, mistake.name), signal }, mistake));
      const failures: Failure[] = [];
      const onFailure = (failure: Failure): boolean => failures.push(failure) === 0;
      await search(comparison, seededScripts(comparison, seed, scripts), { lanes, onFailure });
      await comparison.start();
      const script = failures[0]?.script;
      const isCaught = script !== undefined && (await comparison.run(script)).failure === undefined;
      if (!isCaught) missed++;
      const verdict = isCaught ? 'caught' : script ? 'false alarm' : 'missed';
      console.log(`${verdict.padEnd(11)} ${mistake.name}${script ? `: seed ${script.seed}` : ''}`);
    }
    return missed;
  } finally {
    folder.remove();
  }
}
