import { ownedCopy } from '../../base/memory/owned-bytes.ts';
import type { Clock } from '../../base/clock.ts';
import { LinkedMap } from '../../base/linked-map.ts';
import { LIVE_LIMITS } from './limits.ts';
import type { LiveReply } from './types.ts';

interface Entry {
  readonly reply: LiveReply;
  readonly until: number;
  readonly bytes: number;
}

/** The estimated overhead of an entry, apart from its strings and body. */
const ENTRY_BYTES = 256;

/** Caches replies to queries by channel and key, with the caller's time to live. Evicts the least recently used first. */
export class QueryCache {
  readonly #clock: Clock;
  /** In the order of their last use. */
  readonly #entries = new LinkedMap<string, Entry>();
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#entries.size;
  }

  get(channel: string, key: string): LiveReply | undefined {
    const name = nameOf(channel, key);
    const cached = this.#entries.get(name);
    if (cached === undefined) return undefined;
    this.#remove(name, cached);
    if (cached.until <= this.#clock.now()) return undefined;
    this.#add(name, cached);
    return cached.reply;
  }

  set(channel: string, key: string, cached: { readonly reply: LiveReply; readonly ttlMs: number }): void {
    const { reply, ttlMs } = cached;
    const name = nameOf(channel, key);
    const before = this.#entries.get(name);
    if (before !== undefined) this.#remove(name, before);
    const bytes = bytesOf(name, reply);
    if (bytes > LIVE_LIMITS.cachedBytesMax) return;
    // The body may be a view into a much larger buffer, so the cache stores a copy.
    const own = { ...reply, body: ownedCopy(reply.body), isCached: true };
    this.#add(name, { reply: own, until: this.#clock.now() + ttlMs, bytes });
    for (const [oldest, entry] of this.#entries) {
      if (this.#bytes <= LIVE_LIMITS.cachedBytesMax && this.#entries.size <= LIVE_LIMITS.cachedRepliesMax)
        break;
      this.#remove(oldest, entry);
    }
  }

  /** Drops the replies of one channel. */
  forget(channel: string): void {
    const prefix = nameOf(channel, '');
    for (const [name, cached] of this.#entries) if (name.startsWith(prefix)) this.#remove(name, cached);
  }

  #add(name: string, cached: Entry): void {
    this.#entries.set(name, cached);
    this.#bytes += cached.bytes;
  }

  #remove(name: string, cached: Entry): void {
    this.#entries.delete(name);
    this.#bytes -= cached.bytes;
  }
}

function bytesOf(name: string, reply: LiveReply): number {
  let characters = name.length + reply.metadata.length;
  for (const [key, value] of reply.tags) characters += key.length + value.length;
  return ENTRY_BYTES + 2 * characters + reply.body.byteLength;
}

/** Channel names contain no white space, so the space separates the two parts unambiguously. */
function nameOf(channel: string, key: string): string {
  return `${channel} ${key}`;
}
