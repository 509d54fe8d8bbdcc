import { setMaxListeners } from 'node:events';
import type { Log } from '../../../base/log.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { PartitionedNode } from '../../kit/cluster-nodes.ts';
import { pause } from '../../kit/delivery/pause.ts';
import { isTransient, replyErrorOf } from '../errors.ts';
import { CLUSTER_LIMITS } from './limits.ts';

/** Whether a request has lost its locks, its answer or a compare-and-set, or a node has not answered it. */
export function isInterrupted(caught: unknown): boolean {
  const { kind, errorCode } = BrokerError.from(caught);
  if (errorCode === 'version-conflict') return true;
  return kind === 'unavailable' && (errorCode === undefined || errorCode === 'outcome-unknown');
}

/** Repeats what the cluster cannot: work of several steps, such as a change of definitions under its locks. */
export class Retries {
  readonly #peers: PartitionedNode;
  readonly #log: Log;
  readonly #stopping = new AbortController();

  constructor(peers: PartitionedNode, log: Log) {
    this.#peers = peers;
    this.#log = log;
    setMaxListeners(0, this.#stopping.signal);
  }

  get isStopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Waits on the cluster's clock, or until this node stops. */
  pause(ms: number): Promise<void> {
    return pause(this.#peers.clock, ms, this.#stopping.signal);
  }

  async repeat<T>(attempt: (isRepeated: boolean) => Promise<T>): Promise<T> {
    const until = this.#peers.monotonicMs() + CLUSTER_LIMITS.repeatMs;
    for (let isRepeated = false; ; isRepeated = true) {
      try {
        return await attempt(isRepeated);
      } catch (caught) {
        if (!isInterrupted(caught) || this.isStopped || this.#peers.monotonicMs() >= until) throw caught;
      }
      await this.pause(CLUSTER_LIMITS.retryMs);
    }
  }

  /** Repeats work that no client waits for, and never rejects. A stopping node leaves it to the controller's leader. */
  async inBackground(work: () => Promise<void>): Promise<void> {
    while (!this.isStopped) {
      try {
        await work();
        return;
      } catch (error) {
        if (!isTransient(replyErrorOf(error))) {
          this.#log.warn("Failed to update the cluster's AMQP definitions", { error });
          return;
        }
      }
      await this.pause(CLUSTER_LIMITS.tickMs);
    }
  }
}
