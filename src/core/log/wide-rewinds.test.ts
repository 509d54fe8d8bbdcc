import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { World, ended, lease, log, numbered, on, queue, turn } from '../../../test/support/core/rewinding.ts';

describe('a wide rewind', () => {
  const EVENTS = 1000;
  const SLICE = 10;

  it('yields to other work, and is still atomic', async () => {
    const world = await new World({ rewindSliceMax: SLICE }).open();
    await world.broker.change([{ do: 'create-queue', channel: on('other') }]);
    await world.append(...numbered(EVENTS));
    await world.drain();
    let isOver = false;
    const rewound = world.rewind({}).finally(() => (isOver = true));
    let turns = 0;
    let sent = 0;
    const appended: string[] = [];
    while (!isOver) {
      await turn();
      turns++;
      if (turns % 20 !== 0) continue;
      // Other requests are served in the tick in which they are made.
      await world.broker.send([{ channel: on('other'), body: Buffer.from('x') }], { form: 'send' });
      const [other] = await world.broker.receive({
        channel: on('other'),
        max: 1,
        waitMs: 0,
        dispatchMode: lease,
      });
      expect(await world.broker.settle({ tokens: [other!], settlement: { kind: 'ack' } })).toEqual({
        refused: [],
      });
      sent++;
      appended.push(String(EVENTS + appended.length + 1));
      await world.append(appended.at(-1)!);
      expect(await world.receive(1)).toEqual([]);
    }
    expect(await rewound).toMatchObject({ restored: EVENTS, removed: 0 });
    // The events are scanned, staged and enqueued in slices, one per tick.
    expect(turns).toBeGreaterThanOrEqual((3 * EVENTS) / SLICE);
    expect(sent).toBeGreaterThan(10);
    const expected = [...numbered(EVENTS), ...appended];
    expect(world.broker.queueStats(queue)).toMatchObject({ ready: expected.length, inFlight: 0 });
    await world.restart();
    expect(world.broker.queueStats(queue)).toMatchObject({ ready: expected.length });
    expect(await world.drain()).toEqual(expected);
  });

  it("removes the queue's messages, including leased ones, one slice per tick", async () => {
    const world = await new World({ rewindSliceMax: SLICE }).open();
    await world.append(...numbered(200));
    const held = await world.receive(50);
    const rewound = world.rewind({ wants: (sequence) => sequence > 150 });
    // Acknowledged before the rewind reaches it. It is removed either way.
    await world.broker.settle({ tokens: held.slice(0, 1), settlement: { kind: 'ack' } });
    expect(await rewound).toMatchObject({ kept: 50, restored: 0 });
    const late = await world.broker.settle({ tokens: held.slice(1, 3), settlement: { kind: 'ack' } });
    expect(late.refused).toEqual([0, 1]);
    // Their deadlines were removed too.
    world.clock.advance(120_000);
    expect(world.broker.queueStats(queue)).toMatchObject({ ready: 50, inFlight: 0 });
    expect(await world.drain()).toEqual(numbered(200).slice(150));
    expect(world.broker.stats()).toMatchObject({ messages: 0 });
  });

  it('does not restore a message that is settled while it runs, also after a restart', async () => {
    const world = await new World({ rewindSliceMax: SLICE }).open();
    await world.append(...numbered(200));
    const held = await world.receive(200);
    const rewound = world.rewind({ wants: (_sequence, _storedAt, isHeld) => isHeld });
    const settled: string[] = [];
    for (let at = 0; at < 200; at++) {
      const tokens = held.slice(at, at + 1);
      const { refused } = await world.broker.settle({ tokens, settlement: { kind: 'ack' }, durable: true });
      if (refused.length === 0) settled.push(String(at + 1));
      await turn();
    }
    expect(settled.length).toBeGreaterThan(5);
    expect(await rewound).toMatchObject({ kept: 200 - settled.length, restored: 0 });
    const left = numbered(200).filter((body) => !settled.includes(body));
    expect(world.broker.queueStats(queue)).toMatchObject({ ready: left.length });
    await world.restart();
    expect(await world.drain()).toEqual(left);
  });

  it('keeps dead letters that cannot leave while it is under way', async () => {
    const world = await new World({ rewindSliceMax: SLICE }).open();
    const deadLetter = { target: { route: 'nobody:knows' }, reasons: ['rejected'] } as const;
    await world.broker.change([{ do: 'update-queue', channel: queue, settings: { deadLetter } }]);
    await world.append(...numbered(60));
    const held = await world.receive(60);
    const rewound = world.rewind({ wants: (_sequence, _storedAt, isHeld) => isHeld });
    // Each is being moved between two queues while its body is read.
    const { journal } = world;
    const read = journal!.read.bind(journal);
    journal!.read = async (...args) => {
      for (let i = 0; i < 10; i++) await turn();
      return read(...args);
    };
    await turn();
    for (let at = 59; at >= 0; at--) {
      void world.broker.settle({ tokens: held.slice(at, at + 1), settlement: { kind: 'reject' } });
      if (at % 4 === 0) await turn();
    }
    await ended(world, rewound);
    world.clock.advance(1000);
    expect((await world.drain()).sort()).toEqual(numbered(60).sort());
  });

  it('ends with its queue, and leaves nothing behind', async () => {
    const world = await new World({ rewindSliceMax: SLICE }).open();
    await world.append(...numbered(200));
    const rewound = world.rewind({});
    for (let i = 0; i < 30; i++) await turn();
    await world.broker.change([{ do: 'delete-queue', channel: queue }]);
    await expect(rewound).rejects.toMatchObject({ kind: 'not-found' });
    const { bytes = 0 } = world.broker.logStats(log) ?? {};
    expect(world.broker.stats()).toMatchObject({ messages: 0, liveBytes: bytes });
    await world.restart();
    expect(world.broker.stats()).toMatchObject({ messages: 0, liveBytes: bytes });
  });

  it('is purged completely, and waits for the previous rewind', async () => {
    const world = await new World({ rewindSliceMax: SLICE }).open();
    await world.append(...numbered(100));
    const first = world.rewind({ wants: (sequence) => sequence % 2 === 0 });
    const second = world.rewind({ wants: (sequence) => sequence % 5 === 0 });
    const purged = world.broker.purge(queue, { ready: true, delayed: true, inFlight: true });
    expect(await first).toMatchObject({ kept: 50, removed: 50 });
    expect(await second).toMatchObject({ restored: 10, kept: 10, removed: 40 });
    expect(await purged).toMatchObject({ ready: 20 });
    await world.restart();
    expect(await world.drain()).toEqual([]);
  });

  it('is applied completely or not at all, whenever the power fails', async () => {
    await fc.assert(
      fc.property(
        fc.record({
          keys: fc.array(fc.constantFrom('', 'a', 'b', '-'), { minLength: 10, maxLength: 60 }),
          settled: fc.nat(20),
          turns: fc.nat(60),
          seed: fc.nat(),
          checkpoint: fc.boolean(),
        }),
        async ({ keys, settled, turns, seed, checkpoint }) => {
          const world = await new World({ rewindSliceMax: 4 }).open();
          const bodies = keys.map((key, i) => `${i + 1}${key}`);
          await world.append(...bodies);
          const shown = bodies.filter((body) => !body.endsWith('-'));
          const tokens = (await world.receive(settled + 1)).slice(0, settled);
          const gone = new Set(tokens.map(({ message }) => Buffer.from(message.body).toString()));
          await world.broker.settle({ tokens, settlement: { kind: 'ack' }, durable: true });
          if (checkpoint) await world.broker.checkpoint();
          const wants = (sequence: number): boolean => sequence % 3 !== 0;
          const rewound = world.rewind({ wants });
          const state: { isOver: boolean } = { isOver: false };
          // The caller may never learn the outcome.
          rewound.then(
            () => (state.isOver = true),
            () => undefined,
          );
          for (let i = 0; i < turns && !state.isOver; i++) await turn();
          // A checkpoint taken during the rewind must not contain half of it.
          if (checkpoint) await world.broker.checkpoint();
          const wasOver = state.isOver;
          await world.crash(seed);
          const drainable = async (): Promise<string[]> => {
            world.clock.advance(120_000);
            return (await world.drain()).sort((a, b) => parseInt(a, 10) - parseInt(b, 10));
          };
          const before = shown.filter((body) => !gone.has(body));
          const after = shown.filter((body) => wants(parseInt(body, 10)));
          const found = await drainable();
          if (wasOver || found.join() !== before.join()) expect(found).toEqual(after);
          // What the crash left of it does not affect the next rewind.
          await world.rewind({});
          await world.restart();
          expect(await drainable()).toEqual(shown);
          const { bytes = 0 } = world.broker.logStats(log) ?? {};
          expect(world.broker.stats()).toMatchObject({ messages: 0, liveBytes: bytes, subChannels: 0 });
        },
      ),
      { numRuns: 100 },
    );
  });
});
