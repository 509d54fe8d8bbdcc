import type { Clock } from '../../../base/clock.ts';
import { CutOff } from '../../../core/faults/cut-off.ts';
import type { Group, MemberDescription } from './group.ts';

/** A removed member learns of it from its next heartbeat. By default, clients send one at least every five seconds. */
const UNAWARE_MS = 6_000;

/** Decides what the test API's reset does with members that have no connection. */
export class AbsentMembers {
  readonly #realTime: Clock;
  /** The closed connections of the members that the last reset has kept. */
  readonly #spared = new WeakMap<Group, ReadonlySet<AbortSignal | undefined>>();
  /** By client id. */
  readonly #removedAt = new Map<string, number>();

  constructor(realTime: Clock) {
    this.#realTime = realTime;
  }

  /** Removes them, except those that the test itself has cut off. These stay until their session times out. */
  drop(group: Group): void {
    const spared = new Set<AbortSignal>();
    const before = group.describe().members;
    group.dropMembers((connection) => {
      if (connection?.reason instanceof CutOff) spared.add(connection);
      return connection === undefined || (connection.aborted && !spared.has(connection));
    });
    this.#spared.set(group, spared);
    const staying = new Set(group.describe().members.map(({ memberId }) => memberId));
    this.noteRemoved(before.filter(({ memberId }) => !staying.has(memberId)));
  }

  /** Call it before a new member joins. That may be the successor of a spared one, and must not wait for its session to time out. */
  makeRoom(group: Group | undefined): void {
    if (group === undefined) return;
    const spared = this.#spared.get(group);
    this.#spared.delete(group);
    if (spared !== undefined && spared.size > 0) group.dropMembers((connection) => spared.has(connection));
  }

  noteRemoved(members: readonly MemberDescription[]): void {
    for (const clientId of this.#removedAt.keys())
      if (!this.mayBeUnaware(clientId)) this.#removedAt.delete(clientId);
    for (const { clientId } of members) this.#removedAt.set(clientId, this.#realTime.now());
  }

  /** Whether a client may still be fetching as a member that a reset has removed. */
  mayBeUnaware(clientId: string): boolean {
    return this.#realTime.now() < (this.#removedAt.get(clientId) ?? -Infinity) + UNAWARE_MS;
  }
}
