import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { codeName, PATIENCE_MS, type Client } from '../client.ts';
import { groupBy, type Context } from '../context.ts';
import { readFetched } from '../records.ts';
import type { StepOf } from '../steps.ts';
import type { ShareBooks } from './books.ts';
import {
  CLOSING_EPOCH,
  ShareSession,
  type Ack,
  type Acquired,
  type Exchange,
  type FetchFields,
} from './sessions.ts';
import type { Settings } from './settings.ts';

/** Kafka loads a partition's state, and releases the records of a closed session, in the background. */
const BACKGROUND_MS = { fast: 40, slow: 400 };
/** A fetch can be empty although records are available: it has met only aborted ones, or the window is full. */
const EMPTY_FETCHES_MAX = 12;
const RETRY_WAIT_MS = { fast: 10, slow: 40 };
const FETCH = { minBytes: 1, maxBytes: 2 ** 20, maxRecords: 500, batchSize: 500 };

type Poll = Omit<StepOf<'sharePoll'>, 'do' | 'share' | 'member'>;

export interface GroupParts {
  readonly context: Context;
  readonly name: string;
  readonly settings: Settings;
  readonly books: ShareBooks;
}

interface Delivery {
  readonly at: string;
  readonly offset: number;
  readonly count: number;
  readonly line: string;
}

function isStrictPoll({ isStrict, take }: Poll): boolean {
  return isStrict === true || take !== undefined;
}

/** What one member of a share group fetches and acknowledges. */
export class ShareConsumer {
  readonly name: string;
  readonly identity: { groupId: string; memberId: string };
  readonly #group: GroupParts;
  readonly #client: Client;
  readonly #sessions = new Map<string, ShareSession>();

  constructor(group: GroupParts, name: string) {
    const groupId = group.context.full(group.name);
    const memberId = createHash('shake128', { outputLength: 16 })
      .update(groupId + name)
      .digest('base64url');
    this.name = name;
    this.identity = { groupId, memberId };
    this.#group = group;
    this.#client = group.context.newClient(name);
  }

  /** Opens the session with a partition's leader if there is none, without acquiring anything. */
  async sessionFor(at: string): Promise<ShareSession> {
    const session = this.#sessionWith(this.#group.context.leaderOf(at));
    if (session.epoch === 0) await session.fetch(session.partitions, [], {});
    return session;
  }

  /** A broker chooses how much one fetch returns, so this fetches until it has enough or all. The first fetch carries `acks`. */
  async poll(step: Poll, acks: readonly Ack[] = []): Promise<void> {
    const { context, books } = this.#group;
    const all = [...new Set([...step.from, ...books.heldBy(this.name).map(({ at }) => at)])];
    const take = all.length === 1 ? step.take : undefined;
    for (const [address, from] of groupBy(all, (at) => context.leaderOf(at))) {
      const own = acks.filter(({ at }) => from.includes(at));
      const fetches = await this.#fetchAll(this.#sessionWith(address), { ...step, from, take }, own);
      this.#noteDeliveries(fetches.flat());
      // The sizes are compared where Kafka's rules leave no choice.
      const isExact = all.length === 1 && step.maxBytes === undefined && context.books.isPlain(all[0]!);
      if (isExact && acks.length === 0 && !books.wasReloaded) this.#noteSizes(all[0]!, fetches);
      if (step.maxBytes !== undefined) for (const at of from) books.remember(at, 'after a byte limit');
    }
  }

  /** Has a fetch waiting while `send` runs. */
  async wait(at: string, send: () => Promise<void>): Promise<void> {
    const session = await this.sessionFor(at);
    const started = performance.now();
    const [{ deliveries }] = await Promise.all([
      this.#fetch(session, { from: session.partitions }, [], { maxWaitMs: PATIENCE_MS }),
      this.#awaitBackground().then(send),
    ]);
    this.#noteDeliveries(deliveries);
    if (performance.now() - started >= PATIENCE_MS) this.#group.context.note(this.name, 'was not woken');
  }

  async acknowledge(acks: readonly Ack[], isInFetch = false): Promise<void> {
    for (const [, own] of groupBy(acks, ({ at }) => this.#group.context.leaderOf(at))) {
      const session = await this.sessionFor(own[0]!.at);
      await this.#exchange(own, () =>
        isInFetch ? session.fetch(session.partitions, own, {}) : session.acknowledge(own),
      );
    }
  }

  async close(how?: StepOf<'shareClose'>['how'], acks: readonly Ack[] = []): Promise<void> {
    const { context, books } = this.#group;
    if (this.#sessions.size === 0) return;
    for (const [address, session] of how === 'disconnects' ? [] : this.#sessions) {
      const own = acks.filter(({ at }) => context.leaderOf(at) === address);
      session.epoch = how === 'reopens' ? 0 : CLOSING_EPOCH;
      await this.#exchange(own, () =>
        how ? session.fetch(session.partitions, own, {}) : session.acknowledge(own),
      );
    }
    if (how === 'reopens') return;
    if (how !== 'disconnects') await this.#awaitBackground();
    this.#sessions.clear();
    await this.#client.close();
    books.closed(this.name);
    await this.#awaitBackground();
  }

  #awaitBackground(): Promise<void> {
    return sleep(BACKGROUND_MS[this.#group.context.pace]);
  }

  #sessionWith(address: string): ShareSession {
    const session =
      this.#sessions.get(address) ??
      new ShareSession(this.#group.context, this.#client, address, this.identity);
    this.#sessions.set(address, session);
    this.#group.books.connected(this.name);
    return session;
  }

  async #fetchAll(session: ShareSession, step: Poll, acks: readonly Ack[]): Promise<Delivery[][]> {
    const { context, books, settings } = this.#group;
    const fetches: Delivery[][] = [];
    let isNew = step.from.some((at) => !session.partitions.includes(at));
    const recordLimit = isStrictPoll(step)
      ? Math.min(step.maxRecords ?? Infinity, step.take ?? Infinity)
      : Infinity;
    for (const at of step.from) isNew = (await books.fetching(at, recordLimit)) || isNew;
    let maxWaitMs = isNew ? BACKGROUND_MS[context.pace] : 0;
    const aborted = settings.isCommitted
      ? step.from.reduce((sum, at) => sum + context.books.abortedIn(at), 0)
      : 0;
    const emptyMax = EMPTY_FETCHES_MAX + 2 * aborted;
    // Kafka answers at once, without records, if all that it has acquired were aborted.
    const emptyMin =
      step.maxBytes === undefined
        ? aborted / Math.min(step.maxRecords ?? FETCH.maxRecords, step.take ?? Infinity)
        : aborted;
    let unsent = acks;
    for (let left = step.take ?? Infinity, empty = 0; left > 0 && empty < emptyMax; unsent = []) {
      const maxRecords = Math.min(step.maxRecords ?? FETCH.maxRecords, left);
      const { deliveries, isEmpty } = await this.#fetch(session, step, unsent, { maxWaitMs, maxRecords });
      if (deliveries.length > 0) fetches.push(deliveries);
      left -= deliveries.length;
      const isOwed = step.from.some((at) => books.available(at).length > 0);
      if (isEmpty && !isOwed && empty >= emptyMin) break;
      empty = isEmpty ? empty + 1 : 0;
      maxWaitMs = isEmpty && isOwed ? RETRY_WAIT_MS[context.pace] : 0;
    }
    for (const at of step.from) books.fetched(at);
    return fetches;
  }

  /** As real clients do, it acknowledges acquired offsets without a record as gaps. It does the same with deleted records. */
  async #fetch(session: ShareSession, step: Poll, acks: readonly Ack[], fields: FetchFields) {
    const { context } = this.#group;
    const isStrict = isStrictPoll(step);
    const request = {
      ...FETCH,
      maxBytes: step.maxBytes ?? FETCH.maxBytes,
      shareAcquireMode: Number(isStrict),
      ...fields,
    };
    const askedAt = performance.now();
    const { fetched, lockMs } = await this.#exchange(acks, () =>
      session.fetch(step.from, acks, request, isStrict ? 2 : step.version),
    );
    const results = [...fetched].map(([at, acquired]) => this.#read(at, acquired, askedAt));
    const deliveries = results.flatMap((result) => result.deliveries);
    const gaps = results.flatMap((result) => result.gaps);
    if (deliveries.length > 0) context.noteOnce('locks', `last ${lockMs} ms`);
    if (isStrict && deliveries.length > request.maxRecords!) context.noteOnce('fetches', 'exceed the limit');
    for (const [at, code] of gaps.length > 0 ? (await session.acknowledge(gaps)).acks : [])
      if (code !== 0) context.noteOnce(`${this.name} in ${at}`, `gaps: ${codeName(code)}`);
    return { deliveries, isEmpty: deliveries.length + gaps.length === 0 };
  }

  #read(at: string, acquired: Acquired, askedAt: number): { deliveries: Delivery[]; gaps: Ack[] } {
    const { context, books, settings } = this.#group;
    if (acquired.errorCode !== 0)
      context.noteOnce(`${this.name} in ${at}`, `fetch: ${codeName(acquired.errorCode)}`);
    const { lines, visible } = readFetched(context, acquired, 0);
    const deliveries: Delivery[] = [];
    const gaps: Ack[] = [];
    for (const { firstOffset, lastOffset, deliveryCount: count } of acquired.acquiredRecords)
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        const record = visible.find((one) => one.offset === offset);
        const isDeleted = record !== undefined && context.books.isDeleted(at, offset);
        if (isDeleted) {
          context.note(`deleted records of ${at}`, String(offset));
          books.remember(at, 'after deleted records');
        }
        if (record === undefined || isDeleted) {
          books.starts.acknowledged({ at, offset });
          gaps.push({ at, offset, type: 'gap' });
          continue;
        }
        books.delivered(this.name, at, record, askedAt);
        deliveries.push({ at, offset, count, line: lines.find((line) => line.startsWith(`${offset} `))! });
      }
    if (
      settings.limit > 2 &&
      deliveries.length > 1 &&
      deliveries.some(({ count }) => count === settings.limit)
    )
      context.noteOnce('fetches', 'mix a last delivery with other records');
    return { deliveries, gaps };
  }

  async #exchange(acks: readonly Ack[], send: () => Promise<Exchange>): Promise<Exchange> {
    const { context, books } = this.#group;
    const askedAt = performance.now();
    const exchange = await send();
    for (const [at, code] of exchange.acks)
      context.note(`${this.name} in ${at}`, `acknowledge: ${codeName(code)}`);
    for (const ack of acks) if (exchange.acks.get(ack.at) === 0) books.acknowledged(this.name, ack, askedAt);
    if (acks.some(({ type }) => type === 'renew'))
      context.noteOnce('locks', `renewed for ${exchange.lockMs} ms`);
    return exchange;
  }

  #noteSizes(at: string, fetches: readonly (readonly Delivery[])[]): void {
    const { context, books } = this.#group;
    const sizes = fetches.map(({ length }) => length).join(', ') || 'no';
    context.note(
      'fetches',
      [`${fetches.flat().length} in all, of ${sizes} records`, ...books.factsOf(at)].join(', '),
    );
  }

  #noteDeliveries(deliveries: readonly Delivery[]): void {
    const { context } = this.#group;
    for (const { at, line, count } of deliveries.toSorted((a, b) => a.offset - b.offset))
      context.note(`${this.name} from ${at}`, `${line}, delivery ${count}`);
  }
}
