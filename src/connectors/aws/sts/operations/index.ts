import type { Operation } from '../../shared/calls/operation.ts';
import { getCallerIdentity } from './get-caller-identity.ts';

/** The supported STS operations, by name. */
export const STS_OPERATIONS: ReadonlyMap<string, Operation> = new Map([
  [getCallerIdentity.name, getCallerIdentity],
]);
