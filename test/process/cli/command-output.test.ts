import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { programArguments } from '../../support/broker/process.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';

describe.skipIf(process.platform !== 'linux')("a command's real output", () => {
  const server = useServer();
  const folder = temporaryFolder();
  afterAll(() => folder.remove());

  /** Runs a shell script in which `polymq` reports its exit code on standard error. */
  const shell = (script: string) =>
    promisify(execFile)(
      'sh',
      [
        '-c',
        `polymq() { "${process.execPath}" ${programArguments().join(' ')} "$@"; echo "exit $?" >&2; }; ${script}`,
      ],
      { env: { ...process.env, POLYMQ_API: urlOf(server(), 'api') } },
    );
  const fill = async (queue: string, count: number, bytes: number): Promise<void> => {
    const messages = Array.from({ length: count }, () => ({
      channel: channelName(queue),
      body: Buffer.alloc(bytes, 'x'),
    }));
    await server().broker.send(messages, { form: 'send', createMissing: true });
  };
  const ready = (queue: string) => server().broker.queueStats(channelName(queue))?.ready;

  it('loses no message on a full disk', async () => {
    await fill('full', 50, 10);
    expect((await shell('polymq receive full -n 50 > /dev/full')).stderr).toMatch(/ENOSPC.*\nexit 1\n$/);
    expect(ready('full')).toBe(50);
  });

  it('keeps a message of which only a part fitted', async () => {
    await fill('part', 1, 3_000_000);
    const file = join(folder.path, 'part');
    const { stderr } = await shell(`trap '' XFSZ; ulimit -f 4096; polymq receive part > ${file}`);
    expect(stderr).toMatch(/EFBIG.*\nexit 1\n$/);
    expect([readFileSync(file).length > 0, ready('part')]).toEqual([true, 1]);
  });

  it('keeps what head did not take', async () => {
    // These bodies are larger than a pipe's buffer, so the second cannot be written.
    await fill('head', 5, 2_000_000);
    expect(await shell('polymq receive head -n 5 | head -1 | wc -c')).toEqual({
      stdout: '2000001\n',
      stderr: 'exit 0\n',
    });
    expect(ready('head')).toBe(4);
  });

  it('reaches a pipe in full before the process exits', async () => {
    await fill('long', 100, 20_000);
    expect((await shell('polymq search long --json | wc -l')).stdout).toBe('100\n');
  });
});
