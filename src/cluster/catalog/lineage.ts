// Lets a partition tell a deleted channel from a channel that the catalog has lost. A catalog that was lost, or restored
// from an old copy, lacks channels that nobody deleted. So each catalog leader numbers the channels that it creates, and
// stores the count with each creation: a missing channel whose number is within the count was deleted. See docs/adr/0072.
import type { IdSource } from '../../base/ids.ts';
import type { Change, RegistryView } from '../../core/registry/types.ts';
import { FIRST_CHANNEL_ID } from './records.ts';

/** These records are stored under this registry kind, because every release leaves it out of an export. */
const { kind } = FIRST_CHANNEL_ID;

/** The number of times that an operator has accepted a loss of the controller's data. It is in the catalog, but not in the journal. */
export const GENERATION = { kind, key: 'generation' } as const;

/**
 * The most series of one catalog leader. Concurrent batches use different series, because batches that write the same count
 * cannot share a commit.
 */
const SERIES_MAX = 16;

type Registry = Pick<RegistryView, 'get'>;

const countKey = (series: string): string => `created.${series}`;
const deletionKey = (incarnation: string): string => `deleted.${incarnation}`;

export function generationOf(registry: Registry): number {
  return registry.get<number>(kind, GENERATION.key)?.value ?? 0;
}

/** Whether the catalog has had this incarnation of a channel, so that its absence means a deletion. */
export function wasInCatalog(registry: Registry, incarnation: string): boolean {
  if (registry.get(kind, deletionKey(incarnation)) !== undefined) return true;
  // Imported channels and those of releases before 0.5.0 have no number.
  return incarnation.includes(':') ? isProvenByCount(registry, incarnation) : generationOf(registry) === 0;
}

/** Like `wasInCatalog`, but also right for a catalog that lacks the latest changes. */
export function isProvenByCount(registry: Registry, incarnation: string): boolean {
  const [series = '', number = Infinity] = incarnation.split(':');
  return Number(number) <= (registry.get<number>(kind, countKey(series))?.value ?? 0);
}

/** The record for the deletion of a channel that no count covers. */
export function deletionRecord(incarnation: string): Change {
  return { do: 'put', kind, key: deletionKey(incarnation), value: true };
}

/** Numbers incarnations. A series ends with its catalog leader, so an old copy of the catalog never reaches a later number. */
export class Series {
  /** The batches that use this series and are being written. */
  batches = 0;
  readonly #id: string;
  #count = 0;

  constructor(id: string) {
    this.#id = id;
  }

  nextIncarnation(): string {
    return `${this.#id}:${++this.#count}`;
  }

  /** Returns the change that stores the count. It must be in the same batch as the creation of the channels. */
  record(): Change {
    return { do: 'put', kind, key: countKey(this.#id), value: this.#count };
  }
}

/** Returns the least busy of a catalog leader's series, or adds one. */
export function chooseSeries(all: Series[], ids: IdSource): Series {
  const [idlest] = all.toSorted((a, b) => a.batches - b.batches);
  if (idlest !== undefined && (idlest.batches === 0 || all.length >= SERIES_MAX)) return idlest;
  const added = new Series(ids.uuid());
  all.push(added);
  return added;
}
