import type { Origin } from '../../core/access/resource.ts';

/** What a peer showed of itself. */
export interface Shown {
  /** The `authorization` header or metadata, as it came. */
  readonly authorization: string | undefined;
  /** The name in a client certificate that was checked. */
  readonly peerName: string | undefined;
  /** For the record of login attempts. Undefined when a request that was let in before is checked again, which is no new attempt. */
  readonly origin: Origin | undefined;
}

/** Longer tokens are rejected without being parsed. */
export const TOKEN_CHARS_MAX = 16_384;

/** The least that a protocol reads of a login: the longest token, and room for a name and the client's properties. */
export const LOGIN_FRAME_BYTES = 2 * TOKEN_CHARS_MAX;

/** With authentication on, the largest body that is read from a client that has shown no valid credentials. */
export const ANONYMOUS_BODY_BYTES_MAX = 16 * 1024;

/** Gives the refusal for a peer's credentials, or undefined when they are good. It never throws or rejects. */
export type CredentialCheck<Refusal> = (shown: Shown) => Refusal | undefined | Promise<Refusal | undefined>;
