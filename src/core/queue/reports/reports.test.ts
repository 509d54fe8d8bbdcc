import { describe, expect, it } from 'vitest';
import { Journeys } from '../../../../test/support/console/journeys.ts';
import { message, named, Partitions } from '../../../../test/support/core/peer-brokers.ts';
import { BULK_EVENTS_MAX } from './reporting.ts';

const ACK = { settlement: { kind: 'ack' }, durable: true } as const;

async function observed(options = {}): Promise<{ p: Partitions; journeys: Journeys }> {
  const p = await Partitions.open(options);
  return { p, journeys: new Journeys(p.events) };
}

describe('the events of a queue', () => {
  it('report a delay, the expiry of a lease and the end of a TTL', async () => {
    const { p, journeys } = await observed();
    await p.queue('q', 1);
    await p
      .at(1)
      .send([message('q', 'a', { id: 'm', policy: { delayMs: 100, expirationMs: 1000 } })], { form: 'send' });
    await p.pass(100);
    const dispatchMode = { kind: 'lease', leaseMs: 300 } as const;
    await p.at(1).receive({ channel: named('q'), max: 1, waitMs: 0, dispatchMode, consumer: 'worker' });
    await p.pass(1000);
    expect(journeys.of('m')).toMatchObject([
      { event: 'published' },
      { event: 'enqueued', delayMs: 100 },
      { event: 'delivered', consumer: 'worker', attempt: 1 },
      { event: 'lease-expired', consumer: 'worker', heldMs: 300 },
      { event: 'expired', reason: 'its TTL ended 1100 ms after it was enqueued' },
    ]);
  });

  it('report the end of the retention period, and the deletion of the queue', async () => {
    const { p, journeys } = await observed();
    await p.queue('q', 1, { retentionMs: 1000 });
    await p.at(1).send([message('q', 'a', { id: 'old' })], { form: 'send' });
    await p.pass(1000);
    await p.at(1).send([message('q', 'a', { id: 'new' })], { form: 'send' });
    await p.at(1).change([{ do: 'delete-queue', channel: named('q') }]);
    expect(journeys.lines('old').at(-1)).toBe('expired q: it is older than the retention period of 1 s');
    expect(journeys.lines('new').at(-1)).toBe('dropped q: the queue was deleted');
  });

  it('begin at the next delivery for a message from before observation, also when it is read from disk', async () => {
    const p = await Partitions.open({ peekBytesMax: 0 });
    await p.queue('q', 1);
    await p.at(1).send([message('q', 'a', { id: 'm' })], { form: 'send' });
    const journeys = new Journeys(p.events);
    await p.at(1).settle({ tokens: await p.take('q'), ...ACK });
    expect(journeys.lines('m')).toEqual(['delivered q', 'acked q']);
  });

  it('do not give a slot the id of its earlier message after a pause in observation', async () => {
    const { p, journeys } = await observed();
    await p.queue('q', 1);
    await p.at(1).send([message('q', 'a', { id: 'first' })], { form: 'send' });
    journeys.detach();
    await p.at(1).settle({ tokens: await p.take('q'), ...ACK });
    await p.at(1).send([message('q', 'b', { id: 'second' })], { form: 'send' });
    const later = new Journeys(p.events);
    await p.take('q');
    expect(later.all).toMatchObject([{ event: 'delivered', messageId: 'second' }]);
  });

  it('are not repeated by replay', async () => {
    const { p, journeys } = await observed();
    await Promise.all([p.queue('q', 1), p.queue('gone', 1)]);
    await p.at(1).send([message('q', 'a'), message('gone', 'b')], { form: 'send' });
    await p.at(1).change([{ do: 'delete-queue', channel: named('gone') }]);
    const count = journeys.all.length;
    await p.crash(1);
    expect(await p.bodies('q')).toEqual(['a']);
    expect(journeys.all).toHaveLength(count);
  });

  it('are bounded for a large purge', async () => {
    const p = await Partitions.open();
    await p.queue('q', 1);
    const purged: string[] = [];
    p.events.attach(({ event, messageId, reason = '' }) => {
      if (event === 'purged') purged.push(messageId || reason);
    });
    for (const length of [BULK_EVENTS_MAX, 5])
      await p.at(1).send(
        Array.from({ length }, () => message('q', 'a')),
        { form: 'send' },
      );
    await p.at(1).purge(named('q'), { ready: true, delayed: true, inFlight: true });
    expect(new Set(purged).size).toBe(BULK_EVENTS_MAX + 1);
    expect(purged.at(-1)).toBe('the queue was purged; messages not listed singly: 5');
  });
});

describe('the events of a message that crosses partitions', () => {
  it('link a dead letter to its queue, and never name an outbox or a message group', async () => {
    const { p, journeys } = await observed();
    const groups = { subChannelMarks: ['.g.'] };
    await p.queue('q', 1, {
      ...groups,
      deadLetter: { target: { channel: named('dead') }, reasons: ['rejected'] },
    });
    await p.queue('dead', 2, groups);
    await p.at(1).send([message('q.g.a', 'a', { id: 'm' })], { form: 'send' });
    await p.at(1).settle({ tokens: await p.take('q'), settlement: { kind: 'reject' }, durable: true });
    expect(journeys.lines('m').slice(3)).toEqual([
      'nacked q: rejected without requeue',
      'dead-lettered q > dead: the consumer rejected it',
      'enqueued dead < q',
    ]);
    expect(journeys.all).toHaveLength(6);
  });

  it('report a send, a copy and a fan-out once each', async () => {
    const { p, journeys } = await observed();
    await Promise.all([p.queue('far', 2), p.log('log', 1)]);
    p.at(1).setFanOut(named('log'), [{ queue: named('far') }]);
    const provenance = { source: named('topic'), parentId: 'parent' };
    await p
      .at(1)
      .send([message('far', 'a', { id: 'sent' }), message('far', 'b', { id: 'copy', provenance })], {
        form: 'send',
      });
    await p.at(0).append([message('log', 'c', { id: 'event' })]);
    await p.pass();
    expect(journeys.lines('sent')).toEqual(['published far', 'enqueued far']);
    expect(journeys.lines('parent')).toEqual(['enqueued far < topic']);
    expect(journeys.lines('event')).toEqual(['published log', 'enqueued log', 'enqueued far < log']);
  });
});
