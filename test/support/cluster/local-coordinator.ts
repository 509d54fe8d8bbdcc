import type { AcquiredLeadership, Coordinator, LeaseTerm, Member } from '../../../src/cluster/contract.ts';

/**
 * The coordinator of a single node, which acquires every leadership that it does not hold already. Epochs start at the
 * given number, which is how often the store was opened, so they also rise across restarts.
 */
export class LocalCoordinator implements Coordinator {
  readonly self: Member;
  readonly #firstEpoch: number;
  readonly #held = new Map<string, { lose: (reason: string) => void }>();
  readonly #epochs = new Map<string, number>();
  #closed = false;

  constructor(self: Member, firstEpoch = 1) {
    this.self = self;
    this.#firstEpoch = firstEpoch;
  }

  get leaseTerm(): LeaseTerm {
    return { id: this.self.id, term: 1, revision: 1 };
  }

  async hasEnded({ id }: LeaseTerm): Promise<boolean> {
    return id !== this.self.id;
  }

  members(): readonly Member[] {
    return [this.self];
  }

  announce(): void {
    // There is no other member to notify.
  }

  /** The member list never changes. */
  watchMembers(): () => void {
    return () => undefined;
  }

  /** No other member can be waiting for a leadership. */
  watchLeaderships(): () => void {
    return () => undefined;
  }

  async acquire(name: string): Promise<AcquiredLeadership | undefined> {
    if (this.#closed) throw new Error('The cluster coordinator is closed');
    if (this.#held.has(name)) return undefined;
    const epoch = (this.#epochs.get(name) ?? this.#firstEpoch - 1) + 1;
    this.#epochs.set(name, epoch);
    let lose = (_reason: string): void => undefined;
    const lost = new Promise<string>((resolve) => {
      lose = resolve;
    });
    const holder = { lose };
    this.#held.set(name, holder);
    const isHeld = (): boolean => this.#held.get(name) === holder;
    const release = async (): Promise<void> => {
      if (isHeld()) this.#held.delete(name);
      lose('released');
    };
    return {
      name,
      epoch,
      leaseLeftMs: Infinity,
      leaseAgeMs: 0,
      lost,
      release,
      get held() {
        return isHeld();
      },
    };
  }

  async leaderOf(name: string): Promise<Member | undefined> {
    return this.#held.has(name) ? this.self : undefined;
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const { lose } of this.#held.values()) lose('closed');
    this.#held.clear();
  }
}
