import { spawn } from 'node:child_process';
import fs, { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { fencedFiles } from './fenced-files.ts';
import { writeAt } from '../files/files.ts';
import { lockDirectory } from './lock.ts';
import { nodeFiles } from '../files/node-files.ts';

let directory = '';

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'polymq-lock-'));
});

afterEach(() => rm(directory, { recursive: true }));

async function newestLock(): Promise<string> {
  const names = (await readdir(directory)).filter((name) => /^lock-\d+$/.test(name)).sort();
  return join(directory, names.at(-1) ?? '');
}

/** Rewrites the newest lock file as if somebody else had made it. */
async function pretend(fields: Record<string, unknown>): Promise<void> {
  const path = await newestLock();
  const holder = JSON.parse(await readFile(path, 'utf8')) as Record<string, unknown>;
  await writeFile(path, JSON.stringify({ ...holder, ...fields }));
}

describe('the lock of a store directory', () => {
  it('is refused while it is held, with an error that names the holder', async () => {
    const lock = await lockDirectory(directory);
    await expect(lockDirectory(directory)).rejects.toMatchObject({
      kind: 'precondition',
      message: expect.stringContaining(`in use by process ${process.pid}`) as string,
    });
    await lock.release();
    const again = await lockDirectory(directory);
    await again.release();
    await again.release();
  });

  it('goes to exactly one of many contenders', async () => {
    const results = await Promise.allSettled(Array.from({ length: 12 }, () => lockDirectory(directory)));
    const taken = results.filter((result) => result.status === 'fulfilled');
    expect(taken).toHaveLength(1);
    for (const { value } of taken) await value.release();
  });

  it('goes to exactly one of many contenders when the holder is dead', async () => {
    for (let round = 0; round < 5; round++) {
      const lock = await lockDirectory(directory);
      await pretend({ pid: 0x3fffffff });
      const results = await Promise.allSettled(Array.from({ length: 8 }, () => lockDirectory(directory)));
      const taken = results.filter((result) => result.status === 'fulfilled');
      expect(taken).toHaveLength(1);
      for (const { value } of taken) await value.release();
      await lock.release();
    }
  });

  it('is not kept by another process that has the id of the dead holder', async () => {
    const first = await lockDirectory(directory);
    await pretend({ started: '1' });
    await (await lockDirectory(directory)).release();
    await first.release();
  });

  it('is not held by an incomplete lock file', async () => {
    const first = await lockDirectory(directory);
    await writeFile(await newestLock(), '{"pid":');
    await (await lockDirectory(directory)).release();
    await first.release();
  });

  it('is free once its holder is killed', async () => {
    const script =
      "import('./src/journal/disk/lock/lock.ts').then((m) => m.lockDirectory(process.argv[1]))" +
      ".then(() => { console.log('locked'); setInterval(() => {}, 1000); })";
    const child = spawn(process.execPath, ['-e', script, directory], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    await new Promise((resolve) => child.stdout.once('data', resolve));
    await expect(lockDirectory(directory)).rejects.toMatchObject({ kind: 'precondition' });
    child.kill('SIGKILL');
    await new Promise((resolve) => child.once('exit', resolve));
    await (await lockDirectory(directory)).release();
  });

  it('leaves no old files behind', async () => {
    for (let i = 0; i < 4; i++) await (await lockDirectory(directory)).release();
    expect(await readdir(directory)).toEqual(['lock-00000004']);
  });
});

describe('the lock on a system without /proc, such as macOS', () => {
  beforeEach(() => {
    const missing = Object.assign(new Error('no such file'), { code: 'ENOENT' });
    for (const name of ['readFile', 'readlink'] as const) {
      const real = fs[name] as (...args: unknown[]) => Promise<never>;
      vi.spyOn(fs, name).mockImplementation((...args: unknown[]) =>
        String(args[0]).startsWith('/proc/') ? Promise.reject(missing) : real(...args),
      );
    }
  });

  it('is refused while its holder lives', async () => {
    const lock = await lockDirectory(directory);
    expect(JSON.parse(await readFile(await newestLock(), 'utf8'))).toMatchObject({ started: '', boot: '' });
    await expect(lockDirectory(directory)).rejects.toMatchObject({ kind: 'precondition' });
    await lock.release();
  });

  it.each([
    ['short', 'store'],
    ['longer than a socket path may be', 'store'.repeat(30)],
  ])("is not kept by a process that reuses the dead holder's id, when the path is %s", async (_, name) => {
    const store = join(directory, name);
    await mkdir(store);
    const first = await lockDirectory(store);
    const written = await readFile(join(store, 'lock-00000001'), 'utf8');
    await expect(lockDirectory(store)).rejects.toMatchObject({ kind: 'precondition' });
    await first.release();
    // This is what a crash leaves behind, and the id in it belongs to a running process.
    await writeFile(join(store, 'lock-00000001'), written);
    await (await lockDirectory(store)).release();
    expect(await readdir(store)).toEqual(['lock-00000002']);
  });
});

describe.each([
  { where: 'on another machine, or from before a restart', identity: { boot: 'another one' } },
  { where: 'in another container', identity: { namespace: 'pid:[1]', pid: 1 } },
])('the lock of a holder $where', ({ identity }) => {
  /** The holder's clock stands still unless a test moves it, which is how a dead or suspended process looks from outside. */
  async function holder(fields: object = { socket: 'unreachable.socket' }) {
    const clock = new ManualClock();
    const lock = await lockDirectory(directory, { clock, pause: () => Promise.resolve() });
    const idle = () => vi.waitFor(() => expect(clock.pending).toBe(1));
    await idle();
    await pretend({ ...identity, ...fields });
    const live = async (ms: number) => {
      clock.advance(ms);
      await idle();
    };
    return { clock, lock, lease: lock.lease!, live };
  }

  const contend = (pause: (ms: number) => Promise<unknown> = () => Promise.resolve()) =>
    lockDirectory(directory, { clock: new ManualClock(), pause });

  it('is kept while its socket answers', async () => {
    const { lock } = await holder({});
    await expect(contend()).rejects.toThrow('is in use by process');
    await lock.release();
  });

  it.each([{ socket: 'unreachable.socket' }, { socket: undefined }])(
    'follows its heartbeat when its socket is $socket',
    async (fields) => {
      const { lock, live } = await holder(fields);
      await expect(contend(live), 'is kept while it has a heartbeat').rejects.toThrow('is in use by process');
      const pause = vi.fn(() => Promise.resolve());
      await (await contend(pause)).release();
      expect(pause.mock.calls, 'is taken after five silent seconds').toEqual(Array(5).fill([1000]));
      await lock.release();
    },
  );

  it('is kept when the heartbeat comes just before the takeover', async () => {
    const { lock, lease, live } = await holder();
    const { link } = fs;
    vi.spyOn(fs, 'link').mockImplementationOnce((from, to) => live(1000).then(() => link(from, to)));
    let pauses = 0;
    await expect(contend(async (ms) => ++pauses > 5 && live(ms))).rejects.toThrow('is in use by process');
    await lease.confirm();
    await lock.release();
  });

  it('stops a holder that wakes up after the takeover from changing the store', async () => {
    const { clock, lock, lease } = await holder();
    const files = fencedFiles(nodeFiles, lease);
    const path = join(directory, 'segment');
    const file = await files.open(path, 'create');
    await writeAt(file, Buffer.from('old'), 0);

    const successor = await contend();
    vi.spyOn(clock, 'now').mockReturnValue(clock.now() + 5000);
    for (const change of [
      () => writeAt(file, Buffer.from('new'), 0),
      () => file.truncate(0),
      () => files.remove(path),
      () => files.rename(path, `${path}-2`),
      () => files.open(`${path}-3`, 'create'),
    ])
      await expect(change()).rejects.toThrow('was taken over by another process');
    expect(await readFile(path, 'utf8')).toBe('old');
    expect(await lease.lost).toContain(directory);
    await Promise.all([file.close(), lock.release(), successor.release()]);
  });

  it('does not report a write as done when the takeover came during it', async () => {
    const { clock, lock, lease } = await holder();
    const real = await nodeFiles.open(join(directory, 'segment'), 'create');
    const write = vi.spyOn(real, 'write').mockReturnValue();
    const file = await fencedFiles({ ...nodeFiles, open: async () => real }, lease).open('', 'create');
    const written = writeAt(file, Buffer.from('late'), 0);
    const successor = await contend();
    vi.spyOn(clock, 'now').mockReturnValue(clock.now() + 5000);
    write.mock.calls[0]![3](null);
    await expect(written).rejects.toThrow('was taken over by another process');
    await Promise.all([file.close(), lock.release(), successor.release()]);
  });

  it('lets a holder that wakes up without a takeover go on', async () => {
    const { clock, lock, lease } = await holder();
    const file = await fencedFiles(nodeFiles, lease).open(join(directory, 'segment'), 'create');
    vi.spyOn(clock, 'now').mockReturnValue(clock.now() + 3_600_000);
    await writeAt(file, Buffer.from('new'), 0);
    expect(await readFile(join(directory, 'segment'), 'utf8')).toBe('new');
    await Promise.all([file.close(), lock.release()]);
  });

  it('is taken at once from a dead holder of version 0.1.0, which has no heartbeat', async () => {
    const { lock } = await holder({ socket: 'unreachable.socket', beat: undefined, host: undefined });
    await (await contend(() => Promise.reject(new Error('must not wait')))).release();
    await lock.release();
  });
});
