// What the cluster's KV bucket holds: `members.{id}`, a lease that its member renews, and `claims.{name}`, written once for each owner.
import { JetStreamApiCodes, JetStreamApiError } from '@nats-io/jetstream';
import type { KV, KvEntry } from '@nats-io/kv';
import type { MemberAbout } from '../contract.js';

/** What claims and members need of a KV bucket. */
export type LeaseBucket = Pick<KV, 'get' | 'create' | 'update' | 'delete' | 'watch'>;

export const MEMBERS = 'members.';
export const CLAIMS = 'claims.';

/** A member's sign of life, which renews its lease. */
export interface Sign {
  /** Rises when the member goes on after its lease has ended; 0 in what is no sign. */
  readonly term: number;
  readonly about?: MemberAbout | undefined;
}

/** A claim lasts as long as that `term` of its `owner`, who is absent after a release. `epoch` outlives owners. */
export interface ClaimRecord {
  readonly owner?: string;
  readonly term: number;
  readonly epoch: number;
}

export function memberKey(id: string): string {
  return MEMBERS + id;
}

/** Names may hold anything, keys of a bucket may not. */
export function claimKey(name: string): string {
  return CLAIMS + Buffer.from(name).toString('base64url');
}

export function claimNameOf(key: string): string {
  return Buffer.from(key.slice(CLAIMS.length), 'base64url').toString();
}

/** Undefined: there is no such member. */
export function signOf(entry: KvEntry | null): Sign | undefined {
  if (entry?.operation !== 'PUT') return undefined;
  const { term, about } = fieldsOf<Sign>(entry);
  return { term: typeof term === 'number' ? term : 0, about };
}

/** What was never claimed has epoch 0. */
export function claimRecordOf(entry: KvEntry | null): ClaimRecord {
  const { owner, term, epoch } = entry?.operation === 'PUT' ? fieldsOf<ClaimRecord>(entry) : {};
  return {
    ...(typeof owner === 'string' && { owner }),
    term: typeof term === 'number' ? term : 0,
    epoch: typeof epoch === 'number' ? epoch : 0,
  };
}

function fieldsOf<T>(entry: KvEntry): Partial<T> {
  try {
    return { ...(JSON.parse(entry.string()) as Partial<T>) };
  } catch {
    return {};
  }
}

/** Compare-and-set; `revision` 0: there is none. Resolves with the new one. */
export function writeAt(
  kv: LeaseBucket,
  place: { readonly key: string; readonly revision: number; readonly timeoutMs?: number },
  value: Sign | ClaimRecord,
): Promise<number> {
  const { key, revision, timeoutMs } = place;
  const text = JSON.stringify(value);
  return revision === 0 ? kv.create(key, text) : kv.update(key, text, revision, timeoutMs);
}

/** A compare-and-set found another revision than it was told, or (since NATS 2.11) another write of its key under way. */
export function isConflict(error: unknown): boolean {
  if (!(error instanceof JetStreamApiError)) return false;
  const { StreamWrongLastSequence, StreamWrongLastSequenceUnknown } = JetStreamApiCodes;
  return error.code === StreamWrongLastSequence || error.code === StreamWrongLastSequenceUnknown;
}
