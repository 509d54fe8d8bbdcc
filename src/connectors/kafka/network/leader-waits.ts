import { realTime, type Clock } from '../../../base/clock.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { ClusterNodes } from '../../kit/cluster-nodes.ts';

/** How often a pending read checks that its log has a leader. A hand-over takes less. */
const CHECK_MS = 1_000;

/**
 * Gives up the reads of a log that has no leader. The broker would hold them until it has one, and with them the other partitions of their
 * request and the later requests of their connection. Clients ask again for such a partition.
 */
export class LeaderWaits {
  readonly #clock: Clock;
  readonly #nodes: Pick<ClusterNodes, 'layoutOf'> | undefined;
  /** The logs for which the broker still holds a read that was given up. */
  readonly #leaderless = new Set<ChannelName>();

  constructor(clock: Clock, nodes: Pick<ClusterNodes, 'layoutOf'> | undefined) {
    this.#clock = realTime(clock);
    this.#nodes = nodes;
  }

  read<T>(log: ChannelName, read: () => Promise<T>): Promise<T> {
    const nodes = this.#nodes;
    if (nodes === undefined) return read();
    if (this.#leaderless.has(log)) return Promise.reject(noLeader(log));
    return new Promise((resolve, reject) => {
      const reading = read();
      const check = (): void => {
        if (nodes.layoutOf('kafka').leaderOf({ log }) === undefined) {
          this.#leaderless.add(log);
          reject(noLeader(log));
        } else timer = this.#clock.after(CHECK_MS, check);
      };
      let timer = this.#clock.after(CHECK_MS, check);
      void reading.then(resolve, reject).then(() => {
        timer.cancel();
        this.#leaderless.delete(log);
      });
    });
  }
}

function noLeader(log: ChannelName): BrokerError {
  return new BrokerError('unavailable', `No node is serving '${log}' at the moment. Try again`);
}
