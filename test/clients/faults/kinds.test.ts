import { describe, expect, it } from 'vitest';
import { randomFrom } from '../../support/harness/random.ts';
import { scaled, seedOr } from '../../support/harness/switches.ts';
import { bodies, drain, HOUR_MS, PROTOCOLS, useRig, type Line } from './drivers.ts';

const rig = useRig();

async function sendAll(line: Line, ...texts: string[]): Promise<void> {
  for (const text of texts) await line.send(text);
}

function failure(work: Promise<unknown> | undefined): Promise<string> {
  return Promise.resolve(work).then(() => 'no error', String);
}

/** The messages that the fault events of a kind are about. */
function traced(kind: string): string[] {
  const events = rig().faultEvents();
  return events
    .filter(({ reason }) => reason?.startsWith(`injected ${kind} (`))
    .map(({ messageId }) => messageId);
}

describe.each(PROTOCOLS)('faults with $name', ({ open, refused, cut, ordered, exactlyOnce, autoAck }) => {
  describe.each(['entry', 'queue'] as const)('on the %s', (side) => {
    if (!exactlyOnce)
      it('duplicate delivers an acknowledged message again with the same id', async () => {
        const line = await open(rig());
        await rig().add({ channel: line[side], kind: 'duplicate', count: 1 });
        await line.send('a');
        const [first, second, ...more] = await drain(line);
        expect([first?.body, second?.body, more]).toEqual(['a', 'a', []]);
        expect(second?.id).toBe(first?.id);
        expect(traced('duplicate')).toEqual([first?.id]);
        await line.send('b');
        expect(await bodies(line)).toEqual(['b']);
        expect(rig().stats(line.queue).held).toBe(0);
      });

    it('delay holds a message back on the message clock, and keeps any promised order', async () => {
      const line = await open(rig());
      await rig().add({ channel: line[side], kind: 'delay', delayMs: HOUR_MS, count: 1 });
      await sendAll(line, 'a', 'b');
      await rig().advance(HOUR_MS / 2);
      expect(await bodies(line)).toEqual(ordered ? [] : ['b']);
      await rig().advance(HOUR_MS / 2);
      const late = await drain(line);
      expect(late.map(({ body }) => body)).toEqual(ordered ? ['a', 'b'] : ['a']);
      expect(traced('delay')).toEqual([late[0]?.id]);
    });

    if (!ordered)
      it('reorder lets the next message overtake, and releases a lone message', async () => {
        const line = await open(rig());
        await rig().add({ channel: line[side], kind: 'reorder', delayMs: HOUR_MS });
        await sendAll(line, 'a', 'b', 'c');
        const early = await drain(line);
        expect(early.map(({ body }) => body)).toEqual(['b', 'a']);
        await rig().advance(HOUR_MS);
        const late = await drain(line);
        expect(late.map(({ body }) => body)).toEqual(['c']);
        expect(traced('reorder')).toEqual([early[1]?.id, late[0]?.id]);
      });
  });

  if (ordered)
    it('reorder on all channels leaves the order alone', async () => {
      const line = await open(rig());
      await rig().add({ channel: '*', kind: 'reorder', delayMs: HOUR_MS });
      await sendAll(line, 'a', 'b', 'c');
      expect(await bodies(line)).toEqual(['a', 'b', 'c']);
      expect(rig().faultEvents()).toEqual([]);
    });

  it.each([
    ['error', refused, ['b']],
    ['disconnect', cut, ['b']],
    ['lose-response', cut, ['a', 'b']],
  ] as const)('%s fails a send', async (kind, error, stored) => {
    const line = await open(rig());
    await rig().add({ channel: line.entry, kind, count: 1 });
    expect(await failure(line.send('a'))).toMatch(error);
    await line.send('b');
    expect(await bodies(line)).toEqual(stored);
    const sent = rig().events.filter(({ event }) => event === 'published' || event === 'enqueued');
    const isStored = (id: string): boolean => sent.some(({ messageId }) => messageId === id);
    expect([...new Set(traced(kind))].map(isStored)).toEqual([kind === 'lose-response']);
  });

  it.each([
    ['error', refused],
    ['disconnect', cut],
    ['lose-response', cut],
  ] as const)('%s on a receive loses nothing', async (kind, error) => {
    const line = await open(rig());
    await rig().add({ channel: line.queue, kind, operation: 'receive', count: 1 });
    await line.send('a');
    // The response to a receive that removes its messages is never dropped.
    if (!autoAck || kind !== 'lose-response') expect(await failure(line.receive())).toMatch(error);
    await rig().advance(HOUR_MS);
    expect(await bodies(line)).toEqual(['a']);
  });

  if (!autoAck)
    it.each([
      ['error', refused, ['a']],
      ['disconnect', cut, ['a']],
      ['lose-response', cut, []],
    ] as const)('%s fails an acknowledgement', async (kind, error, again) => {
      const line = await open(rig());
      await rig().add({ channel: line.queue, kind, operation: 'ack', count: 1 });
      await line.send('a');
      const [message] = await line.receive();
      expect(await failure(message?.ack?.())).toMatch(error);
      expect(traced(kind)).toEqual([message?.id]);
      await rig().advance(HOUR_MS);
      expect(await bodies(line)).toEqual(again);
    });

  const seed = seedOr(26);
  it(`a mix of all kinds loses no confirmed message and breaks no promise (seed ${seed})`, async () => {
    const line = await open(rig());
    const random = randomFrom(seed);
    const chance = (probability: number) => ({ channel: '*', probability, seed: random.below(1e9) });
    for (const kind of ['duplicate', 'reorder'] as const) await rig().add({ ...chance(0.3), kind });
    await rig().add({ ...chance(0.2), kind: 'delay', delayMs: HOUR_MS });
    for (const kind of ['error', 'lose-response', 'disconnect'] as const)
      await rig().add({ ...chance(0.08), kind });
    const confirmed: string[] = [];
    const seen: string[] = [];
    const acknowledged = new Set<string>();
    const consume = async (): Promise<void> => {
      for (const { body, ack } of await line.receive()) {
        seen.push(body);
        if (exactlyOnce && acknowledged.has(body)) seen.push(`${body} after its acknowledgement`);
        await ack?.();
        acknowledged.add(body);
      }
    };
    const sent = Array.from({ length: scaled(40) }, (_, i) => String(i));
    for (const body of sent) {
      if ((await failure(line.send(body))) === 'no error') confirmed.push(body);
      if (random.chance(0.6)) await failure(consume());
      if (random.chance(0.15)) await rig().advance(HOUR_MS);
    }
    await rig().clear();
    await rig().advance(2 * HOUR_MS);
    while (rig().stats(line.queue).ready > 0) await consume();
    const firstSeen = [...new Set(seen)];
    expect(firstSeen).toEqual(expect.arrayContaining(confirmed));
    expect(sent).toEqual(expect.arrayContaining(firstSeen));
    if (ordered) expect(firstSeen).toEqual(sent.filter((body) => firstSeen.includes(body)));
    expect(rig().stats(line.queue).held).toBe(0);
  });
});
