import type { NatsConnection } from '@nats-io/transport-node';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { Coordinator } from '../contract.ts';
import { pause } from '../held-calls.ts';
import { reportOf } from '../partitions/reports.ts';
import { dialServer, type NatsIdentity } from './connection.ts';
import { probeReach } from './isolation.ts';
import { knownServers, reconnectTo } from './server-pool.ts';

const POLL_MS = 500;
/** How long a node waits for its preferred server, and for streams that have no leader. An election takes up to nine seconds. */
const PATIENCE_MS = 10_000;

interface OwnServerParts {
  readonly nc: NatsConnection;
  readonly coordinator: Coordinator;
  /** The URL of the server on this node's host, if it is known. */
  readonly preferred: string | undefined;
  readonly identity: NatsIdentity;
  readonly streams: readonly string[];
  /** The state of the connected server in a stream. Never rejects. */
  readonly stateIn: (stream: string) => Promise<'leads' | 'current' | 'behind' | 'absent' | 'unknown'>;
  readonly clock: Clock;
  readonly monotonicMs: () => number;
  readonly log: Log;
}

/**
 * Keeps a node that joins, or has lost its term, from taking partitions before it is connected to its host's server and that server has
 * caught up. Later, a change of server would break the links of the partitions that it leads.
 */
export class OwnServer {
  readonly #parts: OwnServerParts;
  #readyTerm: number | undefined;
  #isWaiting = false;

  constructor(parts: OwnServerParts) {
    this.#parts = parts;
  }

  /**
   * Whether this node may take partitions. Once true, it stays true for the term. A node does not wait if no other node
   * takes partitions.
   */
  get isReady(): boolean {
    const { nc, coordinator } = this.#parts;
    const { term } = coordinator.leaseTerm;
    if (nc.info !== undefined && nc.info.cluster === undefined) this.#readyTerm = term;
    if (this.#readyTerm === term) return true;
    if (!this.#isWaiting) void this.#wait();
    return false;
  }

  /** Never rejects. */
  async #wait(): Promise<void> {
    const { nc, coordinator, clock, monotonicMs } = this.#parts;
    this.#isWaiting = true;
    let since = monotonicMs();
    while (!nc.isClosed()) {
      const { term } = coordinator.leaseTerm;
      if (coordinator.hasLease === false) since = monotonicMs();
      else if (await this.#check(monotonicMs() - since < PATIENCE_MS)) {
        this.#readyTerm = term;
        this.#isWaiting = false;
        coordinator.announce();
        return;
      }
      await pause(clock, POLL_MS);
    }
  }

  async #check(isPatient: boolean): Promise<boolean> {
    const { coordinator, streams, stateIn } = this.#parts;
    const isPlaced = !isPatient || (await this.#usePreferred().catch(() => false));
    const others = coordinator.members().filter(({ id }) => id !== coordinator.self.id);
    if (others.every((member) => reportOf(member).takes === 0)) return true;
    if (!isPlaced) return false;
    const states = await Promise.all(streams.map(stateIn));
    return !states.includes('behind') && !(isPatient && states.includes('unknown'));
  }

  /** Returns true if the node is connected to its preferred server. Otherwise it begins to move there, if that server has its peers. */
  async #usePreferred(): Promise<boolean> {
    const { nc, preferred, identity, streams, log } = this.#parts;
    const server = knownServers(nc).find(({ src }) => src === preferred);
    if (server === undefined || server.listen === nc.getServer()) return true;
    const probe = await dialServer(server, identity);
    try {
      if (probe.info?.server_id === nc.info?.server_id) return true;
      if ((await probeReach(probe, streams)) !== 'connected') return false;
    } finally {
      await probe.close();
    }
    log.info('Returning to the preferred NATS server', { server: server.listen });
    await reconnectTo(nc, server);
    return false;
  }
}
