import type { Random } from 'fast-check';
import { ABILITIES } from '../model/abilities.ts';
import { assume, Undetermined } from '../model/copy.ts';
import { KINDS } from '../model/kinds/index.ts';
import type { Dice, Kind, Model } from '../model/model.ts';
import type { Message, Outcome, Resource, Send, Settings, Step } from '../script.ts';
import { generateMessage } from './messages.ts';
import type { Plan } from './plan.ts';

const RESOURCES_MAX = 14;
const NESTING_MAX = 3;
const ATTEMPTS = 5;

export const GENERATED_KINDS = Object.keys(KINDS).filter((name) => KINDS[name]!.generate !== undefined);

/** The builders of one script number their resources and messages together. */
export interface Counters {
  names: number;
  messages: number;
}

export interface Batch extends Partial<Pick<Send, 'via' | 'ending'>> {
  readonly count?: number;
  /** Replaces fields of each random message. */
  readonly change?: (number: number, message: Message) => Partial<Message>;
}

/** Adds steps to a plan. A step whose result the model cannot predict is drawn again, or left out. */
export class Builder implements Dice {
  /** What `any` chooses from. */
  kinds: readonly string[] = GENERATED_KINDS;
  readonly #random: Random;
  readonly #plan: Plan;
  readonly #counters: Counters;
  /** Each system lacks some features altogether, so that they do not keep the others shallow. */
  readonly #has: { readonly largeBodies: boolean; readonly timers: boolean; readonly endings: boolean };
  #nesting = 0;
  #isSparing = false;

  constructor(random: Random, plan: Plan, counters: Counters) {
    this.#random = random;
    this.#plan = plan;
    this.#counters = counters;
    this.#has = { largeBodies: this.oneIn(6), timers: this.oneIn(2), endings: this.oneIn(2) };
  }

  get model(): Model {
    return this.#plan.model;
  }

  pick<const T>(values: readonly T[]): T {
    assume(values.length > 0, 'there is a choice');
    return values[this.#random.nextInt(0, values.length - 1)] as T;
  }

  oneIn(count: number): boolean {
    return this.#random.nextInt(1, count) === 1;
  }

  maybe<const T>(...values: readonly T[]): T | undefined {
    return this.#random.nextInt(0, 9) < 3 ? this.pick(values) : undefined;
  }

  several<T>(counts: readonly number[], make: () => T): T[] {
    return Array.from({ length: this.pick(counts) }, make);
  }

  some(...kinds: readonly string[]): string {
    const kind = this.pick(kinds);
    const existing = this.#isSparing ? kinds.flatMap((one) => this.model.all(one)) : this.model.all(kind);
    if (existing.length > 0 && (this.#isSparing || !this.maybe(true))) return this.pick(existing).name;
    const resource = this.draft(kind);
    assume(this.add({ do: 'create', ...resource }), 'it can be created');
    return resource.name;
  }

  maybeSome(...kinds: readonly string[]): string | undefined {
    const isWanted = !this.#isSparing && this.#nesting < NESTING_MAX && this.maybe(true);
    return isWanted ? this.some(...kinds) : undefined;
  }

  any(test: (kind: Kind) => boolean): string {
    return this.some(...this.kinds.filter((name) => test(KINDS[name]!)));
  }

  existing(test: (kind: Kind, self: Resource) => unknown): Resource[] {
    return this.model.all().filter((self) => test(this.model.kind(self.name), self));
  }

  /** Returns whether the step was added. */
  add(step: Step): boolean {
    return this.#plan.add(step);
  }

  /** Draws steps until one can be added. */
  attempt(draw: () => Step, attempts = ATTEMPTS): boolean {
    for (let i = 0; i < attempts; i++) if (this.ifPossible(() => this.add(draw()))) return true;
    return false;
  }

  ifPossible<T>(work: () => T): T | undefined {
    try {
      return work();
    } catch (error) {
      if (error instanceof Undetermined) return undefined;
      throw error;
    }
  }

  newName(kind: string): string {
    return `${kind}_${++this.#counters.names}`;
  }

  /** A resource with random settings. Those that it refers to are created, or as few as possible with `isSparing`. */
  draft(kind: string, isSparing = this.#isSparing): Resource {
    assume(this.model.resources.size < RESOURCES_MAX, 'the system is small');
    const wasSparing = this.#isSparing;
    this.#isSparing = isSparing;
    this.#nesting++;
    try {
      const settings = KINDS[kind]!.generate!(this);
      return { name: this.newName(kind), ...settings };
    } finally {
      this.#nesting--;
      this.#isSparing = wasSparing;
    }
  }

  /** Creates a resource with only these settings. */
  create(kind: string, settings: Settings & Partial<Resource> = {}): string {
    const { name = this.newName(kind) } = settings;
    assume(this.add({ do: 'create', name, ...settings }), 'it can be created');
    return name;
  }

  /** Creates a resource whose other settings are random. */
  vary(kind: string, settings: Settings = {}): string {
    const name = this.newName(kind);
    const isAdded = this.attempt(() => ({ do: 'create', ...this.draft(kind, true), ...settings, name }));
    return isAdded ? name : this.create(kind, { ...settings, name });
  }

  batch(target: Resource, { count = this.pick([1, 2, 3, 4, 6]), change, ...given }: Batch = {}): Send {
    const kind = this.model.kind(target.name);
    const via = given.via ?? this.pick(kind.senders ?? []);
    const { endings } = ABILITIES[via];
    const messages = this.several([count], () => {
      const number = ++this.#counters.messages;
      const message = generateMessage(this, { via, target, kind, number });
      const isTimed = this.#has.timers || target.type === 'x-delayed-message';
      return {
        ...message,
        ...(!this.#has.largeBodies && message.body?.includes('dots>') && { body: `{"n":"#${number}"}` }),
        ...(!isTimed && { delayMinutes: undefined, ttlMinutes: undefined }),
        ...change?.(number, message),
      };
    });
    const ending = endings && this.#has.endings ? this.maybe(...endings) : undefined;
    return { to: target.name, via, ending, ...given, messages };
  }

  send(to: string, batch: Batch = {}): boolean {
    return this.attempt(() => ({ do: 'send', ...this.batch(this.model.get(to), batch) }));
  }

  readyIn(name: string): number {
    return this.model.has(name) ? this.model.ready(this.model.real(name)).length : 0;
  }

  /** Receives all ready messages or `count` of them, with some of the `allowed` outcomes. */
  receive(from: string, allowed?: readonly Outcome[], count?: number): boolean {
    if (this.readyIn(from) === 0 || this.model.movers({ name: from }).length > 0) return false;
    const ways = (this.model.kind(from).receivers ?? [])
      .flatMap((via) => (ABILITIES[via].outcomes ?? []).map((all) => ({ via, all })))
      .map(({ via, all }) => ({ via, choices: all.filter((one) => allowed?.includes(one) ?? true) }))
      .filter(({ choices }) => choices.length > 0);
    return this.attempt(() => {
      const { via, choices } = this.pick(ways);
      const outcomes = [...new Set(this.several([1, 2, 3], () => this.pick(choices)))];
      return { do: 'receive', from, via, outcomes, count };
    });
  }

  advance(minutes = 10): boolean {
    return !this.model.setup.isCluster && this.add({ do: 'advance', minutes });
  }
}
