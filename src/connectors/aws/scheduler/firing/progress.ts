import type { Broker } from '../../../../core/broker-api.ts';
import type { PartitionStore, RecordChange } from '../../../../core/ports/partition-state.ts';
import { PROGRESS_KIND, type ProgressRecord } from '../../event-model/scheduler/records.ts';
import { idOf, type Agenda, type Source } from './agenda.ts';

interface Unsaved {
  /** For the engine's own store. */
  readonly own: readonly RecordChange[];
  /** For the catalog, if that is another store. No firing waits for these. */
  readonly shared: readonly RecordChange[];
}

/** Stores how far each entry has fired, and deletes the entries that are finished. */
export class Progress {
  readonly #broker: Broker;
  readonly #agenda: Agenda;
  readonly #store: Pick<PartitionStore, 'registry' | 'change'>;

  constructor(broker: Broker, agenda: Agenda, store: PartitionStore | undefined) {
    this.#broker = broker;
    this.#agenda = agenda;
    this.#store = store ?? broker;
  }

  /** After an import, the record is in the catalog. */
  get(id: string): ProgressRecord | undefined {
    const entry = this.#store.registry.get<ProgressRecord>(PROGRESS_KIND, id);
    return (entry ?? this.#broker.registry.get<ProgressRecord>(PROGRESS_KIND, id))?.value;
  }

  /** The keys of all entries, and of deleted ones that still have a record. */
  keysOf(source: Source): ReadonlySet<string> {
    const prefix = idOf(source, '');
    const keys = new Set(this.#broker.registry.list(source.kind).map(({ key }) => key));
    for (const { key } of this.#store.registry.scan(PROGRESS_KIND, '', prefix))
      keys.add(key.slice(prefix.length));
    return keys;
  }

  /** What is not stored yet about one entry. Save it only while none of the entry's occurrences is being handed over. */
  changesFor(source: Source, key: string, firesHere: boolean): Unsaved {
    const { registry } = this.#broker;
    const id = idOf(source, key);
    const entry = registry.get(source.kind, key);
    const stored = this.#store.registry.get<ProgressRecord>(PROGRESS_KIND, id)?.value;
    const removal = { do: 'remove', kind: PROGRESS_KIND, key: id } as const;
    const forget = stored === undefined ? [] : [removal];
    if (entry === undefined) return { own: forget, shared: [] };
    if (!firesHere) return { own: [], shared: [] };
    const item = this.#agenda.get(id);
    const hasFired = item !== undefined && item.doneUntil > -Infinity;
    const own: RecordChange[] = [];
    if (hasFired && (stored?.revision !== item.revision || stored.time !== item.doneUntil)) {
      const value: ProgressRecord = { revision: item.revision, time: item.doneUntil };
      own.push({ do: 'put', kind: PROGRESS_KIND, key: id, value });
    }
    const isApart = this.#store !== this.#broker;
    if (source.isObsolete(entry, hasFired && !this.#agenda.isPlanned(item))) {
      const deletion = { do: 'remove', kind: source.kind, key, expected: entry.version } as const;
      return isApart ? { own, shared: [deletion] } : { own: [deletion, ...forget], shared: [] };
    }
    const isImported = isApart && hasFired && registry.get(PROGRESS_KIND, id) !== undefined;
    return { own, shared: isImported ? [removal] : [] };
  }

  /** Never rejects. `failed` may be called after it has resolved. */
  async save({ own, shared }: Unsaved, failed: (error: unknown) => void): Promise<void> {
    try {
      if (own.length > 0) await this.#store.change(own);
      if (shared.length > 0) this.#broker.change(shared).catch(failed);
    } catch (error) {
      failed(error);
    }
  }
}
