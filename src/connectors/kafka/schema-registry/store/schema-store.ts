import type { Broker } from '../../../../core/broker-api.ts';
import { retryOnConflict } from '../../../../core/registry/conflicts.ts';
import type { Change } from '../../../../core/registry/types.ts';
import type { StrictMode } from '../../../../core/strict/strict-mode.ts';
import { notPermitted } from '../errors.ts';
import {
  COUNTER_KEY,
  COUNTER_KIND,
  DECLARED_KIND,
  DELETED_KIND,
  numberKey,
  SCHEMA_KIND,
  VERSION_KIND,
  type DeclaredSchema,
  type SETTINGS_KIND,
} from './records.ts';
import { StoredSchemas } from './stored-schemas.ts';

/** The deleted ids whose schemas are remembered. The lowest are forgotten first. */
const DELETED_IDS_MAX = 10_000;
const COUNTED = { [SCHEMA_KIND]: 'schemas', [VERSION_KIND]: 'versions' } as Readonly<Record<string, string>>;

/** The changes of one request, which are stored together or not at all. */
export class Transaction {
  readonly changes: Change[] = [];
  nextId: number;

  constructor(nextId: number) {
    this.nextId = nextId;
  }

  put(kind: string, key: string, value: unknown): void {
    this.changes.push({ do: 'put', kind, key, value });
  }

  remove(kind: string, key: string): void {
    this.changes.push({ do: 'remove', kind, key });
  }
}

/** The built-in registry's state, which lives in the core's registry. It checks no access rules. */
export class SchemaStore {
  readonly schemas: StoredSchemas;
  readonly strict: StrictMode;
  readonly #broker: Broker;
  readonly #entriesMax: number;
  readonly #current: () => Promise<void> | undefined;

  constructor(
    broker: Broker,
    entriesMax: number,
    current: () => Promise<void> | undefined,
    strict: StrictMode,
  ) {
    this.strict = strict;
    this.schemas = new StoredSchemas(broker.registry);
    this.#broker = broker;
    this.#entriesMax = entriesMax;
    this.#current = current;
  }

  /** Runs `plan` and stores its changes. If any node has changed the registry since it began, it runs again. */
  transact<T>(plan: (transaction: Transaction) => T | Promise<T>): Promise<T> {
    return retryOnConflict(this.#broker, async () => {
      await this.#current();
      const counter = this.#broker.registry.get<number>(COUNTER_KIND, COUNTER_KEY);
      const transaction = new Transaction(counter?.value ?? 1);
      const result = await plan(transaction);
      const { changes, nextId } = transaction;
      if (changes.length > 0)
        await this.#broker.change([
          { do: 'put', kind: COUNTER_KIND, key: COUNTER_KEY, value: nextId, expected: counter?.version ?? 0 },
          ...changes,
        ]);
      return result;
    });
  }

  /** Throws unless there is room for another entry of the kind. */
  requireRoom(kind: typeof SCHEMA_KIND | typeof VERSION_KIND | typeof SETTINGS_KIND): void {
    if (this.#broker.registry.count(kind) < this.#entriesMax) return;
    throw notPermitted(
      `The registry has reached its limit of ${this.#entriesMax} ${COUNTED[kind] ?? 'configured subjects'}. ` +
        'Delete subjects permanently, or raise CONNECTORS_KAFKA_MAX_SCHEMAS.',
    );
  }

  wasDeclared(key: string): boolean {
    return this.#broker.registry.get(DECLARED_KIND, key) !== undefined;
  }

  declared(subject: string): DeclaredSchema | undefined {
    return this.#broker.registry.get<DeclaredSchema>(DECLARED_KIND, subject)?.value;
  }

  deletedDigest(id: number): string | undefined {
    return this.#broker.registry.get<string>(DELETED_KIND, numberKey(id))?.value;
  }

  /** Call it once in a transaction, with the digests by id. */
  rememberDeleted(transaction: Transaction, digests: ReadonlyMap<number, string>): void {
    const { registry } = this.#broker;
    let excess = registry.count(DELETED_KIND) + digests.size - DELETED_IDS_MAX;
    for (const { key } of registry.scan(DELETED_KIND, '')) {
      if (excess-- <= 0) break;
      if (!digests.has(Number(key))) transaction.remove(DELETED_KIND, key);
    }
    for (const [id, digest] of digests) transaction.put(DELETED_KIND, numberKey(id), digest);
  }
}
