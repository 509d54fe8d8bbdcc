import * as v from 'valibot';
import type { Table } from '../../../../input/schemas/read.ts';
import { object, read, text } from '../json-input.ts';

/** An entry of a definitions file, or a part of one, that was not imported. */
export interface Skipped {
  readonly kind:
    | 'queue'
    | 'exchange'
    | 'binding'
    | 'policy'
    | 'parameter'
    | 'user'
    | 'permission'
    | 'topic-permission';
  readonly vhost: string;
  readonly name: string;
  readonly reason: string;
}

export type ImportStep = readonly [
  section: string,
  importOne: (item: Table, index: number) => Promise<unknown>,
];

export function entriesOf(file: Table, section: string): readonly Table[] {
  return read(file, { [section]: v.nullish(v.array(object, 'is not a list of objects'), []) })[section] ?? [];
}

export function readText(item: Table, field: string): string {
  return read(item, { [field]: text })[field] ?? '';
}
