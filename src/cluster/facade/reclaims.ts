import type { Clock } from '../../base/clock.js';
import type { Coordinator, Member } from '../contract.js';
import { announces } from '../features.js';
import { pause } from '../held-calls.js';
import type { Links } from '../remote/links.js';
import { readValue, writeValue } from '../remote/values.js';
import { ByteReader, ByteWriter } from '../../base/bytes.js';
import type { ClusterConsumers } from './cluster-consumers.js';
import type { Holdings } from './holdings.js';
import type { Routes } from './route.js';

const SERVICE = 'reclaim';
/** How often a node checks whether its consumers have reached the new leader. */
const POLL_MS = 5;

type NewLeader = readonly [partition: number, leader: string, epoch: number];

export interface ReclaimsParts {
  readonly coordinator: Coordinator;
  readonly links: Links;
  readonly routes: Routes;
  readonly holdings: Holdings;
  readonly consumers: ClusterConsumers;
  readonly clock: Clock;
}

/** Both sides of the call with which a partition's new leader waits for the nodes to reclaim what their clients hold. */
export class Reclaims {
  readonly #parts: ReclaimsParts;

  constructor(parts: ReclaimsParts) {
    this.#parts = parts;
    parts.links.serve(SERVICE, async (body, signal) => {
      await this.#attach(readValue(new ByteReader(body)) as NewLeader, signal);
      return new Uint8Array(0);
    });
  }

  /** See `TakeOverParts.askNodes`. A node of an earlier release reclaims nothing. */
  askNodes(partition: number, epoch: number, signal: AbortSignal): Promise<unknown> {
    const { coordinator, links } = this.#parts;
    const call: NewLeader = [partition, coordinator.self.id, epoch];
    const w = new ByteWriter(64);
    writeValue(w, call);
    const ask = async (member: Member): Promise<unknown> => {
      if (member.id === coordinator.self.id) return this.#attach(call, signal);
      return (
        announces(member, SERVICE) && links.call(member, SERVICE, w.buffer.subarray(0, w.length), signal)
      );
    };
    return Promise.allSettled(coordinator.members().map(ask));
  }

  /** Resolves when the new leader has this node's claim and its consumers. */
  async #attach([partition, leader, epoch]: NewLeader, signal: AbortSignal): Promise<void> {
    const { routes, holdings, consumers, clock } = this.#parts;
    await routes.follow(partition, leader, epoch);
    if (!holdings.holdsAny(partition) && consumers.in(partition).length === 0) return;
    // The first confirmation attaches this node. The second follows its consumers on the same link.
    await holdings.confirm(partition);
    while (!signal.aborted && consumers.in(partition).some(({ isAttached }) => !isAttached))
      await pause(clock, POLL_MS);
    await holdings.confirm(partition);
  }
}
