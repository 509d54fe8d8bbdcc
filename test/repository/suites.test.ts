import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { SAMPLE_RUN, SHORT_BALANCED_RUN, SHORT_RUN } from '../../scripts/cluster-selection.ts';

const root = join(import.meta.dirname, '../..');
const LISTING_MS_MAX = 120_000;

/** The helpers through which a test finds a program other than Node.js. */
const FOREIGN_HELPERS = [
  'test/support/harness/foreign.ts',
  'test/clients/amqp/rabbitmq.ts',
  'test/support/deployments/network.ts',
  'test/deploy/image/workspace.ts',
].map((path) => join(root, path));

const imports = new Map<string, readonly string[]>();

/** The files of this repository that a file loads. Imports of types load nothing. */
function importsOf(file: string): readonly string[] {
  const known = imports.get(file);
  if (known !== undefined) return known;
  const source = readFileSync(file, 'utf8').replace(/^(import|export) type [^;]*;/gm, '');
  const found = [...source.matchAll(/\b(?:from |import |import\()'(\.[^']*\.ts)'/g)]
    .map((match) => join(dirname(file), match[1]!))
    .filter((path) => existsSync(path));
  imports.set(file, found);
  return found;
}

/** The chain of imports from a file to a foreign helper, if there is one. */
function chainToForeignHelper(file: string, seen = new Set<string>()): string | undefined {
  if (FOREIGN_HELPERS.includes(file)) return relative(root, file);
  seen.add(file);
  for (const next of importsOf(file)) {
    const rest = seen.has(next) ? undefined : chainToForeignHelper(next, seen);
    if (rest !== undefined) return `${relative(root, file)} > ${rest}`;
  }
  return undefined;
}

describe('the test suites', () => {
  let listed: readonly { readonly file: string; readonly projectName: string }[];

  beforeAll(() => {
    const args = [join(root, 'node_modules/vitest/vitest.mjs'), 'list', '--filesOnly', '--json'];
    const output = execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
    listed = (JSON.parse(output) as typeof listed).map((entry) => ({ ...entry, file: join(entry.file) }));
  }, LISTING_MS_MAX);

  it('run every test file once, apart from the image tests, which have their own configuration', () => {
    const files = ['src', 'web', 'test']
      .flatMap((folder) =>
        readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((name) =>
          join(root, folder, name),
        ),
      )
      .filter((path) => path.endsWith('.test.ts') && !path.startsWith(join(root, 'test/deploy/image')));
    expect(listed.map(({ file }) => file).sort()).toEqual(files.sort());
  });

  it('keep helpers that need another program out of `npm test`', () => {
    const fast = listed.filter(({ projectName }) => projectName.startsWith('fast:'));
    expect(fast.length).toBeGreaterThan(0);
    expect(fast.flatMap(({ file }) => chainToForeignHelper(file) ?? [])).toEqual([]);
  });

  it('have every file that the short cluster run names', () => {
    expect([...SHORT_RUN, ...SHORT_BALANCED_RUN].filter((path) => !existsSync(join(root, path)))).toEqual([]);
  });

  it("take CI's cluster sample from the short run", () => {
    expect(SHORT_RUN).toEqual(expect.arrayContaining(SAMPLE_RUN));
  });

  it('would notice such a helper behind another one', () => {
    expect(FOREIGN_HELPERS.filter((path) => !existsSync(path))).toEqual([]);
    expect(chainToForeignHelper(join(root, 'test/system/nats/replicas.test.ts'))).toMatch(
      / > .*foreign\.ts$/,
    );
  });
});
