// The form in which the topologies of the two brokers are compared.
import type { Table } from '../../../input/schemas/read.ts';
import { tableToJson } from '../mapping/json-headers.ts';
import type { AppliedPolicies } from '../model/types.ts';
import type { FieldTable } from '../wire/field-table.ts';
import { isObject } from '../../../base/json.ts';
import type { QueueName } from './steps.ts';

/** A queue or an exchange. */
export interface Resource extends QueueName {
  /** Its type, its flags, and its arguments merged with its policies. */
  readonly settings: Table;
  /** Names the policies that apply. */
  readonly policies: readonly string[];
}

export interface EstateBinding {
  readonly vhost: string;
  readonly source: string;
  readonly key: string;
  readonly kind: 'queue' | 'exchange';
  readonly destination: string;
  readonly arguments: unknown;
}

export interface Estate {
  readonly queues: readonly Resource[];
  readonly exchanges: readonly Resource[];
  readonly bindings: readonly EstateBinding[];
}

export function describeResource(
  { vhost, name }: QueueName,
  flags: Table,
  effective: FieldTable,
  { user, operator }: Pick<AppliedPolicies, 'user' | 'operator'>,
): Resource {
  // The type is one of the flags, and a negative delivery limit means none.
  const given = Object.entries(tableToJson(effective) as Table).filter(
    ([key, value]) => key !== 'x-queue-type' && !(key === 'x-delivery-limit' && Number(value) < 0),
  );
  return {
    vhost,
    name,
    settings: Object.fromEntries([...given, ...Object.entries(flags)].filter(([, one]) => one !== undefined)),
    policies: [
      ...(user === undefined ? [] : [`policy '${user}'`]),
      ...(operator === undefined ? [] : [`operator policy '${operator}'`]),
    ],
  };
}

/** JSON in which the order of an object's keys does not count. */
export function canonicalJson(value: unknown): string {
  return JSON.stringify(value ?? null, (_key, member: unknown) =>
    isObject(member)
      ? Object.fromEntries(Object.entries(member).sort(([a], [b]) => (a < b ? -1 : 1)))
      : member,
  );
}

export function bindingId({
  vhost,
  source,
  key,
  kind,
  destination,
  arguments: given,
}: EstateBinding): string {
  return canonicalJson([vhost, source, key, kind, destination, given]);
}
