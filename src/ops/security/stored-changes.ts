import type { Broker } from '../../core/broker-api.ts';
import { BrokerError } from '../../core/errors.ts';
import type { RecordChange } from '../../core/ports/registry-view.ts';

/** Writes the entries of one registry kind, and limits their number. */
export class StoredChanges {
  readonly #broker: Broker;
  readonly #plural: string;
  readonly #max: number;
  #adding = 0;

  constructor(broker: Broker, plural: string, max: number) {
    this.#broker = broker;
    this.#plural = plural;
    this.#max = max;
  }

  async apply(change: RecordChange): Promise<void> {
    const { registry } = this.#broker;
    const added = Number(change.do === 'put' && registry.get(change.kind, change.key) === undefined);
    if (added > 0 && registry.count(change.kind) + this.#adding >= this.#max)
      throw new BrokerError('limit', `There are ${this.#max} ${this.#plural} already, which is the limit.`);
    this.#adding += added;
    await this.#broker.change([change]).finally(() => (this.#adding -= added));
  }
}
