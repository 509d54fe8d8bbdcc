import { describe, expect, it } from 'vitest';
import { MemoryNodes } from '../../../test/support/cluster/memory-nodes.ts';
import type { ByteWriter } from '../../base/bytes.ts';
import { channelName } from '../../core/channel-name.ts';
import { LazyContent } from '../../core/ports/lazy-content.ts';
import { MessageEvents, type MessageEvent } from '../../core/ports/observer.ts';
import type { TraceStore } from './store.ts';
import { Tracer } from './tracer.ts';
import { Traces } from './traces.ts';
import { warningsOf } from './warnings.ts';

const SETTINGS = {
  enable: true,
  content: false,
  channels: '*',
  sampleRate: 1,
  eventsMax: 1000,
  memoryMaxBytes: 10_000_000,
};
const everything = { channel: '*', max: 10_000, accepts: () => true };

function node(settings: Partial<typeof SETTINGS> = {}, id = 'a', keepsContent = false) {
  const events = new MessageEvents();
  const traces = new Traces(new Tracer(events, { ...SETTINGS, ...settings }, { node: id, keepsContent }));
  const emit = (event: MessageEvent['event'], resource: string, messageId: string, more: object = {}) =>
    events.emit({ event, at: 1, resource: channelName(resource), messageId, ...more });
  return { events, traces, store: traces.tracer.store, emit };
}

/** Nodes that reach each other over one bus, beside some that never answer. */
function network(unreachable = 0): (traces: Traces) => Promise<void> {
  const nodes = new MemoryNodes();
  for (let silent = 0; silent < unreachable; silent++) nodes.join();
  return (traces) => traces.join(nodes.join());
}

/** All events, oldest first, each with a copy of its message. */
function withContent(store: TraceStore) {
  return Array.from({ length: store.next - store.first }, (_, index) => {
    const event = store.at(store.first + index)!;
    const content = store.contentOf(event);
    return { event: { ...event }, content: content && { ...content, body: Buffer.from(content.body) } };
  });
}

class EncodedBody extends LazyContent {
  readonly size: number;
  readonly #bytes: number;
  readonly decoder = (body: Uint8Array) => ({ body, attributes: new Map<string, string>() });
  readonly id: string;
  encodings = 0;

  constructor(id: string, bytes = 10_000, size = bytes) {
    super();
    this.size = size;
    this.#bytes = bytes;
    this.id = id;
  }

  encode(writer: ByteWriter) {
    this.encodings++;
    writer.bytes(Buffer.alloc(this.#bytes, this.id));
  }

  protected read() {
    return this.decoder(Buffer.alloc(this.#bytes, this.id));
  }
}

const steps = ({ events }: { events: readonly { event: string; resource: string }[] }) =>
  events.map(({ event, resource }) => `${event} ${resource}`);

describe('a journey', () => {
  it('is the same from the id of the publish and from the id of any copy', async () => {
    const { traces, emit } = node();
    emit('published', 't', 'm');
    emit('published', 't', 'other');
    emit('enqueued', 'q1', 'c1', { parentId: 'm' });
    emit('enqueued', 'q2', 'c2', { parentId: 'm' });
    emit('enqueued', 'dead', 'c3', { parentId: 'c2' });
    emit('acked', 'dead', 'c3');
    for (const id of ['m', 'c1', 'c3'])
      expect(steps(await traces.journey(id))).toEqual([
        'published t',
        'enqueued q1',
        'enqueued q2',
        'enqueued dead',
        'acked dead',
      ]);
  });

  it('joins the events of all nodes in order, and counts the nodes that did not answer', async () => {
    const [a, b] = [node({}, 'a'), node({}, 'b')];
    const join = network(1);
    await join(a.traces);
    await join(b.traces);
    a.emit('published', 't', 'm');
    b.emit('enqueued', 'q', 'c', { parentId: 'm' });
    a.emit('acked', 'q', 'c', { at: 3 });
    b.emit('delivered', 'q', 'c', { at: 2 });
    for (const { traces } of [a, b]) {
      const trace = await traces.journey('m');
      expect(steps(trace)).toEqual(['published t', 'enqueued q', 'delivered q', 'acked q']);
      expect(trace.unreachableNodes).toBe(1);
    }
  });

  it('warns of a node that does not answer', async () => {
    const { traces } = node();
    await network(1)(traces);
    const { rule } = traces.tracer;
    for (const trace of [await traces.journey('m'), await traces.recent(everything)])
      expect(warningsOf(trace, rule)).toEqual([expect.stringContaining('did not answer')]);
    expect((await traces.setRule(rule, 1)).unreachableNodes).toBe(1);
  });
});

describe('the store', () => {
  it('forgets the oldest events above its count, and says so until a reader has caught up', async () => {
    const { traces, emit } = node({ eventsMax: 100 });
    for (let i = 0; i < 250; i++) emit('published', 'q', `m${i}`, { at: i });
    const first = await traces.recent(everything);
    expect(first.events.map(({ at }) => at)).toEqual(Array.from({ length: 100 }, (_, i) => 150 + i));
    expect(first.forgotten).toEqual({ events: 150, until: 149 });
    emit('published', 'q', 'new');
    const second = await traces.recent({ ...everything, after: first.next });
    expect(second).toMatchObject({ events: [{ messageId: 'new' }], forgotten: undefined });
  });

  it('counts bodies and long texts against its memory', () => {
    const { store, emit } = node({ memoryMaxBytes: 100_000 }, 'a', true);
    const content = () => ({ body: Buffer.alloc(10_000), attributes: new Map() });
    for (let i = 0; i < 50; i++) emit('enqueued', 'q', `m${i}`, { content, reason: 'x'.repeat(1_000_000) });
    expect(withContent(store)).toHaveLength(8);
    expect(withContent(store)[0]?.event.reason).toHaveLength(1001);
  });

  it("gives a later event its message's content, copied, and keeps none unless asked to", () => {
    const body = Buffer.from('one');
    const [keeping, plain] = [node({}, 'a', true), node()];
    const followed: unknown[] = [];
    keeping.store.follow(() => followed.push(withContent(keeping.store).at(-1)?.content?.body.toString()));
    for (const { emit } of [keeping, plain])
      emit('enqueued', 'q', 'm', { queueSlot: 3, content: () => ({ body, attributes: new Map() }) });
    body.fill(0);
    keeping.emit('acked', 'q', 'm', { queueSlot: 3 });
    expect(followed).toEqual(['one', 'one']);
    expect(withContent(keeping.store).map(({ content }) => content?.body.toString())).toEqual(['one', 'one']);
    expect(withContent(plain.store)[0]?.content).toBeUndefined();
  });

  it('keeps every body intact while it reuses the memory of forgotten ones', () => {
    const { store, emit } = node({ memoryMaxBytes: 2_500_000, eventsMax: 301 }, 'a', true);
    const sizes = [0, 1, 16_384, 9000, 16_385, 12_000, 16_000];
    const bodyOf = (i: number) => Buffer.alloc(i % 97 === 0 ? 256 * 1024 : (sizes[i % 7] ?? 0), `${i},`);
    const snapshots = [];
    for (let i = 0; i < 1000; i++) {
      const message = { body: bodyOf(i), attributes: new Map(i % 2 === 0 ? [['n', String(i)]] : []) };
      emit('published', 'q', String(i), { content: () => message });
      if (i % 5 > 0) emit('enqueued', 'q', String(i), { content: () => message });
      if (i % 200 === 199) snapshots.push(...withContent(store));
    }
    const damaged = snapshots.filter(({ event: { messageId }, content }) => {
      const attribute = Number(messageId) % 2 === 0 ? messageId : undefined;
      return (
        !content ||
        !bodyOf(Number(messageId)).equals(content.body) ||
        content.attributes.get('n') !== attribute
      );
    });
    expect(snapshots.length).toBeGreaterThan(1000);
    expect(damaged.map(({ event }) => event.messageId)).toEqual([]);
  });

  it('counts the body of a publish and its enqueue once', () => {
    const { store, emit } = node({ memoryMaxBytes: 100_000 }, 'a', true);
    for (let i = 10; i < 60; i++) {
      const message = { body: Buffer.alloc(10_000), attributes: new Map() };
      for (const kind of ['published', 'enqueued'] as const)
        emit(kind, 'q', `m${i}`, { content: () => message });
    }
    expect(withContent(store).filter(({ event }) => event.event === 'enqueued')).toHaveLength(9);
  });

  it.each([
    { batchSize: 20, encodings: 1 },
    { batchSize: 150, encodings: 3 },
  ])(
    'shares the bodies of a batch of $batchSize with its copies while it has them',
    ({ batchSize, encodings }) => {
      const { store, emit } = node({ memoryMaxBytes: 1_000_000 }, 'a', true);
      for (let round = 0; round < 10; round++) {
        const batch = Array.from({ length: batchSize }, (_, i) => new EncodedBody(`${round}.${i},`));
        for (const resource of ['t', 'q1', 'q2'])
          for (const body of batch)
            emit(resource === 't' ? 'published' : 'enqueued', resource, body.id, { content: () => body });
        expect(new Set(batch.map((body) => body.encodings))).toEqual(new Set([encodings]));
      }
      const kept = withContent(store);
      expect(kept.length).toBeGreaterThan(90);
      expect(new Set(kept.map(({ event }) => event.messageId)).size).toBeLessThan(100);
      for (const { event, content } of kept)
        expect(content?.body.equals(Buffer.alloc(10_000, event.messageId))).toBe(true);
    },
  );

  it.each([
    { bytes: 15_000, size: 1 },
    { bytes: 300_000, size: 1 },
    { bytes: 50_000, size: 50_000 },
  ])('keeps encodings of $bytes bytes that were estimated at $size', ({ bytes, size }) => {
    const { store, emit } = node({ memoryMaxBytes: 1_000_000 }, 'a', true);
    for (let i = 0; i < 100; i++)
      emit('published', 't', `${i},`, { content: () => new EncodedBody(`${i},`, bytes, size) });
    const kept = withContent(store);
    expect(kept).toHaveLength(Math.floor(1_000_000 / (bytes + 260)));
    for (const { event, content } of kept)
      expect(content?.body.equals(Buffer.alloc(bytes, event.messageId))).toBe(true);
  });

  it('has forgotten nothing after it is cleared', async () => {
    const { traces, store, emit } = node({ eventsMax: 100 });
    for (let i = 0; i < 150; i++) emit('published', 'q', 'old');
    store.clear();
    emit('published', 'q', 'new');
    expect(await traces.recent(everything)).toMatchObject({
      events: [{ messageId: 'new' }],
      forgotten: undefined,
    });
  });
});

describe('the rule', () => {
  it('attaches no observer while tracing is off', async () => {
    const { traces, events } = node({ enable: false });
    expect(events.isObserved).toBe(false);
    await traces.setRule({ enable: true, channels: ['*'], sampleRate: 1 }, 5);
    expect(events.isObserved).toBe(true);
    await traces.setRule({ enable: false, channels: ['*'], sampleRate: 1 }, 5);
    expect(events.isObserved).toBe(false);
  });

  it("follows a matching channel's messages into other channels", async () => {
    const { traces, emit } = node({ channels: 'sns.*, x' });
    emit('published', 'sns.a', 'm');
    emit('enqueued', 'sqs.b', 'c', { parentId: 'm' });
    emit('enqueued', 'sqs.b', 'direct');
    emit('acked', 'sqs.b', 'c');
    expect((await traces.recent(everything)).events.map(({ messageId }) => messageId)).toEqual([
      'm',
      'c',
      'c',
    ]);
  });

  it('samples whole journeys, and the same ones on every node', async () => {
    const [a, b] = [node({ sampleRate: 0.1 }), node({ sampleRate: 0.1 })];
    for (let i = 0; i < 2000; i++) {
      a.emit('published', 't', `m${i}`);
      b.emit('enqueued', 'q', `c${i}`, { parentId: `m${i}`, source: 't' });
      b.emit('acked', 'q', `c${i}`);
    }
    const numbers = async ({ traces }: typeof a) =>
      (await traces.recent(everything)).events.map(({ messageId }) => messageId.slice(1));
    const published = await numbers(a);
    expect(published.length).toBeGreaterThan(150);
    expect(published.length).toBeLessThan(250);
    expect(await numbers(b)).toEqual(published.flatMap((number) => [number, number]));
  });

  it('reaches every node, also one that joins later and one whose clock is ahead', async () => {
    const [a, b, c] = [
      node({ enable: false }, 'a'),
      node({ enable: false }, 'b'),
      node({ enable: false }, 'c'),
    ];
    const join = network();
    await join(a.traces);
    await join(b.traces);
    await b.traces.setRule({ enable: true, channels: ['first'], sampleRate: 1 }, 9000);
    await a.traces.setRule({ enable: true, channels: ['second'], sampleRate: 1 }, 1000);
    await join(c.traces);
    for (const { traces } of [a, b, c]) expect(traces.tracer.rule.channels).toEqual(['second']);
  });
});
