// One case for each field of each table in src/cluster/remote/fields, on each way that its type takes.
import * as answers from '../../../../src/cluster/remote/fields/answers.ts';
import * as browseRequests from '../../../../src/cluster/remote/fields/browse-requests.ts';
import * as logRequests from '../../../../src/cluster/remote/fields/log-requests.ts';
import * as queueRequests from '../../../../src/cluster/remote/fields/queue-requests.ts';
import * as settings from '../../../../src/cluster/remote/fields/settings.ts';
import type { Field } from '../../../../src/cluster/remote/fields/table.ts';
import type { Build } from './link.ts';
import { ANSWERS } from './samples/answers.ts';
import { BROWSE_REQUESTS } from './samples/browse-requests.ts';
import { LOG_REQUESTS } from './samples/log-requests.ts';
import { QUEUE_REQUESTS } from './samples/queue-requests.ts';
import { SETTINGS } from './samples/settings.ts';

export const SAMPLES = [...QUEUE_REQUESTS, ...BROWSE_REQUESTS, ...LOG_REQUESTS, ...ANSWERS, ...SETTINGS];

export const TABLES: Readonly<Record<string, Readonly<Record<string, Field>>>> = {
  ...answers,
  ...browseRequests,
  ...logRequests,
  ...queueRequests,
  ...settings,
};

export interface FieldCase {
  readonly title: string;
  readonly key: string;
  readonly field: Field;
  readonly value: unknown;
  /** Sends the sample with the field, or without it. Returns the field as the other node has it, and all bytes. */
  cross(caller: Build, leader: Build, how?: 'without'): Promise<{ got: unknown; bytes: readonly string[] }>;
}

/** Bytes are compared as numbers, because a codec may return a `Buffer` or a plain view. */
function comparable(value: unknown): unknown {
  if (value instanceof Uint8Array) return [...value];
  if (Array.isArray(value)) return value.map(comparable);
  if (value?.constructor !== Object) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, comparable(one)]));
}

export const FIELD_CASES: readonly FieldCase[] = SAMPLES.flatMap(([table, samples]) =>
  Object.entries(TABLES[table] ?? {}).map(([key, field]): FieldCase => ({
    title: `${table}.${key}`,
    key,
    field,
    value: comparable(samples.values[key]),
    async cross(caller, leader, how) {
      const bytes: string[] = [];
      const others = { ...samples.base, ...samples.beside?.[key] };
      const given = how === 'without' ? others : { ...others, [key]: samples.values[key] };
      return { got: comparable((await samples.cross({ caller, leader, bytes }, given))?.[key]), bytes };
    },
  })),
);
