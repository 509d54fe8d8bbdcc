import type { Operation } from '../../shared/calls/operation.js';
import { getCallerIdentity } from './get-caller-identity.js';

/** The supported STS operations, by name. */
export const STS_OPERATIONS: ReadonlyMap<string, Operation> = new Map([
  [getCallerIdentity.name, getCallerIdentity],
]);
