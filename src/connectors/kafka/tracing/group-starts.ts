import type { GroupCoordinator } from '../groups/coordinator.ts';
import { committedOffset, offsetKeyOf, type NewOffset } from '../groups/offsets.ts';

/** The pairs of a group and a partition that are remembered. The oldest goes first. */
const READERS_MAX = 100_000;

export type PartitionOffset = Pick<NewOffset, 'topic' | 'topicId' | 'partition' | 'offset'>;

/** The partitions that a connection has begun to fetch, or in which it has gone back. */
export interface FirstFetch {
  readonly connectionId: string;
  readonly clientId: string;
  readonly host: string;
  readonly partitions: readonly PartitionOffset[];
  /** For each of them, the sums over all coordinators. Absent if there is only one. */
  readonly totals?: readonly CandidateCounts[];
}

/** The members that a connection may fetch a partition for: those that it has fetched for before, and those without a connection. */
export interface CandidateCounts {
  readonly own: number;
  readonly free: number;
}

interface Reader {
  readonly memberId: string;
  /** Undefined: it is not known which connection fetches for the member. */
  readonly connection: { readonly id: string; readonly signal: AbortSignal | undefined } | undefined;
  /** Where the group began to read, if it had no offset then. */
  readonly start: number | undefined;
}

interface Candidate {
  readonly groupId: string;
  readonly memberId: string;
}

/**
 * Works out for which group a connection fetches, and where that group began. A Fetch does not name its group, so the member is known by
 * its client id, its host and its partitions. It lives beside the coordinator.
 */
export class GroupStarts {
  readonly #coordinator: GroupCoordinator;
  readonly #readers = new Map<string, Reader>();

  constructor(coordinator: GroupCoordinator) {
    this.#coordinator = coordinator;
  }

  /** Returns the group of each partition, or undefined unless exactly one fits. `signal` tells later calls that the connection has closed. */
  identify(fetch: FirstFetch, signal: AbortSignal | undefined): (string | undefined)[] {
    return this.#candidatesOf(fetch).map(({ place, own, free }, i) => {
      const total = fetch.totals?.[i] ?? { own: own.length, free: free.length };
      const candidates = total.own > 0 ? own : free;
      const connection = (total.own || total.free) === 1 ? { id: fetch.connectionId, signal } : undefined;
      for (const candidate of candidates) this.#note(candidate, place, connection);
      return connection && candidates[0]?.groupId;
    });
  }

  countCandidates(fetch: FirstFetch): CandidateCounts[] {
    return this.#candidatesOf(fetch).map(({ own, free }) => ({ own: own.length, free: free.length }));
  }

  #candidatesOf(fetch: FirstFetch): { place: PartitionOffset; own: Candidate[]; free: Candidate[] }[] {
    const assigned = this.#assignedTo(fetch);
    return fetch.partitions.map((place) => {
      const all = assigned.get(`${place.topic} ${place.partition}`) ?? [];
      const readerOf = ({ groupId, memberId }: Candidate): Reader['connection'] => {
        const reader = this.#readers.get(offsetKeyOf(groupId, place));
        return reader?.memberId === memberId ? reader.connection : undefined;
      };
      const own = all.filter((one) => readerOf(one)?.id === fetch.connectionId);
      const free = all.filter(
        (one) => readerOf(one) === undefined || readerOf(one)?.signal?.aborted === true,
      );
      return { place, own, free };
    });
  }

  /** Undefined if the group had an offset when it began, or has not been seen fetching. */
  startOf(groupId: string, place: Pick<NewOffset, 'topicId' | 'partition'>): number | undefined {
    return this.#readers.get(offsetKeyOf(groupId, place))?.start;
  }

  #assignedTo({ clientId, host }: FirstFetch): Map<string, Candidate[]> {
    const assigned = new Map<string, Candidate[]>();
    for (const group of this.#coordinator.all()) {
      if (group.record.type === 'share') continue;
      const { groupId, members } = group.describe();
      for (const { memberId, assignment, ...member } of members) {
        if (member.clientId !== clientId || member.host !== host) continue;
        for (const { topic, partitions } of assignment)
          for (const key of partitions.map((partition) => `${topic} ${partition}`))
            assigned.getOrInsert(key, []).push({ groupId, memberId });
      }
    }
    return assigned;
  }

  #note({ groupId, memberId }: Candidate, place: PartitionOffset, connection: Reader['connection']): void {
    const key = offsetKeyOf(groupId, place);
    const earlier = this.#readers.get(key);
    const committed = committedOffset(this.#coordinator.context.registry, groupId, place);
    // A member that connects again goes on where it was, while a new member of a group without offsets begins again.
    const lowest = Math.min(
      place.offset,
      (earlier?.memberId === memberId ? earlier.start : undefined) ?? Infinity,
    );
    const start = committed === undefined || place.offset < (earlier?.start ?? 0) ? lowest : earlier?.start;
    this.#readers.delete(key);
    if (this.#readers.size >= READERS_MAX) this.#readers.delete(this.#readers.keys().next().value as string);
    this.#readers.set(key, { memberId, connection, start });
  }
}
