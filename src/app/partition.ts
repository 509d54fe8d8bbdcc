import { claimOf } from '../cluster/partitions/claims.js';
import { HOME } from '../core/ports/neighbours.js';

/** Whose claim makes its holder the owner of home: of everything, where there is one partition. */
export const CLAIM = claimOf(HOME);
