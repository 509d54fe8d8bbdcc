import { describe, expect, it } from 'vitest';
import type { Names } from './name-locks.ts';
import { NameLocks } from './name-locks.ts';

function tick(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

/** Starts changes that run until the test ends them, and records which are running. */
class Rig {
  readonly #locks = new NameLocks();
  readonly running: string[] = [];
  readonly #ends = new Map<string, (failed: boolean) => void>();
  readonly #done = new Map<string, Promise<void>>();

  start(name: string, names: Names): void {
    const done = this.#locks.run(names, async () => {
      this.running.push(name);
      const failed = await new Promise<boolean>((resolve) => this.#ends.set(name, resolve));
      this.running.splice(this.running.indexOf(name), 1);
      if (failed) throw new Error(name);
    });
    this.#done.set(name, done);
  }

  async end(name: string): Promise<void> {
    this.#ends.get(name)!(false);
    await this.#done.get(name);
    await tick();
  }

  async fail(name: string): Promise<void> {
    this.#ends.get(name)!(true);
    await expect(this.#done.get(name)).rejects.toThrow(name);
    await tick();
  }
}

describe('changes that lock names', () => {
  it('run concurrently when their names differ or their locks are shared', async () => {
    const rig = new Rig();
    rig.start('a', { exclusive: ['x'] });
    rig.start('b', { exclusive: ['y'] });
    rig.start('c', { exclusive: ['m'], shared: ['e'] });
    rig.start('d', { exclusive: ['n'], shared: ['e'] });
    await tick();
    expect(rig.running).toEqual(['a', 'b', 'c', 'd']);
  });

  it('wait for an earlier exclusive lock, and an exclusive lock waits for all earlier ones', async () => {
    const rig = new Rig();
    rig.start('first', { exclusive: [], shared: ['e'] });
    rig.start('second', { exclusive: [], shared: ['e'] });
    rig.start('writer', { exclusive: ['e'] });
    rig.start('behind', { exclusive: [], shared: ['e'] });
    await tick();
    expect(rig.running).toEqual(['first', 'second']);
    await rig.end('second');
    expect(rig.running).toEqual(['first']);
    await rig.end('first');
    expect(rig.running).toEqual(['writer']);
    await rig.end('writer');
    expect(rig.running).toEqual(['behind']);
  });

  it('wait for an exclusive lock even if the shared locks behind it have ended', async () => {
    const rig = new Rig();
    rig.start('old', { exclusive: ['q'] });
    rig.start('company', { exclusive: ['other'], shared: ['e'] });
    rig.start('writer', { exclusive: ['e', 'q'] });
    await tick();
    await rig.end('company');
    expect(rig.running).toEqual(['old']);
    await rig.end('old');
    expect(rig.running).toEqual(['writer']);
  });

  it('continue when an earlier change failed', async () => {
    const rig = new Rig();
    rig.start('first', { exclusive: ['x'] });
    rig.start('second', { exclusive: ['x'] });
    await tick();
    await rig.fail('first');
    expect(rig.running).toEqual(['second']);
  });

  it('take one exclusive lock on a name that they list several times', async () => {
    const rig = new Rig();
    rig.start('a', { exclusive: ['x', 'x'], shared: ['x'] });
    rig.start('b', { exclusive: [], shared: ['x'] });
    await tick();
    expect(rig.running).toEqual(['a']);
    await rig.end('a');
    expect(rig.running).toEqual(['b']);
  });
});
