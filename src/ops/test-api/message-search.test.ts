import { afterEach, describe, expect, it, vi } from 'vitest';
import { channelName } from '../../core/channel-name.ts';
import { PLAIN_VIEW } from '../../core/ports/observer.ts';
import { TraceStore } from '../trace/store.ts';
import { ChannelPattern, type Naming } from './channel-pattern.ts';
import { MessageSearch } from './message-search.ts';
import { readQuery, waitRequest } from './requests.ts';

afterEach(() => void vi.restoreAllMocks());

const NO_ALIASES: Naming = {
  aliases: () => [],
  baseOf: (name) => name,
  resolve: (name) => name,
  viewOf: () => PLAIN_VIEW,
};

function traced() {
  const store = new TraceStore({ eventsMax: 100, memoryMaxBytes: 10_000_000, keepsContent: true });
  const enqueue = (channel: string, count: number) => {
    const content = () => ({ body: Buffer.from('body'), attributes: new Map() });
    for (let i = 0; i < count; i++)
      store.add({ event: 'enqueued', at: 1, resource: channelName(channel), messageId: `m${i}`, content });
  };
  const search = (given: object) => {
    const query = readQuery(waitRequest, given);
    return new MessageSearch(query, new ChannelPattern(query.channel ?? '*', NO_ALIASES), store);
  };
  return { store, enqueue, search };
}

/** No decoder waits for a schema here, so a step never yields. */
const stepOf = (search: MessageSearch, store: TraceStore): unknown => search.step(store.next).next().value;

describe('a search', () => {
  it('reads no body in another channel, and only that of the match when no condition needs one', () => {
    const { store, enqueue, search } = traced();
    enqueue('a', 50);
    const contentOf = vi.spyOn(store, 'contentOf');
    stepOf(search({ channel: 'b', text: 'body' }), store);
    expect(contentOf).toHaveBeenCalledTimes(0);
    stepOf(search({ channel: 'a', count: 50 }), store);
    expect(contentOf).toHaveBeenCalledTimes(1);
  });

  it('compares one body in a step', () => {
    const { store, enqueue, search } = traced();
    enqueue('a', 50);
    const slow = search({ text: 'other' });
    let steps = 1;
    while (stepOf(slow, store) === true) steps++;
    expect(steps).toBe(50);
  });

  it('has doubts about events that were forgotten before it read them, and none about those that it had read', () => {
    const { store, enqueue, search } = traced();
    const [prompt, late] = [search({ channel: 'a', text: 'x' }), search({ channel: 'a', text: 'x' })];
    store.follow(() => stepOf(prompt, store));
    enqueue('a', 1);
    enqueue('b', 100);
    stepOf(late, store);
    expect([prompt.doubts, late.doubts]).toEqual([[], [expect.stringContaining('forgotten')]]);
  });
});
