import type { ScramHash } from '../../../connectors/kit/access/secrets.ts';
import type { Rights } from '../../config/users.ts';

export const STORED_USERS_MAX = 10_000;

export interface StoredSecret {
  readonly verifier: string;
  /** Unix ms. It is set on the previous secret during a rotation. */
  readonly expiresAt?: number;
}

/** The salt and the keys are in Base64. */
export interface StoredScramCredential {
  readonly salt: string;
  readonly iterations: number;
  readonly storedKey: string;
  readonly serverKey: string;
}

/** A user in the registry, under its name. The newest secret comes first. */
export interface UserRecord {
  readonly rights: Rights;
  readonly secrets: readonly StoredSecret[];
  /** In place of secrets. */
  readonly scram?: { readonly [Hash in ScramHash]?: StoredScramCredential };
  /** It exists only for its SCRAM credentials, and means nothing to another login with its name. A grant or a rotation ends that. */
  readonly isScramOnly?: true;
}
