// Reads the system calls of the commands that write files, and finds what a power cut could still lose when they report success.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { programArguments } from '../../support/broker/process.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { program } from '../../support/harness/foreign.ts';

const CALLS = '/^(open|mkdir|rename|link|p?write|f(data)?sync)';

/** The files and directories in `folder` that were changed and not synced afterwards. A store's lock and reserved space hold no data. */
function unsynced(calls: readonly string[], folder: string): readonly string[] {
  const changed = new Set<string>();
  const synchronous = new Set<string>();
  const relevant = calls.filter((call) => call.includes(folder) && !/\b(lock|reserve)\b/i.test(call));
  expect(relevant.length).toBeGreaterThan(0);
  for (const call of relevant) {
    const [, name = '', descriptor = '', file = ''] = /^\d+ +(\w+)\((\d+<(.*?)>)?/.exec(call) ?? [];
    if (name.endsWith('sync')) changed.delete(file);
    else if (name.includes('write')) {
      if (!synchronous.has(descriptor)) changed.add(file);
    } else if (call.includes('O_DSYNC')) synchronous.add(call.split(' = ').at(-1)!);
    else if (!name.startsWith('open') || call.includes('O_CREAT'))
      changed.add(dirname(call.split('"').at(-2)!));
  }
  return [...changed].filter((path) => path.startsWith(folder));
}

describe.skipIf(program('strace') === undefined)('a power cut', () => {
  const server = useServer();
  const folder = temporaryFolder();
  const polymq = `"${process.execPath}" ${programArguments().join(' ')}`;
  afterAll(() => folder.remove());
  beforeAll(async () => {
    const messages = ['one', 'two'].map((body) => ({
      channel: channelName('jobs'),
      body: Buffer.from(body),
    }));
    await server().broker.send(messages, { form: 'send', createMissing: true });
  });

  /** The successful system calls of a shell command, in the order in which they ended. */
  async function trace(command: string): Promise<readonly string[]> {
    const log = join(folder.path, 'trace');
    const env = {
      ...process.env,
      POLYMQ_API: urlOf(server(), 'api'),
      DIR: folder.path,
      UV_USE_IO_URING: '0',
    };
    const options = ['-fyz', '--seccomp-bpf', '-s', '64', '-e', `trace=${CALLS}`, '-o', log];
    await promisify(execFile)('strace', [...options, 'sh', '-c', command], { env });
    return readFileSync(log, 'utf8').split('\n');
  }

  it.each([
    'secure $DIR/a/b',
    'cluster init $DIR/c/d --hosts a,b,c',
    'backup $DIR/backup',
    'store import $DIR/backup --store-path $DIR/e/f --store-sync interval',
    'store export $DIR/export --store-path $DIR/e/f',
    'peek jobs > $DIR/output',
  ])('loses nothing after polymq %s', async (command) => {
    expect(unsynced(await trace(`${polymq} ${command}`), folder.path)).toEqual([]);
  });

  it('loses no message that polymq receive has removed from its queue', async () => {
    const calls = await trace(`${polymq} receive jobs > $DIR/received`);
    const acknowledged = calls.findIndex((call) => call.includes('/jobs/settle'));
    expect(acknowledged).toBeGreaterThan(0);
    expect(unsynced(calls.slice(0, acknowledged), folder.path)).toEqual([]);
  });

  it('could lose what a plain shell command has written', async () => {
    expect(unsynced(await trace('mkdir $DIR/g; echo text > $DIR/g/file'), folder.path)).toEqual(
      ['.', 'g', 'g/file'].map((name) => join(folder.path, name)),
    );
  });
});
