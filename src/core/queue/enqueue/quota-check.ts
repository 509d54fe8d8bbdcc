import type { ChannelName } from '../../channel-name.ts';
import type { BrokerError } from '../../errors.ts';
import type { StorageQuotas } from '../../storage-quotas/storage-quotas.ts';
import { refusesMoves, type StorageQuota } from '../../storage-quotas/tally.ts';
import type { Form } from './forms.ts';

export type Targets = readonly { readonly channel: ChannelName }[];

/** The storage quotas that refuse one batch. A quota that has any room when the batch begins admits all of it. */
export class QuotaCheck {
  readonly #quotas: StorageQuotas;
  readonly #refusing: readonly StorageQuota[];

  private constructor(quotas: StorageQuotas, refusing: readonly StorageQuota[]) {
    this.#quotas = quotas;
    this.#refusing = refusing;
  }

  /** Undefined if no quota refuses anything of the batch. */
  static of(
    quotas: StorageQuotas,
    { quota }: Form,
    targets: Targets,
    source: ChannelName | undefined,
  ): QuotaCheck | undefined {
    if (quota === 'skip' || (quota === 'multiplied' && targets.length < 2)) return undefined;
    const full = quotas.full();
    if (full.length === 0) return undefined;
    if (quota === 'applies' || quota === 'per-message') return new QuotaCheck(quotas, full);
    const relieved = source === undefined ? quotas.all : quotas.reachedBy(source);
    return new QuotaCheck(
      quotas,
      full.filter((one) => !relieved.includes(one) || refusesMoves(one)),
    );
  }

  refusalOf(targets: Targets): BrokerError | undefined {
    return this.#quotas.refusalAmong(
      targets.map(({ channel }) => channel),
      (channel) => this.#quotas.reachedBy(channel).filter((quota) => this.#refusing.includes(quota)),
    );
  }
}
