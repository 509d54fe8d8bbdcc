import { describe, expect, it, vi } from 'vitest';
import { event, Inbox, listen, service } from '../../../test/support/core/live.ts';
import { quietTurns } from '../../../test/support/harness/turns.ts';
import { silentLog } from '../../base/log.ts';
import type { ChannelName } from '../channel-name.ts';
import { LIVE_LIMITS } from './limits.ts';
import type { LiveMessage } from './types.ts';

describe('events', () => {
  it('reach every subscriber whose pattern matches, with the time at which the broker accepted them', () => {
    const { live, clock } = service();
    const [exact, one, rest, other] = ['a.b', 'a.*', 'a.>', 'b'].map((pattern) => listen(live, pattern));
    expect(live.publish(event('a.b', '1'))).toBe(3);
    expect(live.publish(event('a.b.c', '2'))).toBe(1);
    expect(live.publish(event('z'))).toBe(0);
    expect([exact?.bodies, one?.bodies, rest?.bodies, other?.bodies]).toEqual([['1'], ['1'], ['1', '2'], []]);
    expect(exact?.messages[0]).toMatchObject({ channel: 'a.b', sentAt: clock.now() });
  });

  it('reach many subscribers in several turns when they are large, in order and without a drop', async () => {
    const { live } = service();
    let now = performance.now();
    vi.spyOn(performance, 'now').mockImplementation(() => (now += 1));
    const inboxes = Array.from({ length: 40 }, () => listen(live, 'a'));
    const large = (id: number, bytes: number) => ({ ...event('a'), id: `${id}`, body: Buffer.alloc(bytes) });
    live.publish(large(0, 200_000));
    expect(inboxes.at(-1)?.messages).toEqual([]);
    // Together they exceed a subscriber's buffer.
    for (const id of [1, 2, 3]) live.publish(large(id, LIVE_LIMITS.waitingBytesMax / 2));
    await quietTurns(2);
    for (const { messages } of inboxes) expect(messages.map(({ id }) => id)).toEqual(['0', '1', '2', '3']);
    expect(live.stats().dropped).toBe(0);
  });

  it('reach one member of each group', () => {
    const { live } = service();
    const members = [listen(live, 'a', 'g'), listen(live, 'a', 'g'), listen(live, 'a', 'g')];
    const second = listen(live, 'a', 'h');
    const alone = listen(live, 'a');
    for (let i = 0; i < 9; i++) live.publish(event('a', String(i)));
    expect(members.map(({ messages }) => messages.length)).toEqual([3, 3, 3]);
    expect(second.messages).toHaveLength(9);
    expect(alone.messages).toHaveLength(9);
  });

  it('skip a member that has no room while another has', () => {
    const { live } = service();
    const [slow, quick] = [listen(live, 'a', 'g'), listen(live, 'a', 'g')];
    slow.open = false;
    for (let i = 0; i < 4; i++) live.publish(event('a'));
    expect(quick.messages).toHaveLength(4);
  });

  it('are buffered in order for a slow subscriber, and delivered when it reads again', () => {
    const { live } = service();
    const sink = new Inbox<LiveMessage>();
    const subscription = live.subscribe({ pattern: 'a', group: '', sink });
    sink.open = false;
    for (let i = 0; i < 3000; i++) live.publish(event('a', String(i)));
    sink.open = true;
    live.publish(event('a', '3000'));
    expect(sink.messages).toHaveLength(0);
    subscription.resume();
    live.publish(event('a', '3001'));
    expect(sink.bodies).toEqual(Array.from({ length: 3002 }, (_, i) => String(i)));
    expect(live.stats()).toMatchObject({ published: 3002, delivered: 3002, dropped: 0 });
  });

  it('are dropped, counted and logged once when a full subscriber reads nothing for the grace period', () => {
    const warnings: string[] = [];
    const log = { ...silentLog, warn: (message: string) => void warnings.push(message) };
    const { live, clock } = service({ log });
    const sink = new Inbox<LiveMessage>();
    const subscription = live.subscribe({ pattern: 'a', group: '', sink });
    sink.open = false;
    for (let i = 0; i < LIVE_LIMITS.bufferMessages; i++) live.publish(event('a', String(i)));
    clock.advance(LIVE_LIMITS.graceMs - 1);
    live.publish(event('a', 'within the grace'));
    clock.advance(1);
    live.publish(event('a', 'dropped'));
    live.publish(event('a', 'dropped'));
    expect(live.stats().dropped).toBe(2);
    expect(warnings).toHaveLength(1);
    sink.open = true;
    subscription.resume();
    expect(sink.bodies.slice(-2)).toEqual(['99', 'within the grace']);
    expect(sink.messages).toHaveLength(LIVE_LIMITS.bufferMessages + 1);
    live.publish(event('a', 'again'));
    expect(sink.bodies.at(-1)).toBe('again');
  });

  it('are always buffered up to the number that the sink sets', () => {
    const { live, clock } = service();
    const sink = Object.assign(new Inbox<LiveMessage>(), { bufferMessages: 2, open: false });
    live.subscribe({ pattern: 'a', group: '', sink });
    live.publish(event('a'));
    clock.advance(LIVE_LIMITS.graceMs);
    live.publish(event('a'));
    expect(live.stats().dropped).toBe(0);
    live.publish(event('a'));
    expect(live.stats().dropped).toBe(1);
  });

  it('are buffered up to a byte limit for each subscriber', () => {
    const { live } = service();
    const sink = listen(live, 'a');
    sink.open = false;
    const big = { ...event('a'), body: Buffer.alloc(LIVE_LIMITS.waitingBytesMax - 10) };
    live.publish(big);
    live.publish({ ...event('a'), body: Buffer.alloc(11) });
    expect(live.stats().dropped).toBe(1);
  });

  it('that wait for a member that leaves go to the rest of its group', () => {
    const { live } = service();
    const slow = new Inbox<LiveMessage>();
    const leaving = live.subscribe({ pattern: 'a', group: 'g', sink: slow });
    slow.open = false;
    live.publish(event('a', '1'));
    live.publish(event('a', '2'));
    const quick = listen(live, 'a', 'g');
    leaving.cancel();
    leaving.cancel();
    expect(quick.bodies).toEqual(['1', '2']);
    expect(live.stats().subscribers).toBe(1);
  });

  it('follow aliases on both sides', () => {
    const { live } = service({ resolve: (name) => (name === 'other' ? 'real' : name) });
    const [byAlias, byName] = [listen(live, 'other'), listen(live, 'real')];
    live.publish(event('other'));
    live.publish(event('real'));
    expect([byAlias.messages.length, byName.messages.length]).toEqual([2, 2]);
  });

  it('refuse invalid names and patterns', () => {
    const { live } = service();
    expect(() => live.publish(event('a.*'))).toThrow(/wild|contain/);
    expect(() => listen(live, 'a.>.b')).toThrow(/a wildcard must be/);
  });

  it('are counted again for a channel whose stats were dropped', () => {
    const { live } = service();
    live.publish(event('a'));
    live.forget('events', 'a' as ChannelName);
    expect(live.activity('events')).toEqual([]);
    live.publish(event('a'));
    expect(live.activity('events')).toMatchObject([{ channel: 'a', inMessages: 1 }]);
  });

  it('are counted in the stats of their channels', () => {
    const { live, clock } = service();
    listen(live, 'a');
    listen(live, 'a.*');
    live.publish(event('a', '12345'));
    live.publish(event('b'));
    expect(live.activity('events')).toEqual([
      expect.objectContaining({
        channel: 'a',
        lastAt: clock.now(),
        inMessages: 1,
        inBytes: 5,
        outMessages: 1,
        outBytes: 5,
        subscribers: 1,
      }),
      expect.objectContaining({ channel: 'b', inMessages: 1, outMessages: 0, subscribers: 0 }),
    ]);
  });
});
