import { beforeEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import type { BusStream } from '../contract.ts';
import { BUS_LIMITS } from './bus-limits.ts';
import { BusStreams } from './bus-streams.ts';
import { STREAM_WINDOW_BYTES } from './bus-stream.ts';
import { FrameSender } from './frame-sender.ts';
import { decodeFrame, FrameKind, type Frame } from './frames.ts';
import type { Subjects } from './subjects.ts';

/** Two nodes and the network between them. Frames arrive in order, unless they are dropped. */
class Network {
  readonly clock = new ManualClock();
  /** Selects the frames to drop from now on. */
  loses: (frame: Frame) => boolean = () => false;
  readonly served: BusStream[] = [];
  readonly a = this.#node('a', () => this.b);
  readonly b = this.#node('b', () => this.a);
  readonly sent: Frame[] = [];
  readonly #ends: (() => void)[] = [];

  #node(self: string, peer: () => BusStreams): BusStreams {
    const publish = (_subject: string, head: Uint8Array, payload: Uint8Array): void => {
      const frame = decodeFrame(Buffer.concat([head, payload]));
      if (frame === undefined) throw new Error('no frame');
      this.sent.push(frame);
      if (this.loses(frame)) return;
      queueMicrotask(() => {
        if (frame.kind === FrameKind.open) peer().onOpen(frame);
        else peer().onFrame(frame);
      });
    };
    const subjects = { publish, payloadBytesMax: 1 << 20 } as Subjects;
    const stream = async (_from: unknown, served: BusStream): Promise<void> => {
      this.served.push(served);
      await new Promise<void>((resolve) => this.#ends.push(resolve));
    };
    return new BusStreams(
      new FrameSender(subjects, self, 'p'),
      () => ({ stream }),
      this.clock,
      () => Promise.resolve(),
    );
  }

  /** Opens a stream from node a to node b, and returns both ends. */
  async open(): Promise<readonly [BusStream, BusStream]> {
    const here = await this.a.open(1, { id: 'b' }, 'service');
    return [here, this.served.at(-1) as BusStream];
  }

  probes(): number {
    return this.sent.filter(({ kind }) => kind === FrameKind.probe).length;
  }

  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= BUS_LIMITS.probeMs) {
      this.clock.advance(BUS_LIMITS.probeMs);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

const IDLE_MS = BUS_LIMITS.probeMs * BUS_LIMITS.probesWhenIdle;
const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

describe('a stream between two nodes', () => {
  let network: Network;
  beforeEach(() => {
    network = new Network();
  });

  it('fails with its next chunk if the other node has dropped it unnoticed', async () => {
    const [here] = await network.open();
    network.loses = ({ kind }) => kind === FrameKind.fail;
    network.b.keepOnly([]);
    network.loses = () => false;
    const errors: unknown[] = [];
    here.read().catch((error: unknown) => errors.push(error));
    await here.write(Buffer.from('a'));
    await new Promise((resolve) => setImmediate(resolve));
    expect(errors).toMatchObject([{ kind: 'unavailable' }]);
  });

  it('fails with the first probe if its acceptance was lost', async () => {
    network.loses = ({ kind }) => kind === FrameKind.opened;
    const errors: unknown[] = [];
    network.open().catch((error: unknown) => errors.push(error));
    await network.pass(2 * BUS_LIMITS.probeMs);
    expect(errors).toMatchObject([{ kind: 'unavailable' }]);
  });

  it('stays open as long as no frame is lost', async () => {
    const [here, there] = await network.open();
    for (let i = 0; i < 20; i++) {
      await here.write(Buffer.from(`to ${i}`));
      await there.write(Buffer.from(`back ${i}`));
      if (i % 3 === 0) await network.pass(BUS_LIMITS.probeMs);
      expect(text(await there.read())).toBe(`to ${i}`);
      expect(text(await here.read())).toBe(`back ${i}`);
    }
    await network.pass(IDLE_MS * 2);
    expect(network.probes()).toBeGreaterThan(4);
    await here.write(Buffer.from('last'));
    expect(text(await there.read())).toBe('last');
  });

  it.each([
    ['the last data frame', FrameKind.data],
    ['a credit frame', FrameKind.credit],
  ])('fails at both ends when %s is lost and no later frame reveals the gap', async (_, kind) => {
    const [here, there] = await network.open();
    await here.write(Buffer.from('one'));
    expect(text(await there.read())).toBe('one');
    network.loses = (frame) => frame.kind === kind;
    // Large enough that the reader returns credit.
    const two = 'x'.repeat(STREAM_WINDOW_BYTES / 2);
    await here.write(Buffer.from(two));
    const read = there.read();
    // A lost credit frame does not affect the data that was already sent.
    if (kind === FrameKind.credit) expect(text(await read)).toBe(two);
    const failures = [here.read(), kind === FrameKind.credit ? there.read() : read].map((waiting) =>
      expect(waiting).rejects.toMatchObject({ kind: 'unavailable' }),
    );
    network.loses = () => false;
    await network.pass(BUS_LIMITS.probeMs * 2);
    await Promise.all(failures);
  });

  it('fails instead of ending cleanly when the last data frame before its end is lost', async () => {
    const [here, there] = await network.open();
    network.loses = (frame) => frame.kind === FrameKind.data;
    await here.write(Buffer.from('lost'));
    network.loses = () => false;
    here.end();
    await expect(there.read()).rejects.toMatchObject({ kind: 'unavailable' });
  });

  it('fails at both ends when an end frame is lost', async () => {
    const [here, there] = await network.open();
    await here.write(Buffer.from('one'));
    expect(text(await there.read())).toBe('one');
    network.loses = (frame) => frame.kind === FrameKind.end;
    here.end();
    const failures = [here, there].map((end) =>
      expect(end.read()).rejects.toMatchObject({ kind: 'unavailable' }),
    );
    await network.pass(BUS_LIMITS.probeMs * 2);
    await Promise.all(failures);
  });

  it('fails at the next probe if the frame that opens it was lost', async () => {
    const failures: unknown[] = [];
    network.loses = ({ kind }) => kind === FrameKind.open;
    network.open().catch((error: unknown) => failures.push(error));
    await network.pass(BUS_LIMITS.probeMs);
    expect(failures).toMatchObject([{ kind: 'unavailable' }]);
  });

  it('fails when the other node falls silent, but not while the stream is merely idle', async () => {
    const [here] = await network.open();
    const failures: unknown[] = [];
    here.read().catch((error: unknown) => failures.push(error));
    const silenceMs = BUS_LIMITS.probeMs * (BUS_LIMITS.probesUnansweredMax + 1);
    await network.pass(3 * silenceMs);
    expect(failures).toEqual([]);
    network.loses = () => true;
    await network.pass(silenceMs);
    expect(failures).toMatchObject([{ kind: 'unavailable', message: 'Node b is not responding' }]);
  });

  it('tells a node that is no member who thinks so, and not that it has left', async () => {
    const [here, there] = await network.open();
    network.a.keepOnly([{ id: 'a' }]);
    await expect(here.read()).rejects.toThrow('Node b has left the cluster');
    await expect(there.read()).rejects.toMatchObject({
      kind: 'unavailable',
      message: 'Node a does not count this node as a member',
    });
  });

  it('tells a node whose frames are lost who misses them', async () => {
    const [, there] = await network.open();
    const failure = there.read().catch((error: unknown) => error);
    network.loses = ({ sender }) => sender === 'b';
    await network.pass(BUS_LIMITS.probeMs * (BUS_LIMITS.probesUnansweredMax + 1));
    expect(await failure).toMatchObject({ message: 'Node a has not heard from this node for too long' });
  });

  it('can end in one direction and continue in the other', async () => {
    const [here, there] = await network.open();
    await here.write(Buffer.from('one'));
    here.end();
    expect(text(await there.read())).toBe('one');
    expect(await there.read()).toBeUndefined();
    await network.pass(IDLE_MS * 2);
    await there.write(Buffer.from('two'));
    there.end();
    expect(text(await here.read())).toBe('two');
    expect(await here.read()).toBeUndefined();
  });

  it.each(['a', 'b'] as const)(
    'fails when the other end (%s) has disappeared without notice',
    async (gone) => {
      const [here, there] = await network.open();
      await network.pass(IDLE_MS);
      const waiting = gone === 'a' ? there.read() : here.read();
      const failed = expect(waiting).rejects.toMatchObject({ kind: 'unavailable' });
      network.loses = () => true;
      const own = expect((gone === 'a' ? here : there).read()).rejects.toMatchObject({ kind: 'unavailable' });
      network[gone].failAll(new BrokerError('unavailable', 'the connection broke'));
      await own;
      network.loses = () => false;
      await network.pass(IDLE_MS);
      await failed;
    },
  );

  it('needs no probes when none is open, and few while it is idle', async () => {
    await network.pass(IDLE_MS * 4);
    expect(network.probes()).toBe(0);
    await network.open();
    await network.pass(IDLE_MS);
    const before = network.probes();
    await network.pass(IDLE_MS * 3);
    // Each end sends one probe in each idle period.
    expect(network.probes() - before).toBe(2 * 3);
  });
});
