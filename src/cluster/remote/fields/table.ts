// Each type that crosses nodes or releases has a table of its fields, so a new field does not compile until it is classified. See docs/adr/0104.
import { BrokerError } from '../../../core/errors.ts';
import { PREVIOUS_RELEASE, type Release } from '../../../core/ports/releases.ts';

export interface Sent {
  readonly is: 'sent';
  readonly since: Release;
  /** Its name on the wire, if that is another. */
  readonly as?: string;
  /** A plain value lacks the field's name if it has no value. */
  readonly isOmitted?: true;
  /** The feature that the other node, or the store, must have before the field is used. */
  readonly feature?: string;
  /** For a new field without a feature: what a node of the previous release does, which ignores it. */
  readonly whenIgnored?: string;
}

/** `unavailable`: the caller led the partition until a moment ago, so its client's retry can succeed. */
type LeaderOnlyRefusal = 'unavailable' | 'precondition';

export interface Local {
  readonly is: 'local';
  /** Why the other node does not need it. */
  readonly why: string;
  /** The field changes what the leader does, so a request that has it is refused with this error, and does not cross. */
  readonly refusal?: LeaderOnlyRefusal;
}

export type Field = Sent | Local;

/** The fields of all members of a union. */
type KeysOf<T> = T extends unknown ? keyof T : never;

export type FieldTable<T> = Readonly<Record<KeysOf<T>, Field>>;

/** A field that the previous release sends and reads too. */
export const SENT = { is: 'sent', since: PREVIOUS_RELEASE } as const;

/** Like `SENT`, for a field whose name the previous release leaves out of a plain value if it has no value. */
export const SENT_IF_GIVEN = { ...SENT, isOmitted: true } as const;

export function sentAs<const Name extends string>(as: Name): Sent & { readonly as: Name } {
  return { ...SENT, as };
}

/** A field that is used only where this feature is. */
export function sentWith(feature: string, since: Release): Sent {
  return { is: 'sent', since, feature };
}

/** A new field that every node gets, and that a node of the previous release may ignore. */
export function sentSince(since: Exclude<Release, typeof PREVIOUS_RELEASE>, whenIgnored: string): Sent {
  return { is: 'sent', since, whenIgnored };
}

export function local(why: string): Local {
  return { is: 'local', why };
}

export function leaderOnly(why: string, refusal: LeaderOnlyRefusal): Local {
  return { is: 'local', why, refusal };
}

export function onlyAtLeader(what: string, kind: LeaderOnlyRefusal): BrokerError {
  return new BrokerError(
    kind,
    `A request with '${what}' cannot be served, because another node leads its partition`,
  );
}

/** Returns a function that gives the refusal of a request which has a `leaderOnly` field. */
export function leaderOnlyCheck<Key extends string>(
  table: Readonly<Record<Key, Field>>,
): (request: Partial<Record<Key, unknown>>) => BrokerError | undefined {
  const refused = Object.entries<Field>(table).flatMap(([key, field]) =>
    field.is === 'local' && field.refusal !== undefined ? { key: key as Key, kind: field.refusal } : [],
  );
  return (request) => {
    for (const { key, kind } of refused)
      if (request[key] !== undefined && request[key] !== false) return onlyAtLeader(key, kind);
    return undefined;
  };
}

type WireName<Entry, Key> = Entry extends Local
  ? never
  : Entry extends { readonly as: infer Name extends string }
    ? Name
    : Key;

type SentFields<Table, T> = {
  [Key in keyof T as Key extends keyof Table ? WireName<Table[Key], Key> : never]: T[Key];
};

/**
 * Copies the sent fields, for a request that travels as a plain value. The bytes follow the table's order, and have even the absent
 * fields of the previous release, as that release writes them. The caller decides about a field that needs a feature.
 */
export function sentFields<Table extends Readonly<Record<string, Field>>, T extends object>(
  table: Table,
  value: T,
): SentFields<Table, T> {
  const plain: Record<string, unknown> = {};
  for (const [key, field] of Object.entries(table)) {
    if (field.is === 'local' || field.feature !== undefined) continue;
    const given = (value as Record<string, unknown>)[key];
    if (given !== undefined || (field.since === PREVIOUS_RELEASE && field.isOmitted !== true))
      plain[field.as ?? key] = given;
  }
  return plain as SentFields<Table, T>;
}
