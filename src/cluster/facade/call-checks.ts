import { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Leadership } from '../../core/ports/leadership.ts';
import type { Coordinator } from '../contract.ts';
import type { NodeFeature } from '../features.ts';
import { pause, type Patience } from '../held-calls.ts';
import type { Links } from '../remote/links.ts';
import type { ArrivedCalls } from './arrived-calls.ts';
import { CLAIM_WAIT_SHARE } from './reclaims.ts';

const SERVICE = 'arrived-calls' satisfies NodeFeature;
/** How often a waiting leader checks the members and its leadership, and asks a member again that it could not reach. */
const POLL_MS = 50;

export interface CallChecksParts extends Patience {
  readonly coordinator: Coordinator;
  readonly links: Links;
  readonly arrived: Pick<ArrivedCalls, 'answeredIn'>;
  readonly log: Log;
}

/**
 * Lets a leader wait until every node has answered the calls on leases that had reached that node. Implements both the
 * request and its answer.
 */
export class CallChecks {
  readonly #parts: CallChecksParts;

  constructor(parts: CallChecksParts) {
    this.#parts = parts;
    parts.links.serve(SERVICE, async (body) => {
      await parts.arrived.answeredIn(new ByteReader(body).varint());
      return new Uint8Array(0);
    });
  }

  /**
   * See `ExpiryRoundsParts.awaitNodes`. The leader waits for a node as long as it would wait for that node's claim. Time
   * during which the leader itself is paused does not count.
   */
  async awaitNodes(partition: number, leadership: Leadership, signal: AbortSignal): Promise<void> {
    const { coordinator, clock, waitMs, log } = this.#parts;
    const isMember = (id: string): boolean =>
      id === coordinator.self.id || coordinator.members().some((one) => one.id === id);
    // Wait until this node's lease is certain, because until then the list of members may be out of date.
    while (!leadership.held && !signal.aborted) await pause(clock, POLL_MS);
    const awaited = new Set([coordinator.self.id, ...coordinator.members().map(({ id }) => id)]);
    let woken = Promise.withResolvers<undefined>();
    for (const id of awaited)
      void this.#ask(id, partition, () => awaited.has(id)).then(() => {
        if (awaited.delete(id) && awaited.size === 0) woken.resolve(undefined);
      });
    let leftMs = waitMs * CLAIM_WAIT_SHARE;
    while (!signal.aborted && (!leadership.held || (awaited.size > 0 && leftMs > 0))) {
      const timer = clock.after(POLL_MS, () => woken.resolve(undefined));
      await woken.promise;
      timer.cancel();
      woken = Promise.withResolvers();
      if (!leadership.held) continue;
      leftMs -= POLL_MS;
      for (const id of awaited) if (!isMember(id)) awaited.delete(id);
    }
    if (awaited.size > 0 && !signal.aborted)
      log.warn('Gave up on nodes whose calls have not reached a leader; ending the leases that are due', {
        partition,
        members: [...awaited].join(', '),
      });
    awaited.clear();
  }

  /** Never rejects. */
  async #ask(id: string, partition: number, isAwaited: () => boolean): Promise<unknown> {
    const { coordinator, arrived, links, clock } = this.#parts;
    if (id === coordinator.self.id) return arrived.answeredIn(partition);
    const w = new ByteWriter(8);
    w.varint(partition);
    while (isAwaited()) {
      try {
        return await links.call({ id }, SERVICE, w.buffer.subarray(0, w.length));
      } catch (caught) {
        // Stop asking a node that lacks the service. That node is starting or stopping, and has no clients.
        if (BrokerError.from((caught as Error).cause).errorCode === 'missing-service') break;
        await pause(clock, POLL_MS);
      }
    }
    return undefined;
  }
}
