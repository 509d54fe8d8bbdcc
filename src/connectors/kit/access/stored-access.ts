/** The parts of the broker's access rules and users that a protocol's own admin requests can change (ADR-0094). */
import type { Access, Origin } from '../../../core/access/resource.ts';
import type { ScramHash, Secret } from './secrets.ts';

/** As a rule's user, host or whole name: any. */
export const WILDCARD = '*';

/** A resource in its protocol's words. */
export interface NamedResource {
  readonly type: string;
  readonly name: string;
}

/** Allows or denies one of a protocol's operations. It allows only on that protocol's ports, but denies on all. */
export interface StoredRule extends NamedResource {
  readonly isPrefix: boolean;
  readonly user: string;
  /** An IP address, or a network in CIDR notation. */
  readonly host: string;
  readonly operation: string;
  readonly isAllowed: boolean;
  /** What it denies on the ports of other protocols. */
  readonly denies: readonly Access[];
}

/** The caller checks who may change them, and audits that. */
export interface StoredRules {
  readonly count: number;
  /** Rises with every change. */
  readonly version: number;
  list(): readonly StoredRule[];
  has(rule: StoredRule): boolean;
  /** Whether any user has a rule for the resource. */
  covers(resource: NamedResource): boolean;
  matching(user: string, origin: Origin, resource: NamedResource): readonly StoredRule[];
  /** Rejects with `invalid-argument` if the host could never match. A rule that exists is left alone. */
  add(rule: StoredRule): Promise<void>;
  remove(rule: StoredRule): Promise<void>;
}

/** A client has derived it, so the broker never learns the password. */
export interface NewScramCredential {
  readonly salt: Uint8Array;
  readonly iterations: number;
  readonly saltedPassword: Uint8Array;
}

/** How a user logs in with one SCRAM mechanism. */
export interface ScramLogin {
  readonly salt: Buffer;
  readonly iterations: number;
  readonly secrets: readonly Pick<Secret, 'scramKeys' | 'watch'>[];
}

/** The users whose secret is a SCRAM credential, which no other way to log in accepts. */
export interface ScramUsers {
  names(): readonly string[];
  loginOf(name: string, hash: ScramHash): ScramLogin | undefined;
  /** Whether the user has been given nothing but such credentials. */
  isScramOnly(name: string): boolean;
  /** Whether the name is that of any other user of the broker. */
  isFullUser(name: string): boolean;
  /** Whether a token with this name would pass for such a user, although `AUTHENTICATION_OIDC_SEPARATE_USERS` forbids that. */
  isReserved(name: string): boolean;
  /** Sets a credential, or with undefined removes it. Rejects for a user who is declared or has another secret. */
  change(name: string, hash: ScramHash, credential: NewScramCredential | undefined): Promise<void>;
}
