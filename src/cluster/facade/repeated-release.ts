import type { LeaseToken, SettleRequest, SettleResult } from '../../core/queue-types.ts';
import type { Partition } from '../partitions/partition.ts';

/**
 * Reports a release as accepted if it had to be repeated at another leader or on another link, even if the repeat was
 * refused. A released message is delivered again before the release is stored. If the leader crashes in between, the next
 * leader learns of that delivery from a claim and refuses the repeat, although the release has had its effect. No leader can
 * tell this from a release that came too late, and in that case the message has returned to its queue as well.
 */
export class RepeatedRelease {
  readonly #tokens: readonly LeaseToken[];
  readonly #firstSentTo = new Map<LeaseToken, Partition>();
  readonly #repeated = new Set<LeaseToken>();

  private constructor(tokens: readonly LeaseToken[]) {
    this.#tokens = tokens;
  }

  /** Undefined for any other settlement, and for a release whose caller does not wait for the write. */
  static of({ tokens, settlement, durable }: SettleRequest): RepeatedRelease | undefined {
    return settlement.kind === 'nack' && durable === true ? new RepeatedRelease(tokens) : undefined;
  }

  readonly onSend = (partition: Partition, tokens: readonly LeaseToken[]): void => {
    for (const token of tokens) {
      const first = this.#firstSentTo.get(token);
      if (first === undefined) this.#firstSentTo.set(token, partition);
      else if (first !== partition) this.#repeated.add(token);
    }
  };

  readonly correct = (result: SettleResult): SettleResult => ({
    ...result,
    refused: result.refused.filter((i) => !this.#repeated.has(this.#tokens[i] as LeaseToken)),
  });
}
