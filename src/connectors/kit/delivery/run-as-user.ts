import { isIdentified, type Authority } from '../../../core/access/authority.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { clientOfOwner, isFormerUser, ownerOf } from '../../../core/access/owner.ts';
import { isPlainName, nameOf } from '../../../core/access/principal.ts';
import type { Log } from '../../../base/log.ts';
import type { Need, Right } from '../access/declarations.ts';
import type { Origin } from '../../../core/access/resource.ts';

/** The user on whose behalf something delivers, and the rights that this user must keep (ADR-0078). */
export interface RunAsUser {
  /** See `ownerOf`. Undefined for what the configuration, an earlier release or a broker without rules has set up, which never pauses. */
  readonly owner: string | undefined;
  readonly needs: readonly Need[];
}

interface Gate {
  clientOf(principal: string, origin: Origin): Client;
}

const VERBS: Readonly<Record<Right, string>> = {
  read: 'read',
  write: 'write to',
  manage: 'manage',
  any: 'use',
};

/** Unlike `requireNeeds`, it neither throws nor records a refusal. */
export function hasRight(client: Client, { right, kind, channel }: Need): boolean {
  return right === 'any' ? client.sees(kind, channel) : client.may({ kind, access: right, channel });
}

/** Otherwise a delivery outlives a change of rights. A provider's group has members that no operator can remove here. */
function followsRights(owner: Client): boolean {
  return owner.isIsolated || !isPlainName(owner.principal) || owner.isRemoved();
}

/** Why nothing may be delivered now, for an operator. Undefined while deliveries may go on. */
export function pauseReason(gate: Gate, runAsUser: RunAsUser | undefined): string | undefined {
  if (runAsUser?.owner === undefined) return undefined;
  const owner = clientOfOwner(gate, runAsUser.owner);
  if (owner.isChecked && isFormerUser(owner.principal))
    return `Its owner ${nameOf(runAsUser.owner)} was removed. Check its destination and set it up again, or delete it.`;
  const missing = runAsUser.needs.find((one) => !hasRight(owner, one));
  if (missing === undefined || !followsRights(owner)) return undefined;
  return `Its owner ${nameOf(runAsUser.owner)} may not ${VERBS[missing.right]} ${missing.channel}. Restore that right, or set it up again as a user who has it.`;
}

/** The owner of what a client sets up. */
export function ownerFor(client: Authority): string | undefined {
  return client.isChecked ? ownerOf(client) : undefined;
}

/**
 * The owner after a client has named the same destination again. It takes over only what is paused, so that an administrator's
 * routine change does not keep another user's endpoint supplied after that user has left.
 */
export function ownerAfterRepeat(gate: Gate, client: Authority, runAsUser: RunAsUser): string | undefined {
  if (!isIdentified(client)) return undefined;
  const takesOver =
    pauseReason(gate, runAsUser) !== undefined && runAsUser.needs.every((one) => hasRight(client, one));
  return takesOver ? ownerFor(client) : runAsUser.owner;
}

/** The clients of a connector, or the gatekeeper. */
export interface RightsSource extends Gate {
  watch?(seen: () => void): () => void;
}

/** Whether a worker must wait for its owner. */
export interface PauseState {
  /** See `pauseReason`. */
  readonly reason: string | undefined;
}

export const NEVER_PAUSED: PauseState = { reason: undefined };

interface WatchParts {
  readonly clients: RightsSource;
  readonly log: Log;
}

interface WatchedRunAsUser {
  /** The resource, for the log. */
  readonly label: string;
  /** Undefined once the resource has gone. */
  readonly runAsUser: () => RunAsUser | undefined;
  /** Called when `reason` has changed, but not by the constructor. */
  readonly onChange: () => void;
}

/** Follows one run-as user until `close`, and logs when its deliveries pause and resume. */
export class RunAsUserWatch {
  readonly close: () => void;
  readonly #clients: RightsSource;
  readonly #log: Log;
  readonly #watched: WatchedRunAsUser;
  #reason: string | undefined;

  constructor({ clients, log }: WatchParts, watched: WatchedRunAsUser) {
    this.#clients = clients;
    this.#log = log;
    this.#watched = watched;
    this.#update();
    this.close = clients.watch?.(() => this.check()) ?? (() => undefined);
  }

  /** See `pauseReason`. */
  get reason(): string | undefined {
    return this.#reason;
  }

  /** Call it after the resource has changed. A change of rights needs no call. */
  check(): void {
    if (this.#update()) this.#watched.onChange();
  }

  #update(): boolean {
    const resource = this.#watched.label;
    const runAsUser = this.#watched.runAsUser();
    const reason = pauseReason(this.#clients, runAsUser);
    if (reason === this.#reason) return false;
    this.#reason = reason;
    if (reason !== undefined)
      this.#log.warn('Deliveries are paused because their owner lacks a right', { resource, reason });
    else if (runAsUser !== undefined) this.#log.info('Deliveries have resumed', { resource });
    return true;
  }
}

/** The paused ones among many resources that share a worker. Each is watched only until it may go on. */
export class PausedRunAsUsers {
  readonly #parts: WatchParts;
  readonly #watches = new Map<string, RunAsUserWatch>();

  constructor(parts: WatchParts) {
    this.#parts = parts;
  }

  /** Whether the resource with this key must wait. If so, the first call's `onChange` runs once, when it need not any more. */
  holds(key: string, { label, runAsUser, onChange }: WatchedRunAsUser): boolean {
    if (pauseReason(this.#parts.clients, runAsUser()) === undefined) return false;
    if (this.#watches.has(key)) return true;
    const watch: RunAsUserWatch = new RunAsUserWatch(this.#parts, {
      label,
      runAsUser,
      onChange: () => {
        if (watch.reason !== undefined) return;
        watch.close();
        this.#watches.delete(key);
        onChange();
      },
    });
    this.#watches.set(key, watch);
    return true;
  }

  get(key: string): RunAsUserWatch | undefined {
    return this.#watches.get(key);
  }

  clear(): void {
    for (const watch of this.#watches.values()) watch.close();
    this.#watches.clear();
  }
}
