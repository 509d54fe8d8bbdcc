import type { AccessPolicy } from '../access/access-policy.ts';
import type { Identity } from '../model/clients.ts';
import type { SessionBase } from './session-base.ts';

/**
 * Watches the credentials that a client sent last, and calls `onOver` with the reason when they are
 * no longer valid.
 */
export class LoginLease {
  readonly #access: AccessPolicy;
  readonly #identity: Identity;
  readonly #onOver: (reason: string) => void;
  readonly #forgetRights: (() => void) | undefined;
  #forget: () => void = () => undefined;
  #ended = false;

  constructor({ access, clients, identity, topology, vhost }: SessionBase, onOver: (reason: string) => void) {
    this.#access = access;
    this.#identity = identity;
    this.#onOver = onOver;
    if (topology.vhosts.known(vhost.name) === vhost) return;
    // Nothing may be declared in the stand-in that `admitToVhost` gives a user without rights.
    this.#forgetRights = clients.watch(() => {
      if (access.hasRightIn(identity, vhost.name)) onOver("the user's rights have changed");
    });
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
    this.#forgetRights?.();
    this.#forget();
  }
}
