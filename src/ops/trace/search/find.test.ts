import { describe, expect, it } from 'vitest';
import { MemoryNodes } from '../../../../test/support/cluster/memory-nodes.ts';
import { channelName } from '../../../core/channel-name.ts';
import { MessageEvents, type MessageEvent } from '../../../core/ports/observer.ts';
import type { Filter } from '../../messages/filter.ts';
import { Tracer } from '../tracer.ts';
import { Traces } from '../traces.ts';
import { TraceSearch, type Reader, type SearchRequest } from './find.ts';
import { hasConditions } from './matches.ts';
import { NodeSearch } from './node-search.ts';

const SETTINGS = {
  enable: true,
  content: true,
  channels: '*',
  sampleRate: 1,
  eventsMax: 50_000,
  memoryMaxBytes: 50_000_000,
};
const NO_FILTER: Filter = { fields: {}, attributes: {} };

let time = 0;

function node(settings: Partial<typeof SETTINGS> = {}, id = 'a') {
  const events = new MessageEvents();
  const traces = new Traces(
    new Tracer(events, { ...SETTINGS, ...settings }, { node: id, keepsContent: false }),
  );
  const emit = (event: MessageEvent['event'], resource: string, messageId: string, more: object = {}) =>
    events.emit({ event, at: ++time, resource: channelName(resource), messageId, ...more });
  const send = (resource: string, messageId: string, body: string, properties = {}) => {
    const content = { body: Buffer.from(body), attributes: new Map(), readProperties: () => properties };
    for (const event of ['published', 'enqueued'] as const)
      emit(event, resource, messageId, { content: () => content });
  };
  async function find(text: string, more: Partial<SearchRequest> = {}, reader: Partial<Reader> = {}) {
    const request = { filter: { ...NO_FILTER, text }, onlyProblems: false, max: 100, ...more };
    const search = new TraceSearch(traces, request, {
      visibleOf: (all) => all,
      waitingOf: async () => [],
      ...reader,
    });
    const { found, truncated } = await search.run();
    const warnings = search.gaps.warnings(traces.tracer, hasConditions(request.filter));
    return { found, truncated, warnings, ids: found.map(({ messageId }) => messageId) };
  }
  return { traces, emit, send, find };
}

/** Joins nodes through JSON. A slow node does not answer searches. */
async function cluster(nodes: readonly Traces[], slow?: Traces): Promise<void> {
  const network = new MemoryNodes();
  network.beforeRequest = (id, service) => {
    if (id === 'slow' && service === 'ops.trace-search') throw new Error('Timed out');
  };
  for (const self of nodes) await self.join(network.join(self === slow ? 'slow' : undefined));
}

describe('a search of the trace', () => {
  it('lists a message once with all its copies, newest first, and says when there are more', async () => {
    const { emit, send, find } = node();
    for (const id of ['1', '2', '3']) send('t', id, `order A-10${id}`);
    const content = () => ({ body: Buffer.from('order A-101'), attributes: new Map() });
    for (let copy = 0; copy < 300; copy++)
      emit('enqueued', `q${copy}`, `c${copy}`, { parentId: '1', content });
    expect(await find('a-10', { max: 3 })).toMatchObject({
      ids: ['3', '2', '1'],
      truncated: false,
      warnings: [],
    });
    expect(await find('a-10', { max: 2 })).toMatchObject({ ids: { length: 2 }, truncated: true });
    expect((await find('c17')).ids).toEqual(['1']);
  });

  it("takes a whole id or its beginning, and the sender's properties, but nothing that matches by accident", async () => {
    const { send, find } = node();
    send('q', '4f95b9a9-f2da-101f-93d6', 'x', { clientId: 'shop', metadata: 'req-7' });
    for (const text of ['4f95b9a9-f2da-101f-93d6', '4f95b9a9-f2da', 'REQ-7'])
      expect((await find(text)).ids).toHaveLength(1);
    for (const text of ['A-101', '4f95', 'shop']) expect((await find(text)).ids).toEqual([]);
  });

  it('previews the part of a long body that matches', async () => {
    const { send, find } = node();
    send('q', '1', `${'x'.repeat(500)}\n  A-101 ${'y'.repeat(500)}`);
    expect((await find('a-101')).found[0]?.preview).toEqual({
      text: expect.stringMatching(/^…x{19} A-101 y+…$/),
      bytes: 1009,
    });
  });

  it('says what it could not search', async () => {
    const small = node({ memoryMaxBytes: 80_000, eventsMax: 100 });
    small.send('q', 'large', `head ${'x'.repeat(20_000)} tail`);
    expect((await small.find('head')).found).toMatchObject([{ preview: { bytes: 20_010 } }]);
    expect(await small.find('tail')).toMatchObject({
      ids: [],
      warnings: [expect.stringContaining('Only a part of 1 message')],
    });
    for (let id = 0; id < 60; id++) small.send('q', `m${id}`, 'x');
    expect((await small.find('head')).warnings).toEqual([expect.stringContaining('have been forgotten')]);

    const { traces, send, find } = node({ content: false });
    send('q', 'first', 'order');
    expect(await find('order')).toMatchObject({
      ids: [],
      warnings: [expect.stringContaining('--enable --content')],
    });
    expect((await find('first')).found).toMatchObject([{ preview: undefined }]);
    await traces.setRule({ enable: true, channels: ['*'], sampleRate: 1, content: true }, 1);
    send('q', 'second', 'order');
    expect(await find('order')).toMatchObject({
      ids: ['second'],
      warnings: [expect.stringContaining('of 1 message was not kept')],
    });
  });

  it('mentions refused messages that it has only in part only when it finds nothing', async () => {
    const { emit, send, find } = node();
    emit('refused', 'q', 'unread');
    const content = () => ({ body: Buffer.from('head'), bodyBytes: 2_000_000, attributes: new Map() });
    emit('refused', 'q', 'cut', { content });
    send('q', 'm', 'order');
    expect(await find('order')).toMatchObject({ ids: ['m'], warnings: [] });
    expect((await find('tail')).warnings).toEqual([
      expect.stringContaining('of 2 messages that were refused'),
    ]);
  });

  it('stops when its time is up, and says where', async () => {
    const { traces, send } = node();
    send('q', '1', 'order');
    const question = { find: 'matches', filter: { ...NO_FILTER, text: 'order' }, max: 5 } as const;
    expect(await new NodeSearch(traces.tracer, []).answer(question, 0)).toMatchObject({
      hits: [],
      unreadUntil: time,
    });
  });

  it('lets new messages overwrite the store meanwhile, and never shows one message with the body of another', async () => {
    const { send, find } = node({ eventsMax: 20_000 });
    let sent = 0;
    const sendMore = (count: number) => {
      for (const end = sent + count; sent < end; sent++)
        send('q', `m${sent}`, `${sent % 10 ? 'other' : 'wanted'} m${sent} `.repeat(20));
    };
    sendMore(10_000);
    const search = { isOver: false };
    const finding = find('wanted', { max: 1000 }).finally(() => (search.isOver = true));
    while (!search.isOver) await new Promise(setImmediate).then(() => sendMore(20));
    const { found } = await finding;
    expect(found.length).toBeGreaterThan(0);
    for (const { messageId, preview } of found) expect(preview?.text).toContain(`wanted ${messageId} `);
  });

  it('answers the same whether or not an unreadable channel has matches', async () => {
    const { emit, send, find } = node({ memoryMaxBytes: 800_000 });
    const reader: Partial<Reader> = { mayRead: ({ resource }) => resource === 'open' };
    const ask = () =>
      Promise.all([false, true].map((onlyProblems) => find('order', { max: 1, onlyProblems }, reader)));
    send('open', 'mine', 'order');
    emit('dropped', 'open', 'mine');
    const before = await ask();
    expect(before).toMatchObject([{ ids: ['mine'] }, { ids: ['mine'] }]);
    for (const id of ['1', '2']) send('secret', id, 'order');
    emit('dropped', 'secret', '1');
    send('secret', 'cut', 'x'.repeat(200_000));
    emit('published', 'secret', 'no content');
    expect(await ask()).toEqual(before);
  });
});

describe('the outcome of a message', () => {
  it.each([
    ['enqueued q, delivered q, acked q', 'acked', false],
    ['enqueued q, delivered q, nacked q', 'waiting', false],
    ['enqueued q, delivered q, fault q', 'delivered', false],
    ['enqueued q, purged q', 'purged', false],
    ['enqueued q, expired q', 'expired', true],
    ['refused q', 'refused', true],
    ['published t, fault t', 'fault', true],
    ['published t, filtered t a, filtered b', 'filtered', true],
    ['published t, filtered t a, enqueued b, acked b', 'acked', false],
    ['published t, dropped t a, filtered t b, enqueued c, acked c', 'dropped', true],
    ['enqueued q, dead-lettered q dead, enqueued dead, acked dead', 'dead-lettered', true],
    ['enqueued q, dead-lettered q dead, enqueued dead, moved dead q, enqueued q, acked q', 'acked', false],
    [
      'enqueued q, dead-lettered q wait, enqueued wait, dead-lettered wait q, enqueued q, acked q',
      'acked',
      false,
    ],
  ])('after "%s" is %s', async (steps, state, isProblem) => {
    const { emit, find } = node();
    for (const [event, resource = '', target] of steps.split(', ').map((step) => step.split(' ')))
      emit(event as MessageEvent['event'], resource, 'm', { target });
    expect((await find('m')).found).toMatchObject([{ outcome: { state, isProblem } }]);
    expect((await find('', { onlyProblems: true })).ids).toEqual(isProblem ? ['m'] : []);
  });

  it('is no problem for the reader of a topic if a hidden queue got the message, nor found by a hidden name', async () => {
    const { emit, find } = node();
    emit('published', 't', 'm');
    emit('filtered', 't', 'm', { target: 'other' });
    emit('enqueued', 'hidden', 'm');
    const mayRead: Reader['mayRead'] = ({ resource }) => resource === 't';
    const reader: Partial<Reader> = { mayRead, visibleOf: (all) => all.filter(mayRead) };
    expect((await find('m', {}, reader)).found).toMatchObject([
      { outcome: { state: 'published', isProblem: false } },
    ]);
    expect((await find('m', { channel: 'other' })).ids).toEqual(['m']);
    expect((await find('m', { channel: 'other' }, reader)).ids).toEqual([]);
  });

  it('is found as a problem behind a backlog that matches too', async () => {
    const { emit, send, find } = node();
    send('q', 'lost', 'order');
    emit('expired', 'q', 'lost');
    for (let id = 0; id < 1500; id++) send('q', `m${id}`, 'order');
    expect(await find('order', { onlyProblems: true })).toMatchObject({
      ids: ['lost'],
      warnings: [expect.stringContaining('Too many messages')],
    });
    expect((await find('other', { onlyProblems: true })).ids).toEqual([]);
  });
});

describe('a search in a cluster', () => {
  it('joins the match on one node with the problem on another', async () => {
    const [a, b, c] = [node({}, 'a'), node({}, 'b'), node({}, 'c')];
    await cluster([a.traces, b.traces, c.traces]);
    a.send('t', 'm', 'order');
    b.emit('enqueued', 'q', 'copy', { parentId: 'm' });
    b.emit('expired', 'q', 'copy');
    for (const onlyProblems of [false, true])
      expect((await c.find('order', { onlyProblems })).found).toMatchObject([
        { messageId: 'm', preview: { text: 'order' }, outcome: { state: 'expired', resource: 'q' } },
      ]);
  });

  it('warns of a node that is too slow to search, and still uses its events', async () => {
    const [a, b] = [node({}, 'a'), node({}, 'b')];
    await cluster([a.traces, b.traces], b.traces);
    a.send('t', 'm', 'order');
    b.emit('expired', 'q', 'm');
    expect(await a.find('order')).toMatchObject({
      found: [{ outcome: { state: 'expired' } }],
      warnings: [expect.stringContaining('did not answer')],
    });
  });
});
