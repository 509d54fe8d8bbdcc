import type { Subscriber } from './subscriber.ts';
import type { LiveKind, LiveMessage } from './types.ts';

/** The subscribers of one pattern and group: the local ones, and their number on each other node. */
export class Interest<T extends LiveMessage> {
  readonly kind: LiveKind;
  readonly pattern: string;
  readonly group: string;
  /** Copied on every change, because a delivery may be iterating over the list. */
  locals: readonly Subscriber<T>[] = [];
  readonly peers = new Map<string, number>();
  #peerMembers = 0;
  #nextPick = 0;

  constructor(kind: LiveKind, pattern: string, group: string) {
    this.kind = kind;
    this.pattern = pattern;
    this.group = group;
  }

  get isEmpty(): boolean {
    return this.locals.length === 0 && this.peers.size === 0;
  }

  /** The number of subscribers on other nodes. */
  get elsewhere(): number {
    return this.#peerMembers;
  }

  setPeer(member: string, count: number): void {
    this.#peerMembers += count - (this.peers.get(member) ?? 0);
    if (count === 0) this.peers.delete(member);
    else this.peers.set(member, count);
  }

  /**
   * Picks the next group member round-robin: a local subscriber or the name of another node. Skips busy local
   * subscribers.
   */
  pick(): Subscriber<T> | string | undefined {
    const here = this.locals.length;
    const all = here + this.#peerMembers;
    if (all === 0) return undefined;
    const index = this.#nextPick++ % all;
    return index < here ? this.pickLocal(index) : this.#peerAt(index - here);
  }

  /** Picks the next free local subscriber. If all are busy, picks the one with the shortest backlog. */
  pickLocal(from = this.#nextPick++): Subscriber<T> | undefined {
    const { locals } = this;
    const first = locals[from % locals.length];
    if (first === undefined || first.isFree) return first;
    let best = first;
    for (let step = 1; step < locals.length; step++) {
      const next = locals[(from + step) % locals.length];
      if (next === undefined) continue;
      if (next.isFree) return next;
      if (next.backlog < best.backlog) best = next;
    }
    return best;
  }

  #peerAt(index: number): string | undefined {
    let left = index;
    for (const [member, count] of this.peers) {
      if (left < count) return member;
      left -= count;
    }
    return undefined;
  }
}
