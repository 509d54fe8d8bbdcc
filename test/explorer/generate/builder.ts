import type { Random } from 'fast-check';
import { ABILITIES } from '../model/abilities.js';
import { assume, Undetermined } from '../model/copy.js';
import { KINDS } from '../model/kinds/index.js';
import { kindName, type Dice, type Kind } from '../model/model.js';
import type { Protocol, Resource, Send, Step, StepName } from '../script.js';
import { generateMessage } from './messages.js';
import { generateSpecialStep } from './steps.js';
import type { Plan } from './plan.js';

const PROTOCOLS: readonly Protocol[] = [
  'aws',
  'aws',
  'amqp',
  'amqp',
  'servicebus',
  'servicebus',
  'pubsub',
  'kafka',
  'kafka',
  'mqtt',
  'native',
];
const RESOURCES_MAX = 14;
const NESTING_MAX = 3;

/** How often each step is tried. A restart costs as much as a hundred sends. */
const WEIGHTS: Readonly<Partial<Record<StepName, number>>> = {
  send: 80,
  receive: 40,
  create: 20,
  edit: 12,
  delete: 12,
  advance: 10,
  network: 20,
  purge: 2, seek: 50,
  select: 4,
  offsets: 3,
  restart: 1,
  kill: 1,
};
const STEP_NAMES = Object.entries(WEIGHTS).flatMap(([name, weight]) =>
  Array<StepName>(weight).fill(name as StepName),
);

/** Adds random steps to a plan. A system has few protocols, so that its resources meet. */
export class Builder implements Dice {
  readonly #random: Random;
  readonly #plan: Plan;
  readonly #kinds: readonly string[];
  #names = 0;
  #messages = 0;
  #nesting = 0;

  constructor(random: Random, plan: Plan) {
    this.#random = random;
    this.#plan = plan;
    const protocols = this.#several([1, 2, 2, 3], () => this.pick(PROTOCOLS));
    const own = Object.keys(KINDS).filter(
      (name) => KINDS[name]!.generate && protocols.includes(KINDS[name]!.protocol),
    );
    this.#kinds = [...own, ...this.#several([0, 1, Math.ceil(own.length / 2)], () => 'route')];
  }

  build(): void {
    this.#several([3, 5, 7], () => this.#try('create'));
    this.#several([20, 30, 40], () => this.#try(this.pick(STEP_NAMES)));
    this.#finish();
  }

  pick<const T>(values: readonly T[]): T {
    assume(values.length > 0, 'there is a choice');
    return values[this.#random.nextInt(0, values.length - 1)] as T;
  }

  maybe<const T>(...values: readonly T[]): T | undefined {
    return this.#random.nextInt(0, 9) < 3 ? this.pick(values) : undefined;
  }

  some(...kinds: readonly string[]): string {
    const kind = this.pick(kinds);
    const existing = this.#plan.model.all(kind);
    if (existing.length > 0 && !this.maybe(true)) return this.pick(existing).name;
    const resource = this.#newResource(kind);
    assume(this.#plan.add({ do: 'create', ...resource }), 'it can be created');
    return resource.name;
  }

  maybeSome(...kinds: readonly string[]): string | undefined {
    return this.#nesting < NESTING_MAX && this.maybe(true) ? this.some(...kinds) : undefined;
  }

  any(test: (kind: Kind) => boolean): string {
    return this.some(...this.#kinds.filter((name) => test(KINDS[name]!)));
  }

  readonly #generators: { readonly [Name in StepName]?: () => Step<Name> } = {
    create: () => {
      const deleted = [...this.#plan.model.deleted.values()].filter(
        ({ name }) => this.#kind(name).generate !== undefined,
      );
      return {
        do: 'create',
        ...(this.maybe(undefined, ...deleted) ?? this.#newResource(this.pick(this.#kinds))),
      };
    },
    edit: () => ({ do: 'edit', ...this.#edited(this.#existing((kind) => kind.editable)) }),
    delete: () => ({ do: 'delete', name: this.#existing((kind) => kind.generate !== undefined).name }),
    purge: () => ({
      do: 'purge',
      name: this.#existing((kind) => kind.role === 'queue' && kind.define !== undefined).name,
    }),
    send: () => ({ do: 'send', ...this.#send() }),
    receive: () => {
      const from = this.#filledQueue();
      const via = this.pick(this.#kind(from).receivers!);
      const choices = this.pick(ABILITIES[via].outcomes!);
      return {
        do: 'receive',
        from,
        via,
        outcomes: [...new Set(this.#several([1, 2, 3], () => this.pick(choices)))],
      };
    },
    select: () => {
      const from = this.#filledQueue();
      return {
        do: 'select',
        from,
        via: this.pick(this.#kind(from).receivers!.filter((via) => ABILITIES[via].hasSelectors)),
      };
    },
    offsets: () => ({
      do: 'offsets',
      of: this.pick(this.#plan.model.all('kafka-topic')).name,
      commits: this.#several([1, 2, 3], () => this.pick(['inside', 'beside'])),
      ending: this.pick(['commit', 'commit', 'rollback']),
    }),
    advance: () => ({ do: 'advance', minutes: this.pick([10, 10, 20]) }),
    network: () => {
      const { model } = this.#plan;
      assume(
        model.all().some(({ type }) => type === 'remote'),
        'there is a remote shovel',
      );
      return {
        do: 'network',
        event: model.isTargetDown ? this.pick(['source-cut', 'source-cut', 'target-up']) : 'target-down',
      };
    },
    restart: () => {
      const kind = this.pick(this.#kinds.filter((name) => KINDS[name]!.declaredAt));
      const old = this.pick([undefined, ...this.#plan.model.all(kind)]);
      return { do: 'restart', declare: old ? this.#edited(old) : this.#newResource(kind) };
    },
    kill: () => ({ do: 'kill', after: this.maybe(true) ? undefined : this.#send() }),
  };

  #try(name: StepName): void {
    try {
      const step = name === 'seek' ? generateSpecialStep(this, this.#plan.model) : this.#generators[name]!();
      // Repeated receives reach a queue's delivery limit.
      this.#several(name === 'receive' ? [1, 1, 2, 5] : [1], () => this.#plan.add(step));
    } catch (error) {
      if (!(error instanceof Undetermined)) throw error;
    }
  }

  /** Lets every waiting message arrive, and reads every queue. */
  #finish(): void {
    const plan = this.#plan;
    const readAll = (): void => {
      for (const { name } of plan.model.all().filter((one) => this.#kind(one.name).role === 'queue')) {
        const receivers = this.#kind(name).receivers!;
        [this.pick(receivers), ...receivers].some(
          (via) =>
            plan.model.ready(plan.model.get(name)).length > 0 &&
            plan.add({ do: 'receive', from: name, via, outcomes: ['ack'] }),
        );
      }
    };
    plan.add({ do: 'network', event: 'target-up' });
    for (const { to } of plan.model.all('route'))
      if (!plan.model.has(to)) plan.add({ do: 'create', ...plan.model.deleted.get(to!)! });
    readAll();
    if (plan.model.all().some((one) => plan.model.copies(one).some(({ dueAt }) => dueAt !== undefined)))
      plan.add({ do: 'advance', minutes: 20 });
    readAll();
  }

  #newResource(kind: string): Resource {
    assume(this.#plan.model.resources.size < RESOURCES_MAX, 'the system is small');
    this.#nesting++;
    try {
      const settings = KINDS[kind]!.generate!(this);
      return { name: `${kind}_${++this.#names}`, ...settings };
    } finally {
      this.#nesting--;
    }
  }

  #edited(old: Resource): Resource {
    const { editable } = this.#kind(old.name);
    if (editable === undefined) return old;
    const field = this.pick(editable);
    return { ...old, [field]: this.#newResource(kindName(old.name))[field] };
  }

  #send(): Send {
    const { model } = this.#plan;
    const candidates = this.#several([2], () => this.#existing((kind) => kind.senders));
    const target =
      candidates.find(({ name }) => model.all().some(({ from }) => from === name)) ?? candidates[0]!;
    const kind = this.#kind(target.name);
    const via = this.pick(kind.senders!);
    const { endings } = ABILITIES[via];
    const messages = this.#several([1, 2, 3, 5], () =>
      generateMessage(this, { via, target, kind, number: ++this.#messages }),
    );
    return { to: target.name, via, ending: endings && this.maybe(...endings), messages };
  }

  #filledQueue(): string {
    const { model } = this.#plan;
    const readable = model.all().filter(({ name }) => ['queue', 'alias'].includes(this.#kind(name).role));
    return this.pick(readable.filter(({ name }) => model.ready(model.real(name)).length > 0)).name;
  }

  #existing(test: (kind: Kind) => unknown): Resource {
    return this.pick(this.#plan.model.all().filter(({ name }) => test(this.#kind(name))));
  }

  #kind(name: string): Kind {
    return this.#plan.model.kind(name);
  }

  #several<T>(counts: readonly number[], make: () => T): T[] {
    return Array.from({ length: this.pick(counts) }, make);
  }
}
