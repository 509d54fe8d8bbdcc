import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BrokerError } from '../errors.ts';
import { World, expand, lease, log, on, queue, turn } from '../../../test/support/core/rewinding.ts';
import { TINY_PAGES } from '../../../test/support/core/tiny-pages.ts';

describe('rewinding a queue', () => {
  it('restores settled messages and replaces unsettled ones, in the order of the log', async () => {
    const world = await new World().open();
    await world.append('1', '2', '3', '4');
    const [first, second] = await world.receive();
    await world.broker.settle({ tokens: [second!], settlement: { kind: 'ack' } });
    const result = await world.rewind({ wants: (sequence) => sequence <= 3 });
    expect(result).toEqual({ restored: 1, kept: 2, removed: 1 });
    expect(world.broker.holds(first!)).toBe(false);
    await world.restart();
    expect(await world.drain()).toEqual(['1', '2', '3']);
  });

  it('applies the filter and the key again, and keeps ordered groups in order', async () => {
    const world = await new World().open();
    await world.append('1a', '2-', '3a', '4b');
    await world.broker.settle({ tokens: await world.receive(), settlement: { kind: 'ack' } });
    await world.append('5a');
    expect(await world.rewind({})).toMatchObject({ restored: 2, kept: 2 });
    const drained = await world.drain();
    expect(drained.filter((body) => body.endsWith('a'))).toEqual(['1a', '3a', '5a']);
    expect(drained.filter((body) => !body.endsWith('a'))).toEqual(['4b']);
  });

  it.each(['on its way', 'there'])(
    'leaves the delay to a message that is %s, also after a restart',
    async (where) => {
      const world = await new World().open();
      world.faults.holdCommits = where === 'on its way';
      const policy = { delayMs: 1000 };
      const sent = world.broker.send(
        [
          { channel: queue, body: Buffer.from('now') },
          { channel: queue, body: Buffer.from('later'), policy },
        ],
        { form: 'send' },
      );
      if (where === 'there') await sent;
      const rewound = world.rewind({});
      world.faults.holdCommits = false;
      world.journal?.commit();
      await Promise.all([sent, rewound]);
      for (let starts = 0; starts < 2; starts++) {
        expect(world.broker.queueStats(queue)).toMatchObject({ ready: 1, delayed: 1 });
        await world.restart();
      }
      expect(await world.drain()).toEqual(['now']);
      world.clock.advance(1000);
      expect(await world.drain()).toEqual(['later']);
    },
  );

  it('puts messages that are still being written after the restored ones', async () => {
    const world = await new World().open();
    await world.append('1a', '2a');
    await world.drain();
    world.faults.holdCommits = true;
    const late = world.append('3a');
    const rewound = world.rewind({});
    await Promise.resolve();
    world.faults.holdCommits = false;
    for (let i = 0; i < 5; i++) {
      world.journal?.commit();
      await Promise.resolve();
    }
    await Promise.all([late, rewound]);
    await world.restart();
    const [one] = await world.receive();
    // A requeued message keeps its place ahead of its successors.
    await world.broker.settle({
      tokens: [one!],
      settlement: { kind: 'nack', cause: 'failed', to: 'origin' },
    });
    expect(await world.drain()).toEqual(['1a', '2a', '3a']);
    // What was acknowledged under its new number is gone after the next start, too.
    await world.restart();
    expect(await world.drain()).toEqual([]);
  });

  it('changes nothing if it would restore more than its limit, which does not count those already in the queue', async () => {
    const world = await new World().open();
    await world.append('1', '2', '3', '4', '5');
    await world.broker.settle({
      tokens: (await world.receive()).slice(1, 4),
      settlement: { kind: 'ack' },
    });
    await expect(world.rewind({ restoreMax: 2 })).rejects.toMatchObject({ errorCode: 'rewind-too-large' });
    expect(world.broker.queueStats(queue)).toMatchObject({ ready: 0, inFlight: 2 });
    expect(await world.rewind({ restoreMax: 3 })).toEqual({ restored: 3, kept: 2, removed: 0 });
    expect(await world.drain()).toEqual(['1', '2', '3', '4', '5']);
  });

  it('keeps or drops messages that are not from the log, as requested', async () => {
    const world = await new World().open();
    await world.broker.send([{ channel: queue, body: Buffer.from('own') }], { form: 'send' });
    await world.append('1');
    await world.rewind({});
    expect(await world.drain()).toEqual(['own', '1']);
    await world.broker.send([{ channel: queue, body: Buffer.from('own') }], { form: 'send' });
    await world.rewind({ log: undefined, keeps: () => false });
    expect(await world.drain()).toEqual([]);
    await expect(world.rewind({ queue: on('none') })).rejects.toMatchObject({ kind: 'not-found' });
    await expect(world.rewind({ log: on('none') })).rejects.toMatchObject({ kind: 'not-found' });
  });

  it('recognises its copies when compaction is moving their bodies as it begins', async () => {
    const world = await new World({ cleanBelowShare: 0.9 }).open(1024);
    await world.append('1', '2');
    // Starts a new extent, which leaves the first one sparse.
    await world.append(`${'3'.repeat(900)}-`);
    world.faults.holdCommits = true;
    const moved = world.broker.checkpoint();
    while (world.broker.stats().checkpoints === 0) {
      world.journal?.commit();
      await turn();
    }
    const rewound = world.rewind({});
    await turn();
    world.faults.holdCommits = false;
    world.journal?.commit();
    await Promise.all([moved, rewound]);
    expect(world.broker.stats().cleanedBytes).toBeGreaterThan(0);
    expect(world.broker.copiesLeft(queue, log)).toEqual({ upTo: 3, runs: [1, 2] });
  });

  it('survives a failed commit', async () => {
    const world = await new World().open();
    await world.append('1');
    await world.drain();
    world.faults.failNextGroup = new BrokerError('unavailable', 'no disk');
    const rewound = world.rewind({});
    await world.append('2').catch(() => world.append('2'));
    await rewound;
    await world.restart();
    expect(await world.drain()).toEqual(['1', '2']);
  });

  it('keeps an incoming dead letter whose entry has to be written again', async () => {
    const world = await new World().open();
    const memory = on('memory');
    const deadLetter = { target: { channel: queue }, reasons: ['rejected'] } as const;
    const settings = { durable: false, deadLetter };
    await world.broker.change([{ do: 'create-queue', channel: memory, settings }]);
    await world.broker.send([{ channel: memory, body: Buffer.from('letter') }], { form: 'send' });
    const tokens = await world.broker.receive({ channel: memory, max: 1, waitMs: 0, dispatchMode: lease });
    world.faults.failNextGroup = new BrokerError('unavailable', 'no disk');
    await world.broker.settle({ tokens, settlement: { kind: 'reject' } });
    await turn();
    expect(world.faults.failNextGroup).toBeUndefined();
    await world.rewind({ log: undefined });
    await world.restart();
    expect(await world.drain()).toEqual(['letter']);
  });

  it('gives an early send that no consumer had credit for one sequence number, so its acknowledgement survives a restart', async () => {
    const world = await new World().open();
    const nobody = {
      credit: 0,
      dispatchMode: lease,
      onDeliveries: () => undefined,
      onCancel: () => undefined,
    };
    const consumer = world.broker.consume({ channel: queue, early: true, ...nobody });
    await turn();
    world.faults.holdCommits = true;
    const sent = world.broker.send([{ channel: queue, body: Buffer.from('m') }], {
      form: 'send',
      early: true,
    });
    const rewound = world.rewind({ log: undefined });
    await turn();
    world.faults.holdCommits = false;
    world.journal?.commit();
    await Promise.all([sent, rewound]);
    consumer.cancel();
    expect(await world.drain()).toEqual(['m']);
    await world.restart();
    expect(await world.drain()).toEqual([]);
  });

  it('accepts a deduplication id again if its message was lost before it was stored', async () => {
    const world = await new World().open();
    await world.broker.change([{ do: 'update-queue', channel: queue, settings: { dedupWindowMs: 60_000 } }]);
    const message = { channel: queue, body: Buffer.from('m'), dedupId: 'x' };
    world.faults.holdCommits = true;
    const lost = expect(world.broker.send([message], { form: 'send' })).rejects.toMatchObject({
      kind: 'unavailable',
    });
    const rewound = world.rewind({ log: undefined });
    await turn();
    world.faults.holdCommits = false;
    world.faults.failNextGroup = new BrokerError('unavailable', 'no disk');
    world.journal?.commit();
    await lost;
    expect(await world.broker.send([message], { form: 'send' })).toMatchObject([{ duplicate: false }]);
    await rewound;
    expect(await world.drain()).toEqual(['m']);
  });

  const step = fc.oneof(
    fc.record({ do: fc.constant('append' as const), keys: fc.array(fc.constantFrom('', 'a', 'b', '-')) }),
    fc.record({ do: fc.constantFrom('ack' as const, 'nack' as const), max: fc.integer({ min: 1, max: 4 }) }),
    fc.record({ do: fc.constant('rewind' as const), wanted: fc.array(fc.boolean(), { maxLength: 30 }) }),
    fc.record({ do: fc.constantFrom('restart' as const, 'checkpoint' as const, 'snapshot' as const) }),
  );

  // Once as a single slice, and once in slices that are smaller than almost every queue.
  it.each([1000, 3])(
    'leaves exactly what was asked for, whatever came before: slices of %i',
    async (most) => {
      await fc.assert(
        fc.property(fc.array(step, { maxLength: 25 }), async (steps) => {
          const world = await new World({ ...TINY_PAGES, rewindSliceMax: most }).open();
          const bodies: string[] = [];
          let held = new Set<number>();
          for (const s of steps) {
            if (s.do === 'append') {
              const added = s.keys.map((key, i) => `${bodies.length + i + 1}${key}`);
              await world.append(...added);
              for (const body of added)
                if (bodies.push(body) > 0 && !body.endsWith('-')) held.add(bodies.length);
            } else if (s.do === 'ack' || s.do === 'nack') {
              const taken = await world.receive(s.max);
              const settlement =
                s.do === 'ack' ? { kind: s.do } : ({ kind: s.do, to: 'origin', cause: 'failed' } as const);
              await world.broker.settle({ tokens: taken, settlement });
              for (const { message } of s.do === 'ack' ? taken : [])
                held.delete(parseInt(Buffer.from(message.body).toString(), 10));
            } else if (s.do === 'rewind') {
              const wants = (sequence: number): boolean => s.wanted[sequence % s.wanted.length] === true;
              await world.rewind({ wants });
              const all = bodies.map((_, i) => i + 1);
              held = new Set(all.filter((n) => wants(n) && bodies[n - 1]?.endsWith('-') === false));
            } else if (s.do === 'restart') await world.restart();
            else if (s.do === 'checkpoint') await world.broker.checkpoint();
            else {
              const { upTo, runs } = await world.broker.copiesLeft(queue, log);
              expect(upTo).toBe(bodies.length);
              expect(expand(runs)).toEqual([...held].sort((a, b) => a - b));
            }
          }
          const drained = await world.drain();
          const numbers = drained.map((body) => parseInt(body, 10));
          expect([...numbers].sort((a, b) => a - b)).toEqual([...held].sort((a, b) => a - b));
          for (const key of ['a', 'b']) {
            const own = drained.filter((body) => body.endsWith(key)).map((body) => parseInt(body, 10));
            expect(own).toEqual([...own].sort((a, b) => a - b));
          }
        }),
        { numRuns: 60 },
      );
    },
  );
});
