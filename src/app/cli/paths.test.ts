import { existsSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../../test/support/harness/folder.ts';
import { ManualClock } from '../../base/clock.ts';
import { startPolymq } from '../start.ts';
import { runProgram } from './program.ts';

let folder: ReturnType<typeof temporaryFolder>;
let bad: readonly (readonly [path: string, reason: string])[];
beforeEach(() => {
  folder = temporaryFolder();
  const at = (name: string): string => join(folder.path, name);
  writeFileSync(at('file'), 'hello');
  mkdirSync(at('directory'));
  symlinkSync('loop', at('loop'));
  bad = [
    [at('nothing'), 'no such file or directory (ENOENT)'],
    [at('file/x'), 'not a directory (ENOTDIR)'],
    [at('loop'), 'too many symbolic links encountered (ELOOP)'],
  ];
});
afterEach(() => folder.remove());

async function run(
  args: readonly string[],
  environment: Record<string, string> = {},
): Promise<readonly [code: number, error: string]> {
  let error = '';
  const code = await runProgram(args, {
    environment,
    out: () => undefined,
    error: (text) => (error += text),
    input: () => Readable.from([]),
    clock: new ManualClock(),
  });
  return [code, error];
}

const directory = (): readonly [string, string] => [
  join(folder.path, 'directory'),
  'illegal operation on a directory (EISDIR)',
];
const file = (): string => join(folder.path, 'file');

// Windows has other error codes for these paths.
describe.skipIf(process.platform === 'win32')(
  'an unusable path on the command line is reported with only the path and the reason',
  () => {
    it.each(['verify', 'repair'])('polymq store %s', async (command) => {
      for (const [path, reason] of [...bad, [file(), 'not a directory (ENOTDIR)'] as const])
        expect(await run(['store', command, path])).toEqual([
          1,
          `polymq: ${path} cannot be read: ${reason}\n`,
        ]);
      const [path] = directory();
      expect(await run(['store', command, path])).toEqual([1, `polymq: there is no store in ${path}\n`]);
    });

    it('--config and POLYMQ_CONFIG', async () => {
      for (const [path, reason] of [...bad, directory()]) {
        const refusal = `${path} cannot be read: ${reason}\n`;
        expect(await run(['config', '--config', path])).toEqual([2, `polymq: --config: ${refusal}`]);
        expect(await run(['config'], { POLYMQ_CONFIG: path })).toEqual([
          2,
          `polymq: POLYMQ_CONFIG: ${refusal}`,
        ]);
      }
    });

    it('--ca, --cert and --key', async () => {
      const list = ['queues', 'list', '--api', 'https://127.0.0.1:1'];
      const half = join(folder.path, 'half.pem');
      writeFileSync(half, '-----BEGIN CERTIFICATE-----\nhalf\n');
      for (const [path, reason] of [...bad, directory()]) {
        const refusal = `${path} cannot be read: ${reason}\n`;
        expect(await run([...list, '--ca', path])).toEqual([2, `polymq: --ca: ${refusal}`]);
        expect(await run([...list, '--cert', path, '--key', file()])).toEqual([
          2,
          `polymq: --cert: ${refusal}`,
        ]);
        expect(await run([...list, '--cert', half, '--key', path])).toEqual([2, `polymq: --key: ${refusal}`]);
      }
      const no = (option: string): string => `polymq: ${option}: ${file()} is not in PEM format`;
      expect(await run([...list, '--ca', file()])).toEqual([2, expect.stringContaining(no('--ca'))]);
      expect(await run([...list, '--cert', file(), '--key', file()])).toEqual([
        2,
        expect.stringContaining(no('--cert')),
      ]);
      const [code, error] = await run([...list, '--cert', half, '--key', half]);
      expect([code, error]).toEqual([
        2,
        expect.stringMatching(
          /^polymq: Cannot set up TLS with the files given in --ca, --cert and --key: .*\n$/,
        ),
      ]);
    });

    it('polymq send --file', async () => {
      for (const [path, reason] of [...bad, directory()]) {
        const sent = await run(['send', 'q', '--api', 'http://127.0.0.1:1', '--file', path]);
        expect(sent).toEqual([1, `polymq: --file: ${path} cannot be read: ${reason}\n`]);
      }
    });

    it('polymq store import, which leaves no store behind', async () => {
      const store = join(folder.path, 'store');
      for (const [path, reason] of [...bad, [directory()[0], 'it is a directory'] as const]) {
        const imported = await run(['store', 'import', path], { STORE_PATH: store });
        expect(imported).toEqual([1, `polymq: ${path} cannot be read: ${reason}\n`]);
      }
      expect(existsSync(store)).toBe(false);
    });

    it('polymq store export', async () => {
      const store = join(folder.path, 'store');
      await (await startPolymq({ config: { api: { port: 0 }, store: { path: store } } })).stop(0);
      const [, behindAFile] = bad;
      for (const [path, reason] of [
        behindAFile as (typeof bad)[number],
        [file(), 'file already exists (EEXIST)'],
        [join(folder.path, 'nothing/out'), 'no such file or directory (ENOENT)'],
      ] as const) {
        const exported = await run(['store', 'export', path], { STORE_PATH: store });
        expect(exported).toEqual([1, `polymq: ${path} cannot be written: ${reason}\n`]);
      }
    });
  },
);

describe('a store that is not there', () => {
  it('is not exported, and not made', async () => {
    const out = join(folder.path, 'out');
    for (const path of [join(folder.path, 'nothing'), directory()[0]]) {
      const exported = await run(['store', 'export', out], { STORE_PATH: path });
      expect(exported).toEqual([1, `polymq: STORE_PATH: there is no store in ${path}\n`]);
    }
    expect([...readdirSync(folder.path)].sort()).toEqual(['directory', 'file', 'loop']);
  });
});

describe('STORE_PATH', () => {
  it('that cannot be made is refused by name', async () => {
    symlinkSync('nowhere', join(folder.path, 'link'));
    for (const path of [
      file(),
      join(folder.path, 'file/x'),
      join(folder.path, 'loop'),
      join(folder.path, 'link/x'),
    ]) {
      const start = startPolymq({ config: { api: { port: 0 }, store: { path } } });
      await expect(start).rejects.toThrow(`STORE_PATH: Cannot write to the store directory ${path}: `);
    }
  });
});
