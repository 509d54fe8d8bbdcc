import type { Patience } from '../../support/harness/patience.ts';
import { codeName, until, type Client } from './client.ts';
import { groupBy, partitionOf, topicOf, type Context } from './context.ts';
import { readFetched, showTimestamp, timestampOf, type Fetched } from './records.ts';
import type { StepOf } from './steps.ts';
import { EARLIEST, LATEST, listOffset, offsetBack } from './topics.ts';

const MAX_TIMESTAMP = -3;
const TOPIC_IDS_FROM = 13;
const DELETED_TOPIC_ID = 'AQEBAQEBAQEBAQEBAQEBAQ';
/** Longer than a session's patience, so a Fetch that is not woken shows as a stall. */
const LONG_POLL_MS = 60_000;
const DRAIN = { isCommitted: true, maxWaitMs: 20 };

type FetchOptions = Pick<StepOf<'fetch'>, 'isCommitted' | 'maxBytes' | 'version'> & { maxWaitMs?: number };

interface Follower {
  readonly at: string;
  readonly isCommitted: boolean;
  offset: number;
  /** Undefined while it is not reading. */
  client: Client | undefined;
}

/** Reads partitions of one leader, and returns their parts of the response in the same order. */
export async function fetchFrom(
  context: Context,
  client: Client,
  offsets: ReadonlyMap<string, number>,
  { isCommitted = false, maxBytes = 2 ** 20, version = 12, maxWaitMs = 0 }: FetchOptions,
): Promise<Fetched[]> {
  const all = [...offsets.keys()];
  const topics = context
    .byTopic(all, (partition, at) => ({
      partition,
      fetchOffset: offsets.get(at),
      partitionMaxBytes: maxBytes,
    }))
    .map(({ name, partitions }) => {
      const topicId = context.topics.get(context.short(name)!)?.id ?? DELETED_TOPIC_ID;
      return { topic: name, topicId, partitions };
    });
  const request = { topics, isolationLevel: Number(isCommitted), minBytes: 1, maxWaitMs };
  const { responses } = await client.call(context.leaderOf(all[0]!), 'Fetch', version, request);
  return all.map((at) => {
    const { topic, topicId } = topics.find((one) => one.topic === context.full(topicOf(at)))!;
    return responses
      .filter((one) => (version >= TOPIC_IDS_FROM ? one.topicId === topicId : one.topic === topic))
      .flatMap(({ partitions }) => partitions)
      .find(({ partitionIndex }) => partitionIndex === partitionOf(at))!;
  });
}

/** The clients that read without a group. */
export class Readers {
  readonly #context: Context;
  readonly #followers = new Map<string, Follower>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** A broker may return less than a limit allows, so this reads on to the end. */
  async fetch(step: Omit<StepOf<'fetch'>, 'do'>): Promise<void> {
    const context = this.#context;
    const { from, back, isCommitted, maxBytes = Infinity } = step;
    const observerOf = (at: string): string => `${at} ${isCommitted ? 'committed' : 'uncommitted'}`;
    for (const [, partitions] of groupBy(from, (at) => context.leaderOf(at))) {
      const offsets = new Map<string, number>();
      for (const at of partitions)
        offsets.set(
          at,
          back === Infinity
            ? (await listOffset(context, at, EARLIEST)).offset
            : await offsetBack(context, at, back),
        );
      for (let isFirst = true, hasMoved = true; hasMoved && offsets.size > 0; isFirst = false) {
        const asked = [...offsets];
        hasMoved = false;
        for (const [i, fetched] of (await fetchFrom(context, context.admin, offsets, step)).entries()) {
          const [at, offset] = asked[i]!;
          const { errorCode, logStartOffset, lastStableOffset, highWatermark } = fetched;
          const { lines, next, sizes } = readFetched(context, fetched, offset);
          // Version 4 does not say where the partition starts.
          const start =
            step.version === 4 ? (await listOffset(context, at, EARLIEST)).offset : logStartOffset;
          const bounds = `start ${start}, stable ${lastStableOffset}, end ${highWatermark}`;
          if (isFirst) context.note(observerOf(at), `fetch: ${codeName(errorCode)}, ${bounds}`);
          if (sizes.length > 1 && sizes.reduce((a, b) => a + b) > maxBytes) lines.push('exceeds the limit');
          context.note(observerOf(at), ...lines);
          hasMoved ||= next > offset;
          if (next < (isCommitted ? lastStableOffset : highWatermark)) offsets.set(at, next);
          else offsets.delete(at);
        }
      }
    }
  }

  /** Reads a partition's committed records into the books, and waits for its transactions to end. */
  async drain(at: string, patience: Patience): Promise<void> {
    const context = this.#context;
    let { offset } = await listOffset(context, at, EARLIEST);
    do {
      const [fetched] = await fetchFrom(context, context.admin, new Map([[at, offset]]), DRAIN);
      const { next, visible } = readFetched(context, fetched!, offset);
      context.books.read(at, visible);
      offset = next;
      if (offset >= fetched!.highWatermark) return;
    } while (!patience.isOver);
  }

  async lookUp({ at, time, isCommitted }: StepOf<'lookUp'>): Promise<void> {
    const found = await listOffset(this.#context, at, time < 0 ? time : timestampOf(time), isCommitted);
    const start = (await listOffset(this.#context, at, EARLIEST)).offset;
    const shown = showTimestamp(found.timestamp);
    // Which batch has the highest of the broker's own timestamps depends on which ones share a millisecond.
    const offset =
      time === MAX_TIMESTAMP && shown.includes('broker') && found.offset >= start ? 'any' : found.offset;
    this.#context.note(
      at,
      `look up: ${codeName(found.errorCode)}, start ${start}, offset ${offset}, ${shown}`,
    );
  }

  follow({ at, isCommitted = false }: StepOf<'follow'>): void {
    const name = `follower of ${at}${isCommitted ? ' committed' : ''}`;
    if (!this.#followers.has(name))
      this.#followers.set(name, { at, isCommitted, offset: 0, client: undefined });
  }

  /** What a waiting Fetch is told when its records or its topic are deleted depends on timing, so readers pause for that. */
  async pause(topic?: string): Promise<void> {
    for (const follower of this.#followers.values()) {
      const { client, at } = follower;
      if (topic !== undefined && topicOf(at) !== topic) continue;
      follower.client = undefined;
      await client?.close();
    }
  }

  /** Waits until each follower has read all that it may. */
  async catchUp(): Promise<void> {
    const context = this.#context;
    for (const [name, follower] of this.#followers) {
      const { at, isCommitted } = follower;
      if (!context.partitions.includes(at)) {
        follower.offset = 0;
        continue;
      }
      if (follower.client === undefined) {
        follower.offset = Math.max(follower.offset, (await listOffset(context, at, EARLIEST)).offset);
        follower.client = context.newClient('follower');
        void this.#read(name, follower, follower.client);
      }
      const { offset } = await listOffset(context, at, LATEST, isCommitted);
      if (!(await until(() => follower.offset >= offset || follower.client === undefined)))
        context.note(name, `stalls at ${follower.offset}, before ${offset}`);
    }
  }

  async #read(name: string, follower: Follower, client: Client): Promise<void> {
    const context = this.#context;
    const options = { isCommitted: follower.isCommitted, maxWaitMs: LONG_POLL_MS, version: 17 };
    try {
      while (follower.client === client) {
        const [fetched] = await fetchFrom(
          context,
          client,
          new Map([[follower.at, follower.offset]]),
          options,
        );
        if (fetched!.errorCode !== 0) throw new Error(codeName(fetched!.errorCode));
        const { lines, next } = readFetched(context, fetched!, follower.offset);
        context.note(name, ...lines);
        follower.offset = next;
      }
    } catch (error) {
      if (follower.client !== client) return;
      context.note(name, String(error));
      follower.client = undefined;
    }
  }
}
