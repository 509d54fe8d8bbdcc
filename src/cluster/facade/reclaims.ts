import type { Log } from '../../base/log.ts';
import { within } from '../../base/within.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Coordinator } from '../contract.ts';
import { CONSUMER_RETURN_MS } from '../partitions/partition.ts';
import { pause, type Patience } from '../held-calls.ts';
import type { Links } from '../remote/links.ts';
import { readValue, writeValue } from '../remote/values.ts';
import { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { ClusterConsumers } from './cluster-consumers.ts';
import type { Holdings } from './holdings.ts';
import type { Routes } from './route.ts';

const SERVICE = 'reclaim';
/** How often a node checks whether its consumers have reached the new leader. */
const POLL_MS = 5;
/** Pause before a member that could not be reached is asked again. */
const RETRY_MS = 50;
/** The longest that one member can hold up a new leader, as a fraction of the time that a call waits for a leader. */
export const CLAIM_WAIT_SHARE = 1 / 3;

type NewLeader = readonly [partition: number, leader: string, epoch: number];

export interface ReclaimsParts extends Patience {
  readonly coordinator: Coordinator;
  readonly links: Links;
  readonly routes: Routes;
  readonly holdings: Holdings;
  readonly consumers: ClusterConsumers;
  readonly log: Log;
}

/**
 * Lets a partition's new leader wait until the nodes have reclaimed what their clients hold. Implements both the request and
 * its answer.
 */
export class Reclaims {
  readonly #parts: ReclaimsParts;

  constructor(parts: ReclaimsParts) {
    this.#parts = parts;
    parts.links.serve(SERVICE, async (body, signal) => {
      await this.#attach(readValue(new ByteReader(body)) as NewLeader, signal);
      return new Uint8Array(0);
    });
  }

  /** See `TakeOverParts.askNodes`. */
  async askNodes(partition: number, epoch: number, signal: AbortSignal): Promise<void> {
    const { coordinator, clock, waitMs, log } = this.#parts;
    const members = new Set(coordinator.members().map(({ id }) => id));
    const answers = Array.from(members, async (id) => {
      await this.#ask(id, [partition, coordinator.self.id, epoch], signal);
      members.delete(id);
    });
    await within(clock, waitMs * CLAIM_WAIT_SHARE, Promise.all(answers));
    if (members.size > 0 && !signal.aborted)
      log.warn("Gave up on nodes that have not reached a new leader; requeuing their clients' messages", {
        partition,
        members: [...members].join(', '),
      });
  }

  /** Resolves when the node has answered or is no longer a member. */
  async #ask(id: string, call: NewLeader, signal: AbortSignal): Promise<unknown> {
    const { coordinator, links, clock } = this.#parts;
    if (id === coordinator.self.id) return this.#attach(call, signal);
    const w = new ByteWriter(64);
    writeValue(w, call);
    while (!signal.aborted && coordinator.members().some((member) => member.id === id)) {
      try {
        return await links.call({ id }, SERVICE, w.buffer.subarray(0, w.length), signal);
      } catch (caught) {
        // Stop asking a node that lacks the service. That node is starting or stopping, and has no clients.
        if (BrokerError.from((caught as Error).cause).errorCode === 'missing-service') break;
        await pause(clock, RETRY_MS);
      }
    }
    return undefined;
  }

  /** Resolves when the new leader has this node's claim and its consumers. */
  async #attach([partition, leader, epoch]: NewLeader, signal: AbortSignal): Promise<void> {
    const { routes, holdings, consumers, clock } = this.#parts;
    await routes.follow(partition, leader, epoch);
    if (!holdings.holdsAny(partition) && consumers.in(partition).length === 0) return;
    // Two round trips to the new leader are needed. The first connects this node, which sends its claim. The second is sent
    // after the consumers' requests on the same link, so its answer proves that the leader has received them.
    await holdings.confirm(partition);
    const isDue = (): boolean => !signal.aborted && consumers.in(partition).some((one) => !one.isAttached);
    for (let leftMs = CONSUMER_RETURN_MS; leftMs > 0 && isDue(); leftMs -= POLL_MS)
      await pause(clock, POLL_MS);
    await holdings.confirm(partition);
  }
}
