import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { finish, turn } from '../../../test/support/harness/finish.ts';
import { randomFrom, type Random } from '../../../test/support/harness/random.ts';
import { SimulatedConnection, SimulatedStream } from '../../../test/support/simulated/stream.ts';
import { Checkpoints } from './checkpoints.ts';
import { journalNames } from './names.ts';

const names = journalNames('sim', 0);
const START = { seq: 1, epoch: 0, end: 0 };

/** Opens successive leaders on one stream. */
class Rig {
  readonly clock = new ManualClock();
  readonly stream = new SimulatedStream();
  readonly #random: Random;

  constructor(seed = 1) {
    this.#random = randomFrom(seed);
  }

  connect(): SimulatedConnection {
    return new SimulatedConnection({ stream: this.stream, clock: this.clock, random: this.#random });
  }

  open(stream: SimulatedConnection): Checkpoints {
    return new Checkpoints({ stream, names, clock: this.clock, log: silentLog });
  }

  async leader(epoch: number, connection = this.connect()): Promise<Checkpoints> {
    const checkpoints = this.open(connection);
    await this.finish(checkpoints.load());
    await this.finish(checkpoints.takeOver(epoch));
    await this.finish(checkpoints.tidy());
    return checkpoints;
  }

  write(checkpoints: Checkpoints, position: number): Promise<void> {
    const text = Buffer.from(`state at ${position}`);
    return this.finish(
      checkpoints
        .write({ position, replay: START, extentBytes: 4096 }, Buffer.alloc(0), [text])
        .then(() => checkpoints.tidy()),
    );
  }

  async newest(): Promise<string | undefined> {
    const loaded = await this.finish(this.open(this.connect()).load());
    return loaded === undefined ? undefined : Buffer.from(loaded.data).toString();
  }

  finish<T>(work: Promise<T>): Promise<T> {
    return finish(this.clock, work);
  }

  pass(): Promise<void> {
    return turn(this.clock);
  }
}

describe('checkpoints in a stream', () => {
  it("are not reported as absent when the stream's leader, or every replica, lacks the head", async () => {
    const rig = new Rig();
    rig.stream.isReplicated = true;
    await rig.write(await rig.leader(1), 100);
    const seq = rig.stream.lastSeq;
    rig.stream.wrong.set(seq, { seq, subject: names.checkpoint('lost'), payload: Buffer.alloc(4) });
    rig.stream.wrongOneLeads = true;
    expect(await rig.newest()).toBe('state at 100');
    rig.stream.purge(names.head);
    await expect(rig.newest()).rejects.toThrow(/leads stream sim-checkpoint-0 is missing messages/);
  });

  it("are loaded and continued, whichever messages the stream's leader has lost", async () => {
    for (let seed = 1; seed <= 40; seed++) {
      const rig = new Rig(seed);
      rig.stream.isReplicated = true;
      const connection = rig.connect();
      // An older head then remains for the damaged replica to show.
      if (seed % 2 === 0) connection.purge = () => Promise.resolve();
      const first = await rig.leader(1, connection);
      for (const position of [100, 200]) await rig.write(first, position);
      rig.stream.truncate(randomFrom(seed));
      rig.stream.wrongOneLeads = true;
      expect(await rig.newest(), `seed ${seed}`).toBe('state at 200');
      const second = await rig.leader(2);
      expect(await rig.newest(), `seed ${seed}`).toBe('state at 200');
      await expect(rig.write(first, 250)).rejects.toMatchObject({ kind: 'unavailable' });
      await rig.write(second, 300);
      expect(await rig.newest(), `seed ${seed}`).toBe('state at 300');
    }
  });

  it('keep the parts of a head whose acknowledgement was lost, and accept later writes', async () => {
    const rig = new Rig();
    const connection = rig.connect();
    const leader = await rig.leader(1, connection);
    const publish = connection.publish.bind(connection);
    connection.publish = async (subject, payload, expected) => {
      const seq = await publish(subject, payload, expected);
      if (subject !== names.head) return seq;
      connection.isSevered = true;
      throw new Error('no answer');
    };
    await expect(rig.write(leader, 100)).rejects.toMatchObject({ kind: 'unavailable' });
    connection.isSevered = false;
    connection.publish = publish;
    expect(await rig.newest()).toBe('state at 100');
    await rig.write(leader, 200);
    expect(await rig.newest()).toBe('state at 200');
  });

  it('reject the writes of an earlier leader as soon as a new leader has taken over', async () => {
    const rig = new Rig();
    const first = await rig.leader(1);
    await rig.write(first, 100);
    const second = await rig.leader(2);
    await expect(rig.write(first, 50)).rejects.toMatchObject({ kind: 'unavailable' });
    await expect(rig.write(first, 50)).rejects.toMatchObject({ kind: 'unavailable' });
    expect(await rig.newest()).toBe('state at 100');
    await rig.write(second, 200);
    expect(await rig.newest()).toBe('state at 200');
    await expect(rig.finish(first.takeOver(1))).rejects.toMatchObject({ name: 'NewerLeaderError' });
  });

  it('of a newer leader survive when a leader that was paused during its takeover resumes', async () => {
    const rig = new Rig();
    await rig.write(await rig.leader(1), 100);
    const connection = rig.connect();
    const subjects = connection.subjects.bind(connection);
    const [paused, resumed] = [Promise.withResolvers<undefined>(), Promise.withResolvers<undefined>()];
    connection.subjects = async () => {
      paused.resolve(undefined);
      await resumed.promise;
      return subjects();
    };
    const second = rig.leader(2, connection);
    await rig.finish(paused.promise);
    const third = await rig.leader(3);
    for (const position of [200, 300]) await rig.write(third, position);
    resumed.resolve(undefined);
    await rig.finish(second);
    expect(await rig.newest()).toBe('state at 300');
  });

  it("of an earlier leader stay listed when NATS accepts their head together with the new leader's", async () => {
    for (let seed = 1; seed <= 40; seed++) {
      const rig = new Rig(seed);
      const first = await rig.leader(1);
      const second = rig.open(rig.connect());
      await rig.finish(second.load());
      const late = rig.write(first, 100).then(
        () => true,
        () => false,
      );
      for (let i = 0; i < seed % 20; i++) await rig.pass();
      await rig.finish(second.takeOver(2));
      const isListed = await late;
      const newest = await rig.newest();
      // Once its write has succeeded, the earlier leader removes the entries before the checkpoint.
      if (isListed) expect(newest, `seed ${seed}`).toBe('state at 100');
      await rig.write(second, 200);
      expect(await rig.newest(), `seed ${seed}`).toBe('state at 200');
    }
  });

  it('that were never listed are removed when the next leader takes over', async () => {
    const rig = new Rig();
    const connection = rig.connect();
    const leader = await rig.leader(1, connection);
    await rig.write(leader, 100);
    const publish = connection.publish.bind(connection);
    connection.publish = (subject, payload, expected) =>
      subject === names.head ? Promise.reject(new Error('ended')) : publish(subject, payload, expected);
    await expect(rig.write(leader, 200)).rejects.toMatchObject({ kind: 'unavailable' });
    const count = async (): Promise<number> => (await rig.finish(rig.connect().subjects())).length;
    expect(await count()).toBe(3);
    await rig.leader(2);
    expect(await count()).toBe(2);
    expect(await rig.newest()).toBe('state at 100');
  });

  it("that were never listed, or whose removal failed, are removed after the leader's next checkpoint", async () => {
    const rig = new Rig();
    const connection = rig.connect();
    const leader = await rig.leader(1, connection);
    const publish = connection.publish.bind(connection);
    const purge = connection.purge.bind(connection);
    for (let position = 100; position <= 900; position += 100) {
      connection.publish = (subject, payload, expected) =>
        subject === names.head && position % 200 === 0
          ? Promise.reject(new Error('no answer'))
          : publish(subject, payload, expected);
      connection.purge = position === 900 ? purge : () => Promise.reject(new Error('no answer'));
      await rig.write(leader, position).catch(() => undefined);
    }
    const left = (await rig.finish(rig.connect().subjects())).filter((subject) => subject !== names.head);
    expect(left).toHaveLength(2);
    expect(await rig.newest()).toBe('state at 900');
  });

  it('leave only one head in the stream, however many were written', async () => {
    const rig = new Rig();
    for (let epoch = 1; epoch <= 4; epoch++) {
      const leader = await rig.leader(epoch);
      for (let i = 1; i <= 3; i++) await rig.write(leader, epoch * 10 + i);
    }
    expect(rig.stream.messages.filter(({ subject }) => subject === names.head)).toHaveLength(1);
    expect(await rig.newest()).toBe('state at 43');
  });

  it('fall back to the older one if the newest is damaged, and fail to load if both are', async () => {
    const rig = new Rig();
    const leader = await rig.leader(1);
    await rig.write(leader, 100);
    await rig.write(leader, 200);
    const listed = (await rig.finish(rig.connect().subjects())).filter((subject) => subject !== names.head);
    rig.stream.purge(listed[1] ?? '');
    expect(await rig.newest()).toBe('state at 100');
    rig.stream.purge(listed[0] ?? '');
    await expect(rig.newest()).rejects.toMatchObject({ kind: 'internal' });
  });
});

describe('a checkpoint of 4 GiB', () => {
  it('is refused, because its checksum could not be verified, and the earlier one stays', async () => {
    const rig = new Rig();
    const checkpoints = await rig.leader(1);
    await rig.write(checkpoints, 10);
    // The refusal needs only the size. The index adds the last byte.
    const part = { byteLength: 2 ** 32 - 1 } as Uint8Array;
    const state = { position: 20, replay: START, extentBytes: 4096 };
    await expect(checkpoints.write(state, Buffer.alloc(1), [part])).rejects.toThrow('could not be read back');
    expect([checkpoints.oldest, await rig.newest()]).toEqual([10, 'state at 10']);
  });
});
