import { realTime, type Clock } from '../../base/clock.ts';
import { realSleep } from '../../base/within.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { NodeBus } from '../../core/ports/node-bus.ts';
import { ROUTES } from '../services.ts';

/** How often, and how many times, the other nodes are asked about a route that is moving. */
const POLL = { ms: 25, max: 80 } as const;

/** What the node that runs a route says about it. */
export interface RouteStatus {
  readonly id: string;
  /** The queue or the logs that it reads. */
  readonly channels: readonly ChannelName[];
  readonly readsLog: boolean;
  readonly backlog: number;
  readonly problem?: string | undefined;
}

/** Asks the other nodes about their routes. A node that does not answer loses its lease, and its batches with it. */
export class RoutePeers {
  readonly #bus: NodeBus;
  readonly #clock: Clock;
  readonly #ownStatuses: (ids: readonly string[]) => Promise<readonly RouteStatus[]>;
  #next: { readonly ids: Set<string>; readonly found: Promise<ReadonlyMap<string, RouteStatus>> } | undefined;

  constructor(
    bus: NodeBus,
    clock: Clock,
    ownStatuses: (ids: readonly string[]) => Promise<readonly RouteStatus[]>,
  ) {
    this.#bus = bus;
    this.#clock = clock;
    this.#ownStatuses = ownStatuses;
  }

  /** Waits briefly until no other node has these routes. Returns those that one still has. */
  async untilReleased(
    ids: readonly string[],
    isWanted: (id: string) => boolean = () => true,
  ): Promise<readonly string[]> {
    let held = ids;
    for (let polls = 0; polls < POLL.max && held.some(isWanted); polls++) {
      if (polls > 0) await realSleep(this.#clock, POLL.ms);
      const { answers } = await ROUTES.askAll(this.#bus, { held });
      held = [...answers.values()].flat();
    }
    return held;
  }

  /** Undefined if no node runs it. The calls of one turn share their questions. */
  async statusOf(id: string): Promise<RouteStatus | undefined> {
    if (this.#next === undefined) {
      const ids = new Set<string>();
      this.#next = { ids, found: Promise.resolve().then(() => this.#find(ids)) };
    }
    this.#next.ids.add(id);
    return (await this.#next.found).get(id);
  }

  async #find(ids: ReadonlySet<string>): Promise<ReadonlyMap<string, RouteStatus>> {
    this.#next = undefined;
    const found = new Map<string, RouteStatus>();
    const until = realTime(this.#clock).now() + POLL.max * POLL.ms;
    for (;;) {
      const status = [...ids].filter((id) => !found.has(id));
      const [own, { answers }] = await Promise.all([
        this.#ownStatuses(status),
        ROUTES.askAll(this.#bus, { status }),
      ]);
      for (const one of [own, ...answers.values()].flat()) found.set(one.id, one);
      if (found.size === ids.size || realTime(this.#clock).now() >= until) return found;
      await realSleep(this.#clock, POLL.ms);
    }
  }
}
