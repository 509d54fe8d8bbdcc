import type { Change } from '../../../core/registry/types.ts';

/** The locks that a change holds while it runs. */
export interface Names {
  /** No other change may hold these at the same time. */
  readonly exclusive: Iterable<string>;
  /** Other changes may hold shared locks on these too. */
  readonly shared?: Iterable<string>;
}

/** Work under locks. A batch that includes `fence` is refused if the locks have ended with their leader, and the work then begins again. */
export type Locked<T> = (fence: readonly Change[]) => Promise<T>;

export interface Locks {
  run<T>(names: Names, change: Locked<T>): Promise<T>;
}

export const NO_LOCKS: Locks = { run: (_names, change) => change([]) };

/** The changes that hold a name or wait for it. */
interface Holders {
  /** The end of the last change that asked for an exclusive lock. */
  exclusive: Promise<void> | undefined;
  /** The ends of the later changes that asked for a shared lock. */
  shared: Set<Promise<void>>;
}

const NOBODY: readonly Promise<void>[] = [];

/** Readers-writer locks by name, granted in the order of the requests. */
export class NameLocks {
  readonly #names = new Map<string, Holders>();
  readonly #outer: Locks;

  /** A change that has its locks here then takes them in `outer` too. */
  constructor(outer = NO_LOCKS) {
    this.#outer = outer;
  }

  /** Runs `change` once all earlier changes with conflicting locks have ended. */
  async run<T>({ exclusive, shared = [] }: Names, change: Locked<T>): Promise<T> {
    const [exclusiveNames, sharedNames] = [new Set(exclusive), new Set(shared)];
    for (const name of exclusiveNames) sharedNames.delete(name);
    const before = [...exclusiveNames].flatMap((name) => this.#all(name));
    for (const name of sharedNames) before.push(...this.#lastExclusive(name));
    const running = Promise.all(before).then(() =>
      this.#outer.run({ exclusive: exclusiveNames, shared: sharedNames }, change),
    );
    const end = running.then(
      () => undefined,
      () => undefined,
    );
    // All locks are registered before anything is awaited, so two changes can never deadlock.
    for (const name of exclusiveNames) this.#names.set(name, { exclusive: end, shared: new Set() });
    for (const name of sharedNames) this.#join(name, end);
    try {
      return await running;
    } finally {
      for (const name of [...exclusiveNames, ...sharedNames]) this.#leave(name, end);
    }
  }

  /**
   * Resolves when the last change that holds or awaits an exclusive lock on the name ends.
   * Undefined if there is none.
   */
  exclusiveHolder(name: string): Promise<void> | undefined {
    return this.#names.get(name)?.exclusive;
  }

  #lastExclusive(name: string): readonly Promise<void>[] {
    const exclusive = this.exclusiveHolder(name);
    return exclusive === undefined ? NOBODY : [exclusive];
  }

  /**
   * The shared holders wait for the exclusive one, but it is listed too, because they may have
   * ended already.
   */
  #all(name: string): readonly Promise<void>[] {
    return [...this.#lastExclusive(name), ...(this.#names.get(name)?.shared ?? NOBODY)];
  }

  #join(name: string, end: Promise<void>): void {
    const holders = this.#names.get(name);
    if (holders === undefined) this.#names.set(name, { exclusive: undefined, shared: new Set([end]) });
    else holders.shared.add(end);
  }

  #leave(name: string, end: Promise<void>): void {
    const holders = this.#names.get(name);
    if (holders === undefined) return;
    if (holders.exclusive === end) holders.exclusive = undefined;
    holders.shared.delete(end);
    if (holders.exclusive === undefined && holders.shared.size === 0) this.#names.delete(name);
  }
}
