import { brokerVariations } from '../explorer/variations/start.ts';
import type { Variation } from '../explorer/variations/table.ts';
import type { Server } from './suite.ts';

/** Scripts that run side by side need at most two brokers, and shrinking a third. */
const SERVERS_MAX = 3;

type Start = (variations: readonly Variation[] | undefined) => Promise<Server>;

/** One Polymq for each set of variations that changes how it starts. */
export class PolymqPool {
  readonly #start: Start;
  /** The one that was asked for last comes last. */
  readonly #entries = new Map<string, { readonly server: Promise<Server>; users: number }>();

  constructor(start: Start) {
    this.#start = start;
  }

  async use<T>(
    variations: readonly Variation[] | undefined,
    work: (server: Server) => Promise<T>,
  ): Promise<T> {
    const own = brokerVariations(variations);
    const key = own?.join() ?? 'plain';
    const entry = this.#entries.get(key) ?? { server: this.#start(own), users: 0 };
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    entry.users++;
    try {
      const unused = [...this.#entries].filter(([, { users }]) => users === 0);
      await this.#stop(unused.slice(0, Math.max(0, this.#entries.size - SERVERS_MAX)).map(([name]) => name));
      return await work(await entry.server);
    } finally {
      entry.users--;
    }
  }

  close(): Promise<void> {
    return this.#stop([...this.#entries.keys()]);
  }

  async #stop(keys: readonly string[]): Promise<void> {
    const starts = keys.map((key) => this.#entries.get(key)!.server);
    for (const key of keys) this.#entries.delete(key);
    // A start that has failed was reported to its user, and has left nothing to stop.
    for (const start of await Promise.allSettled(starts))
      if (start.status === 'fulfilled') await start.value.stop();
  }
}
