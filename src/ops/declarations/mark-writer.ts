import type { Broker } from '../../core/broker-api.ts';
import type { Change } from '../../core/registry/types.ts';
import { MARK_KIND, markOf, type Mark } from './marks.ts';
import { isSameState } from '../../connectors/kit/declared/states.ts';

const MARKS_PER_WRITE = 200;

/** The marks as one run sees and changes them. Each change is written behind the run, so that a step does not wait for its mark. */
export class MarkWriter {
  readonly #broker: Broker;
  readonly #isStored: boolean;
  readonly #changed = new Map<string, Mark | undefined>();
  readonly #unwritten: Change[] = [];
  #writing: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;

  /** With `isStored` false, the changes stay in this object. */
  constructor(broker: Broker, isStored: boolean) {
    this.#broker = broker;
    this.#isStored = isStored;
  }

  get(key: string): Mark | undefined {
    return this.#changed.has(key) ? this.#changed.get(key) : markOf(this.#broker.registry, key);
  }

  /** A mark without claims is removed. */
  set(key: string, given: Mark | undefined): void {
    const mark = given?.claims.length === 0 ? undefined : given;
    const isSame = isSameState(mark, this.get(key));
    this.#changed.set(key, mark);
    if (isSame || !this.#isStored) return;
    this.#unwritten.push(
      mark === undefined
        ? { do: 'remove', kind: MARK_KIND, key }
        : { do: 'put', kind: MARK_KIND, key, value: JSON.parse(JSON.stringify(mark)) as unknown },
    );
    this.#writing ??= this.#write();
  }

  /** Resolves when every change is stored, and rejects if one could not be. */
  async flush(): Promise<void> {
    await this.#writing;
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  async #write(): Promise<void> {
    do {
      const batch = this.#unwritten.splice(0, MARKS_PER_WRITE) as Extract<Change, { key: string }>[];
      const lastByKey = new Map(batch.map((change) => [change.key, change]));
      await this.#broker
        .change([...lastByKey.values()])
        .catch((error: unknown) => (this.#failure ??= { error }));
    } while (this.#unwritten.length > 0);
    this.#writing = undefined;
  }
}
