import type { Resource } from '../../connectors/kit/resources/resources.ts';
import { storageKey, type Lookup } from './names.ts';
import type { RouteRecord } from './records.ts';

interface Reader {
  readonly record: RouteRecord;
  follow(): Promise<void>;
}

/** The running routes by their source. Of those that name one queue, only the oldest may read it. */
export class Readers {
  readonly #lookup: Lookup;
  readonly #bySource = new Map<string, Set<Reader>>();
  readonly #sources = new Map<Reader, { readonly key: string; readonly isQueue: boolean }>();

  constructor(lookup: Lookup) {
    this.#lookup = lookup;
  }

  set(reader: Reader, source: Resource | undefined): void {
    const before = this.#sources.get(reader);
    const after = source && { key: storageKey(this.#lookup, source), isQueue: source.role === 'queue' };
    if (before?.key === after?.key) return;
    if (before !== undefined) {
      const readers = this.#bySource.get(before.key);
      if (readers?.delete(reader) === true && readers.size === 0) this.#bySource.delete(before.key);
      this.#sources.delete(reader);
    }
    for (const one of [before, after])
      if (one?.isQueue === true) for (const rival of this.#bySource.get(one.key) ?? []) void rival.follow();
    if (after === undefined) return;
    this.#bySource.getOrInsertComputed(after.key, () => new Set()).add(reader);
    this.#sources.set(reader, after);
  }

  has(source: Resource): boolean {
    return this.#bySource.has(storageKey(this.#lookup, source));
  }

  /** The name of an older route from the same queue. */
  rivalOf({ createdAt, id }: RouteRecord, queue: Resource): string | undefined {
    for (const { record } of this.#bySource.get(storageKey(this.#lookup, queue)) ?? [])
      if (record.createdAt === createdAt ? record.id < id : record.createdAt < createdAt)
        return record.definition.name;
    return undefined;
  }
}
