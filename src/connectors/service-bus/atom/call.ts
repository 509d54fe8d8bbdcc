import type { IdSource } from '../../../base/ids.ts';
import type { Grant } from '../access/grants.ts';
import type { Shared } from '../shared.ts';
import type { Place } from './documents.ts';

/** One request to the management API, whose token has been checked. */
export interface Call extends Place, Grant {
  readonly shared: Shared;
  readonly ids: IdSource;
  readonly body: Buffer;
  /** The name must be in lower case. */
  readonly header: (name: string) => string | undefined;
}

export interface Answer {
  readonly status: number;
  /** Absent for an answer without a body. */
  readonly xml?: string;
}

/** A `PUT` creates, unless it has this header. */
export function isUpdate(call: Call): boolean {
  return call.header('if-match') !== undefined;
}
