import type { Clock } from '../../base/clock.ts';
import type { IdSource } from '../../base/ids.ts';
import { realTiming, type Scheduler, type Timeouts } from '../../base/scheduler.ts';
import { BrokerError } from '../errors.ts';
import { LIVE_LIMITS } from './limits.ts';
import { QueryCache } from './query-cache.ts';
import type { LiveRouter } from './router.ts';
import type { LiveReply, LiveRequest, NewRequest, PendingReply } from './types.ts';

export interface RequestsOptions {
  /** This node's name, which becomes part of reply addresses. */
  readonly self: string;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly scheduler: Scheduler;
  readonly timeouts: Timeouts;
  readonly router: LiveRouter;
}

interface Pending {
  readonly request: LiveRequest;
  readonly resolve: (reply: LiveReply | undefined) => void;
  readonly timeout: number;
}

const ADDRESS = /^reply\.([^.]+)\.([^.]+)$/;

/** Sends this node's requests and matches replies to them. */
export class Requests {
  readonly #options: RequestsOptions;
  readonly #member: string;
  readonly #pending = new Map<string, Pending>();
  #cache: QueryCache;
  readonly #cacheClock: Clock;
  /** Sends a reply to the node that made the request. */
  forward: ((member: string, replyTo: string, reply: LiveReply) => void) | undefined;
  cachedReplies = 0;

  constructor(options: RequestsOptions) {
    // A request waits for a client, so its timeout is on real time.
    this.#options = { ...options, ...realTiming(options) };
    // Clients treat a reply address as a channel name, and a node's name may contain any character.
    this.#member = Buffer.from(options.self).toString('base64url');
    this.#cacheClock = options.clock;
    this.#cache = new QueryCache(options.clock);
  }

  clearCache(): void {
    this.#cache = new QueryCache(this.#cacheClock);
  }

  get pending(): number {
    return this.#pending.size;
  }

  request(asked: NewRequest): PendingReply {
    const cached = this.#cached(asked);
    if (cached !== undefined) {
      const { reports } = this.#options.router;
      reports.published(asked);
      reports.ended('acked', asked, { reason: 'answered from the cache' });
      return { reply: Promise.resolve(cached), cancel: () => undefined };
    }
    if (this.#pending.size >= LIVE_LIMITS.pendingRequestsMax) {
      throw new BrokerError(
        'limit',
        `Too many requests are waiting for a response (limit ${LIVE_LIMITS.pendingRequestsMax}). Try again later`,
      );
    }
    const { clock, ids, scheduler, timeouts, router } = this.#options;
    const now = clock.now();
    const replyTo = `reply.${this.#member}.${ids.uuid()}`;
    const timeoutMs = Math.min(asked.timeoutMs, LIVE_LIMITS.requestTimeoutMsMax);
    const request: LiveRequest = { ...asked, timeoutMs, replyTo, sentAt: now };
    const reply = new Promise<LiveReply | undefined>((resolve) => {
      const timeout = timeouts.set(now + timeoutMs, () => this.#timedOut(request, resolve));
      this.#pending.set(replyTo, { request, resolve, timeout });
    });
    scheduler.poke();
    router.route(request.kind, request);
    return { reply, cancel: () => this.#end(replyTo, undefined) };
  }

  #timedOut(request: LiveRequest, resolve: (reply: undefined) => void): void {
    this.#options.router.activities.of(request.kind, request.channel).timedOut++;
    this.#options.router.reports.ended('expired', request, {
      reason: `no response within ${request.timeoutMs} ms`,
    });
    this.#pending.delete(request.replyTo);
    resolve(undefined);
  }

  /** Drops the cached replies of a channel that is deleted. */
  forgetReplies(channel: string): void {
    this.#cache.forget(channel);
  }

  #cached({ kind, channel, cache }: NewRequest): LiveReply | undefined {
    if (kind !== 'queries' || cache === undefined) return undefined;
    const reply = this.#cache.get(channel, cache.key);
    if (reply !== undefined) this.cachedReplies++;
    return reply;
  }

  reply(replyTo: string, reply: LiveReply): void {
    const member = ADDRESS.exec(replyTo)?.[1];
    if (member === undefined) return;
    if (member !== this.#member) {
      this.forward?.(Buffer.from(member, 'base64url').toString(), replyTo, reply);
      return;
    }
    const request = this.#pending.get(replyTo)?.request;
    if (request === undefined) return;
    this.#options.router.activities.of(request.kind, request.channel).replies++;
    this.#options.router.reports.ended(reply.executed ? 'acked' : 'nacked', request, {
      consumer: reply.clientId,
      heldMs: this.#options.clock.now() - request.sentAt,
      reason: reply.executed || reply.error === '' ? undefined : reply.error,
    });
    this.#cacheReply(request, reply);
    this.#end(replyTo, reply);
  }

  /** Only successful replies are cached. */
  #cacheReply({ kind, channel, cache }: LiveRequest, reply: LiveReply): void {
    if (kind !== 'queries' || cache === undefined || !reply.executed) return;
    this.#cache.set(channel, cache.key, { reply, ttlMs: cache.ttlMs });
  }

  /** Whether the caller still waits for a reply. For another node's request, only the timeout can be checked. */
  isWanted({ replyTo, sentAt, timeoutMs }: LiveRequest): boolean {
    if (ADDRESS.exec(replyTo)?.[1] === this.#member) return this.#pending.has(replyTo);
    return this.#options.clock.now() < sentAt + timeoutMs;
  }

  #end(replyTo: string, reply: LiveReply | undefined): void {
    const pending = this.#pending.get(replyTo);
    if (pending === undefined) return;
    this.#pending.delete(replyTo);
    this.#options.timeouts.cancel(pending.timeout);
    pending.resolve(reply);
  }

  /** Ends all pending requests without a reply. */
  close(): void {
    for (const replyTo of [...this.#pending.keys()]) this.#end(replyTo, undefined);
  }
}
