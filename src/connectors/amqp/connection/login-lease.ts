import type { AccessPolicy } from '../access/access-policy.js';
import type { Identity } from '../model/clients.js';

/**
 * Watches the credentials that a client sent last, and calls `onOver` with the reason when they are
 * no longer valid.
 */
export class LoginLease {
  readonly #access: AccessPolicy;
  readonly #identity: Identity;
  readonly #onOver: (reason: string) => void;
  #forget: () => void = () => undefined;
  #ended = false;

  constructor(access: AccessPolicy, identity: Identity, onOver: (reason: string) => void) {
    this.#access = access;
    this.#identity = identity;
    this.#onOver = onOver;
  }

  /** `secret` is undefined when the client sent none (EXTERNAL). */
  begin(secret: string | undefined): void {
    this.#forget();
    this.#forget = this.#access.watch(this.#identity, secret, (reason) => {
      if (!this.#ended) this.#onOver(reason);
    });
  }

  /**
   * Handles connection.update-secret. Returns false if the new secret is invalid or belongs to
   * another user.
   */
  async renew(secret: string): Promise<boolean> {
    if (!(await this.#access.refresh(this.#identity, secret))) return false;
    if (!this.#ended) this.begin(secret);
    return true;
  }

  end(): void {
    this.#ended = true;
    this.#forget();
  }
}
