import type { Resource, Setup } from '../script.ts';
import { asDeadLetter, assume, unordered, type Copy, type Death } from './copy.ts';
import { Arrivals } from './arrivals.ts';
import { assumeCountable, isCapped } from './capped.ts';
import { REFERENCES, type DiceOf, type KindOf } from './kind.ts';

export type Dice = DiceOf<Model>;
export type Kind = KindOf<Model>;

const MOVES_PER_STEP_MAX = 400;
const DEDUPLICATION_MINUTES = 5;
/** More than a script has steps. */
const RANKS_PER_PRIORITY = 10_000;

const KIND_NAMES_MAX = 10_000;
/** The model asks for these more often than for anything else. */
const kindNames = new Map<string, string>();

export function kindName(name: string): string {
  if (kindNames.size > KIND_NAMES_MAX) kindNames.clear();
  let kind = kindNames.get(name);
  if (kind === undefined) kindNames.set(name, (kind = /([a-z-]+)_\d/.exec(name)?.[1] ?? name));
  return kind;
}

/** Where every message must be once the broker has come to rest. */
export class Model {
  readonly setup: Setup;
  readonly resources = new Map<string, Resource>();
  readonly deleted = new Map<string, Resource>();
  /** The earliest time from which the broker may count a resource as idle. */
  readonly usedAt = new Map<string, number>();
  /** The targets of aborted transactions, whose records take room in a Kafka topic. */
  readonly aborted = new Set<string>();
  /** The targets of all transactions. */
  readonly transactional = new Set<string>();
  /** The names that an earlier resource has had. */
  readonly usedNames = new Set<string>();
  /** The queues that the broker must delete by itself in this step. */
  readonly vanished = new Set<string>();
  readonly arrivals = new Arrivals();
  /** The resources that messages have left in this step. */
  readonly emptied = new Set<string>();
  /** The messages that have ever been stored under the storage quota. */
  cappedStores = 0;
  now = 0;
  step = 0;
  /** The ends of remote shovels cannot be reached. */
  isTargetDown = false;
  /** What happens during this step. */
  during: 'crash' | 'jump' | undefined;
  /** Of this step. */
  moves = 0;
  stores = 0;
  readonly #kinds: Readonly<Record<string, Kind>>;
  readonly #copies = new Map<string, Copy[]>();
  readonly #notes = new Map<string, Map<string, Copy[]>>();
  readonly #seenIds = new Map<string, Map<string, Copy>>();

  constructor(kinds: Readonly<Record<string, Kind>>, setup: Setup) {
    this.#kinds = kinds;
    this.setup = setup;
  }

  kind(name: string): Kind {
    const kind = this.#kinds[kindName(name)];
    assume(kind !== undefined, `${name} has a known kind`);
    return kind;
  }

  has(name: string | undefined): name is string {
    return this.resources.has(name ?? '');
  }

  get(name: string | undefined): Resource {
    assume(this.has(name), `${String(name)} exists`);
    return this.resources.get(name)!;
  }

  /** The queue behind an alias, or else the resource itself. */
  real(name: string): Resource {
    return this.get(this.kind(name).role === 'alias' ? this.get(name).to : name);
  }

  all(kind?: string): Resource[] {
    return [...this.resources.values()].filter(({ name }) => kind === undefined || kindName(name) === kind);
  }

  channel(name: string): string {
    return this.kind(name).channel?.(this.deleted.get(name) ?? this.get(name), this) ?? name;
  }

  childOf({ name }: Resource): string {
    return name.replace(kindName(name), this.kind(name).child!);
  }

  /** The routes and shovels that consume a queue. */
  movers({ name }: Resource): Resource[] {
    return this.all().filter((one) => one.from === name && this.kind(one.name).role === 'link');
  }

  copies({ name }: Resource): Copy[] {
    if (!this.#copies.has(name)) this.#copies.set(name, []);
    return this.#copies.get(name)!;
  }

  /** Lists of messages that a resource remembers until it is deleted, such as those of a snapshot. */
  notes({ name }: Resource): Map<string, Copy[]> {
    if (!this.#notes.has(name)) this.#notes.set(name, new Map());
    return this.#notes.get(name)!;
  }

  ready(self: Resource): Copy[] {
    return this.copies(self).filter(({ dueAt }) => !this.#isAhead(dueAt));
  }

  /** Removes and returns the ready messages, or those of them that pass the test. */
  take(self: Resource, test: (copy: Copy) => boolean = () => true): Copy[] {
    const taken = this.ready(self).filter(test);
    if (taken.length > 0) this.emptied.add(self.name);
    this.#copies.set(
      self.name,
      this.copies(self).filter((copy) => !taken.includes(copy)),
    );
    return taken;
  }

  update(self: Resource, change: (copy: Copy, index: number) => Partial<Copy>): void {
    this.#copies.set(
      self.name,
      this.copies(self).map((copy, index) => ({ ...copy, ...change(copy, index) })),
    );
  }

  /** Removes the messages of a log that have reached its age limit. */
  applyRetention(log: Resource): void {
    const removed = this.take(log, ({ expiresAt }) => expiresAt! <= this.now);
    assume(
      removed.length === 0 || this.movers(log).every((route) => this.copies(route).length === 0),
      'retention does not overtake a route',
    );
  }

  remove({ name }: Resource): void {
    this.deleted.set(name, this.get(name));
    this.usedNames.add(name);
    this.kind(name).onDelete?.(this.get(name), this);
    for (const map of [this.resources, this.#copies, this.#notes, this.#seenIds]) map.delete(name);
    for (const other of this.all()) {
      const { goesWith, outlives } = this.kind(other.name);
      for (const field of REFERENCES.filter((one) => other[one] === name && this.has(other.name))) {
        if (goesWith?.includes(field)) this.remove(other);
        else assume(outlives?.includes(field) === true, `${other.name} keeps its ${field}`);
      }
    }
  }

  /** The broker deletes the resource by itself. */
  vanish(self: Resource): void {
    this.remove(self);
    if (this.kind(self.name).role === 'queue') this.vanished.add(self.name);
  }

  refuses(name: string, copy: Copy): boolean {
    return this.kind(name).refuses?.(this.get(name), copy, this) ?? false;
  }

  publish(name: string, given: Copy): void {
    assume(++this.moves < MOVES_PER_STEP_MAX, 'messages do not multiply or circle for ever');
    const self = this.get(name);
    const kind = this.kind(name);
    const copy = kind.role === 'topic' ? this.#visiting(self, given) : given;
    if (kind.accept) kind.accept(self, copy, this);
    else if (kind.role === 'topic') this.fanOut(self, copy);
    else this.store(self, copy);
  }

  fanOut(self: Resource, copy: Copy): void {
    for (const one of this.all()) if (one.from === self.name) this.kind(one.name).offer?.(one, copy, this);
  }

  /** A client can receive the message, so it has arrived everywhere on its way. */
  arrive(copy: Copy): Copy {
    for (const visit of copy.way ?? []) visit.arrivedIn ??= this.step;
    return { ...copy, way: undefined };
  }

  store(self: Resource, given: Copy): void {
    const kind = this.kind(self.name);
    if (isCapped(self)) {
      assumeCountable(kindName(self.name), given, this.setup);
      this.cappedStores++;
    }
    const keeps = kind.role === 'queue' || kind.role === 'log';
    const here = keeps ? this.#visiting(self, given) : given;
    const copy = keeps && !kind.forwards?.(self, this) ? this.arrive(here) : here;
    const delay = copy.delayMinutes === 0 ? undefined : (copy.delayMinutes ?? self.delayMinutes);
    const ttl = kind.neverExpires
      ? Infinity
      : Math.min(copy.ttlMinutes ?? Infinity, self.ttlMinutes ?? Infinity);
    assume(delay === undefined || ttl === Infinity, 'a delayed message does not expire');
    assume(
      this.during !== 'jump' || (delay === undefined && ttl === Infinity),
      'no timer starts during a jump',
    );
    const priority = delay === undefined ? kind.priorityOf?.(self, copy, this) : undefined;
    this.copies(self).push({
      ...(delay === undefined ? copy : unordered(copy)),
      delayMinutes: undefined,
      step: this.step,
      storedAt: this.now,
      deliveries: 0,
      wasDelivered: false,
      isInterrupted: undefined,
      serial: ++this.stores,
      rank: priority === undefined ? undefined : this.step - priority * RANKS_PER_PRIORITY,
      committedBy: undefined,
      dueAt: delay === undefined ? undefined : this.now + delay,
      expiresAt: this.now + ttl,
    });
    if (this.kind(self.name).role === 'log') this.fanOut(self, copy);
  }

  /** Runs a move that nobody confirms. Only its result shows that it has happened, so it must have one. */
  visibly(move: () => void): void {
    const before = this.stores;
    move();
    assume(this.stores > before, 'the message is stored somewhere');
  }

  deadLetter(self: Resource, copy: Copy, death: Death): void {
    this.moves++;
    // In Service Bus a message keeps its own time to live, which counts again when it is forwarded.
    const ttlMinutes = this.kind(self.name).protocol === 'servicebus' ? copy.ttlMinutes : undefined;
    const deaths = [...(copy.deaths ?? []), { queue: self.name, death, hops: copy.hops }];
    this.kind(self.name).deadLetter?.(self, { ...asDeadLetter(copy), deaths, ttlMinutes }, this, death);
  }

  /** The message passes a step that a crash may repeat. */
  atLeastOnce(copy: Copy): Copy {
    this.arrivals.mayRepeat ||= this.during === 'crash';
    return this.during === 'crash' ? { ...copy, mayRepeat: true } : copy;
  }

  /** Whether `later`, which arrived after `earlier` in the model, must also do so in the broker. */
  isInOrder(earlier: Copy, later: Copy): boolean {
    return earlier.step !== later.step || (earlier.lane !== undefined && earlier.lane === later.lane);
  }

  isDuplicate(self: Resource, copy: Copy, scope = ''): boolean {
    if (copy.id === undefined) return false;
    assume(this.during !== 'jump', 'no window starts during a jump');
    const seen = this.#seenIds.get(self.name) ?? new Map<string, Copy>();
    this.#seenIds.set(self.name, seen);
    const first = seen.get(`${copy.id} ${scope}`);
    const current = {
      ...copy,
      step: this.step,
      expiresAt: this.now + (self.windowMinutes ?? DEDUPLICATION_MINUTES),
    };
    if (first === undefined || !this.#isAhead(first.expiresAt)) {
      seen.set(`${copy.id} ${scope}`, current);
      return false;
    }
    assume(this.isInOrder(first, current), 'duplicates do not race');
    return true;
  }

  #visiting({ name }: Resource, copy: Copy): Copy {
    return { ...copy, way: [...(copy.way ?? []), this.arrivals.visit(this.channel(name), this.step)] };
  }

  #isAhead(time: number | undefined): boolean {
    return time !== undefined && time > this.now;
  }
}

/** The clock jumps by multiples of ten minutes, so these leave five minutes for the real time that a script takes. */
export const DURATIONS = [5, 15] as const;
