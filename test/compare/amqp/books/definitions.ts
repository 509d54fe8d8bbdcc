/* The queues and exchanges that a server has confirmed, and where they take a message. */
import type { StepOf, Table } from '../steps.ts';

/** From this time to live on, a message outlasts its script. */
const LONG_MS = 60_000;
const QUORUM_DELIVERY_LIMIT = 20;
/** A classic queue ignores a whole policy that has one of these. */
const QUORUM_KEYS = ['delivery-limit', 'dead-letter-strategy'];

type Binding = Pick<StepOf<'bind'>, 'from' | 'to' | 'key' | 'args'>;

export const endsSoon = (ttl: Table[string] | undefined): boolean => Number(ttl) < LONG_MS;

/** One queue, from its declaration to its deletion. */
export class Queue {
  readonly name: string;
  /** The connection of an exclusive queue. */
  readonly owner: number | undefined;
  readonly isAutoDelete: boolean;
  isDeleted = false;
  readonly #args: Table;
  readonly #policies: () => readonly Table[];

  constructor(step: StepOf<'queue'>, connection: number, policies: () => readonly Table[]) {
    this.name = step.name;
    this.owner = step.exclusive && connection;
    this.isAutoDelete = step.autoDelete === true;
    this.#args = step.args ?? {};
    this.#policies = policies;
  }

  get isQuorum(): boolean {
    return this.#args['x-queue-type'] === 'quorum';
  }

  /** What its arguments and then its policies say. */
  values(key: string): Table[string][] {
    const policies = this.#policies().filter((one) => this.isQuorum || !QUORUM_KEYS.some((no) => no in one));
    return [this.#args[`x-${key}`], ...policies.map((one) => one[key])].filter((one) => one !== undefined);
  }

  get deliveryLimit(): number {
    const limits = this.values('delivery-limit').map(Number);
    if (!this.isQuorum) return Infinity;
    return limits.length === 0 ? QUORUM_DELIVERY_LIMIT : Math.min(...limits.filter((one) => one >= 0));
  }

  /** If an argument and a policy disagree, either may hold. */
  mayOverflowBy(mode: RegExp): boolean {
    const modes = this.values('overflow').map((one) =>
      this.isQuorum && one === 'reject-publish-dlx' ? 'drop-head' : String(one),
    );
    return (modes.length === 0 ? ['drop-head'] : modes).some((one) => mode.test(one));
  }

  get isLimited(): boolean {
    return this.values('max-length').length + this.values('max-length-bytes').length > 0;
  }

  isExceededBy(bodies: readonly string[]): boolean {
    const exceeds = (size: number, key: string): boolean => size > Math.min(...this.values(key).map(Number));
    return exceeds(bodies.length, 'max-length') || exceeds(bodies.join('').length, 'max-length-bytes');
  }
}

export class Definitions {
  readonly queues = new Map<string, Queue>();
  readonly #exchanges = new Map<string, StepOf<'exchange'>>();
  readonly #policies = new Map<string, Table | undefined>();
  #bindings: Binding[] = [];

  declareQueue(step: StepOf<'queue'>, connection: number): void {
    const policies = (): Table[] => this.#policiesOf(step.name);
    if (!this.queues.has(step.name)) this.queues.set(step.name, new Queue(step, connection, policies));
  }

  declareExchange(step: StepOf<'exchange'>): void {
    if (!this.#exchanges.has(step.name)) this.#exchanges.set(step.name, step);
  }

  setPolicy({ name, operator, definition }: StepOf<'policy'>): void {
    this.#policies.set(operator ? `operator ${name}` : name, definition);
  }

  bind(binding: Binding): void {
    this.#bindings.push(binding);
  }

  unbind(binding: Binding): void {
    const textOf = ({ from, to, key, args }: Binding): string => JSON.stringify([from, to, key, args ?? {}]);
    this.#removeBindings((one) => textOf(one) === textOf(binding));
  }

  delete(name: string): void {
    const queue = this.queues.get(name);
    if (queue !== undefined) queue.isDeleted = true;
    this.queues.delete(name);
    this.#exchanges.delete(name);
    this.#removeBindings(({ from, to }) => from === name || to === name);
  }

  route(name: string, keys: readonly string[], headers: Table = {}, visited = new Set<string>()): Queue[] {
    if (name === '') return [...new Set(keys)].flatMap((key) => this.queues.get(key) ?? []);
    const exchange = this.#exchanges.get(name);
    if (exchange === undefined || visited.has(name)) return [];
    visited.add(name);
    const matched = this.#bindings.filter(
      (one) => one.from === name && keys.some((key) => matches(exchange.type, one, key, headers)),
    );
    const found = matched.flatMap(({ to }) => this.queues.get(to) ?? this.route(to, keys, headers, visited));
    const alternate = [exchange.args, ...this.#policiesOf(name)].find((one) => one?.['alternate-exchange']);
    return matched.length === 0 && alternate !== undefined
      ? this.route(String(alternate['alternate-exchange']), keys, headers, visited)
      : [...new Set(found)];
  }

  #policiesOf(name: string): Table[] {
    return [name, `operator ${name}`]
      .map((key) => this.#policies.get(key))
      .filter((one) => one !== undefined);
  }

  #removeBindings(test: (binding: Binding) => boolean): void {
    const removed = this.#bindings.filter(test);
    this.#bindings = this.#bindings.filter((one) => !removed.includes(one));
    for (const { from } of removed)
      if (this.#exchanges.get(from)?.autoDelete && !this.#bindings.some((one) => one.from === from))
        this.delete(from);
  }
}

/** A script binds one queue to a consistent-hash exchange, which therefore acts as a fanout. */
function matches(type: string, binding: Binding, key: string, headers: Table): boolean {
  if (type === 'direct') return binding.key === key;
  if (type === 'topic') return matchesTopic(wordsOf(binding.key), wordsOf(key));
  if (type !== 'headers') return true;
  const { 'x-match': match = 'all', ...wanted } = binding.args ?? {};
  const results = Object.entries(wanted)
    .filter(([name]) => String(match).endsWith('with-x') || !name.startsWith('x-'))
    .map(([name, value]) => headers[name] === value);
  return String(match).startsWith('any') ? results.includes(true) : !results.includes(false);
}

const wordsOf = (key: string): string[] => (key === '' ? [] : key.split('.'));

function matchesTopic([first, ...rest]: readonly string[], words: readonly string[]): boolean {
  if (first === undefined) return words.length === 0;
  if (first === '#') return [...words, ''].some((_, skipped) => matchesTopic(rest, words.slice(skipped)));
  return words.length > 0 && (first === '*' || first === words[0]) && matchesTopic(rest, words.slice(1));
}
