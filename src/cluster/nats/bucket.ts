// The contents of the cluster's KV bucket. `members.{id}` holds a node's lease, which the node renews with each
// heartbeat. `claims.{name}` names the leader of a partition, and is written when leadership is acquired or released.
import { JetStreamApiCodes, JetStreamApiError } from '@nats-io/jetstream';
import type { KV, KvEntry } from '@nats-io/kv';
import type { MemberAbout } from '../contract.ts';

/** The KV operations that node leases and leadership need. */
export type LeaseBucket = Pick<KV, 'get' | 'create' | 'update' | 'delete' | 'watch'>;

export const MEMBERS = 'members.';
export const LEADERSHIPS = 'claims.';

/** The record that a node writes to renew its lease. */
export interface Heartbeat {
  /** Rises each time the node continues after its lease has ended. It is 0 in a record that is not a real heartbeat. */
  readonly term: number;
  readonly about?: MemberAbout | undefined;
  /** The subject on which the node may extend this renewal. See witness.ts. */
  readonly witness?: string | undefined;
}

/**
 * The stored form of a leadership. It lasts as long as the lease `term` of the node `owner`, and `owner` is absent
 * after a release. `epoch` keeps rising across leaders.
 */
export interface LeadershipRecord {
  readonly owner?: string;
  readonly term: number;
  readonly epoch: number;
}

export function memberKey(id: string): string {
  return MEMBERS + id;
}

/** The name is encoded because KV keys allow only a few characters. */
export function leadershipKey(name: string): string {
  return LEADERSHIPS + Buffer.from(name).toString('base64url');
}

export function nameInLeadershipKey(key: string): string {
  return Buffer.from(key.slice(LEADERSHIPS.length), 'base64url').toString();
}

/** Returns undefined if the node's key is missing or deleted. */
export function heartbeatOf(entry: KvEntry | null): Heartbeat | undefined {
  if (entry?.operation !== 'PUT') return undefined;
  const { term, about, witness } = fieldsOf<Heartbeat>(entry);
  return { term: typeof term === 'number' ? term : 0, about, witness };
}

/** A leadership that was never acquired has epoch 0. */
export function leadershipRecordOf(entry: KvEntry | null): LeadershipRecord {
  const { owner, term, epoch } = entry?.operation === 'PUT' ? fieldsOf<LeadershipRecord>(entry) : {};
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

/** Writes with compare-and-set, and resolves with the new revision. Revision 0 means that the key must not exist. */
export function writeAt(
  kv: LeaseBucket,
  place: { readonly key: string; readonly revision: number; readonly timeoutMs?: number },
  value: Heartbeat | LeadershipRecord,
): Promise<number> {
  const { key, revision, timeoutMs } = place;
  const text = JSON.stringify(value);
  return revision === 0 ? kv.create(key, text) : kv.update(key, text, revision, timeoutMs);
}

/**
 * Whether a compare-and-set failed because the revision differed or because another write to the key
 * was in progress.
 */
export function isConflict(error: unknown): boolean {
  if (!(error instanceof JetStreamApiError)) return false;
  const { StreamWrongLastSequence, StreamWrongLastSequenceUnknown } = JetStreamApiCodes;
  return error.code === StreamWrongLastSequence || error.code === StreamWrongLastSequenceUnknown;
}
