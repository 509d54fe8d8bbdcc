import { Arbitrary, Value, type Random } from 'fast-check';
import { shorter, withoutOneField } from '../../support/harness/scripts.ts';
import type { KnownFault } from '../known-faults.ts';
import { VERSION_SETTING } from '../model/rabbitmq.ts';
import type { Message, Script, Send, Step } from '../script.ts';
import { compose } from './compose.ts';
import { Plan } from './plan.ts';

/** Neighbouring seeds agree on the broker's settings, so that they can share one. */
export const SEEDS_PER_SETUP = 24;
/** The version of RabbitMQ in consecutive setups. Their number is prime, so each version meets all other settings. */
const VERSIONS = [
  undefined,
  '4.3',
  '4.0',
  undefined,
  '3.13',
  '4.4',
  undefined,
  '4.2',
  undefined,
  '4.1',
  '4.3',
];

function* simplerMessages(message: Message): Generator<Message> {
  yield* withoutOneField(message, ['body']);
  for (const attributes of shorter(message.attributes ?? [])) yield { ...message, attributes };
}

function* simplerSends<T extends Send>(send: T): Generator<T> {
  for (const messages of shorter(send.messages)) yield { ...send, messages };
  yield* withoutOneField(send, ['do', 'to', 'via', 'messages']);
  for (const [i, message] of send.messages.entries())
    for (const simpler of simplerMessages(message))
      yield { ...send, messages: send.messages.with(i, simpler) };
}

function* simplerFlows(step: Step<'flow'>): Generator<Step> {
  if ('keys' in step && step.keys > 1) yield { ...step, keys: 1 };
  if ('batch' in step && step.batch > 1) yield { ...step, batch: 1 };
  if ('holdMs' in step && step.holdMs > 0) yield { ...step, holdMs: 0 };
  if (step.is === 'squeeze' && step.pauseMs > 0) yield { ...step, pauseMs: 0 };
  if (step.is === 'turns' && step.members.length > 1)
    for (const members of shorter(step.members)) yield { ...step, members };
  if (step.is === 'plannedMove')
    for (const consumers of shorter(step.consumers)) yield { ...step, consumers };
  if (step.is === 'reconfiguration')
    for (const entries of shorter(Object.entries(step.environment)))
      yield { ...step, environment: Object.fromEntries(entries) };
  if (step.is === 'change' && step.state !== 'waiting') yield { ...step, state: 'waiting' };
  if (step.is === 'change' && step.before !== null && step.after !== null) yield { ...step, before: null };
}

function* simplerSteps(step: Step): Generator<Step> {
  if (step.do === 'send') yield* simplerSends(step);
  if (step.do === 'create') yield* withoutOneField(step, ['do', 'name', 'from', 'to']);
  if (step.do === 'receive') for (const outcomes of shorter(step.outcomes)) yield { ...step, outcomes };
  if (step.do === 'flow') yield* simplerFlows(step);
  if (step.do === 'retire') {
    for (const ways of shorter(step.ways)) yield { ...step, ways };
    for (const afterMs of shorter(step.afterMs)) yield { ...step, afterMs };
  }
  if ((step.do === 'restart' || step.do === 'kill') && step.traffic)
    for (const traffic of [undefined, ...shorter(step.traffic)]) yield { ...step, traffic };
  if (step.do === 'restart' && step.declare) yield { do: 'create', ...step.declare };
  if (step.do === 'kill' && step.after) {
    yield { do: 'send', ...step.after };
    for (const after of simplerSends(step.after)) yield { ...step, after };
  }
}

/** Without some of the systems that share a script. Resources that a step names together are of one system. */
function* fewerSystems(steps: readonly Step[]): Generator<Step[]> {
  // The traffic of a restart belongs to no system.
  const namesIn = (step: Step): string[] =>
    JSON.stringify({ ...step, traffic: undefined }).match(/(?<=[a-z])_\d+/g) ?? [];
  let systems: string[][] = [];
  for (const names of steps.map(namesIn).filter(({ length }) => length > 0)) {
    const joined = systems.filter((system) => names.some((name) => system.includes(name)));
    systems = [...systems.filter((system) => !joined.includes(system)), [...names, ...joined.flat()]];
  }
  for (const kept of [systems.slice(-1), ...shorter(systems)]) {
    const isKept = (step: Step): boolean => namesIn(step).every((name) => kept.flat().includes(name));
    const left = steps.flatMap((step): Step[] => {
      if (isKept(step)) return [step];
      return step.do === 'restart' || step.do === 'kill' ? [{ do: step.do }] : [];
    });
    if (left.length < steps.length) yield left;
  }
}

function* candidates(steps: readonly Step[]): Generator<readonly Step[]> {
  yield* fewerSystems(steps);
  // A resource takes the steps that need it along, so this shortens a script fastest.
  for (const step of steps) if (step.do === 'create') yield steps.filter((other) => other !== step);
  yield* shorter(steps);
  for (const [i, step] of steps.entries())
    for (const simpler of simplerSteps(step)) yield steps.with(i, simpler);
}

/** Scripts for fast-check. They are built and shrunk along the model, so that every one of them has a single right result. */
export class Scripts extends Arbitrary<Script> {
  readonly #head: Omit<Script, 'steps'>;
  readonly #faults: readonly KnownFault[];
  readonly #tried = new Set<string>();

  constructor(seed: number, isCluster: boolean, faults: readonly KnownFault[]) {
    super();
    const setup = Math.floor(seed / SEEDS_PER_SETUP);
    const version = VERSIONS[setup % VERSIONS.length];
    this.#head = {
      seed,
      isCluster,
      hasBridge: setup % 2 === 1,
      isTraced: !isCluster && setup % 3 === 1,
      isTight: setup % 5 >= 3,
      settings: version === undefined ? {} : { [VERSION_SETTING]: version },
    };
    this.#faults = faults;
  }

  generate(random: Random): Value<Script> {
    return new Value(compose(random, this.#head, this.#faults), undefined);
  }

  canShrinkWithoutContext(value: unknown): value is Script {
    return typeof value === 'object' && value !== null && 'steps' in value;
  }

  *shrink(script: Script): Generator<Value<Script>> {
    for (const steps of candidates(script.steps)) {
      const plan = new Plan(script, this.#faults);
      for (const step of steps) plan.add(step);
      const text = JSON.stringify(plan.steps);
      if (this.#tried.has(text)) continue;
      this.#tried.add(text);
      yield new Value({ ...script, steps: plan.steps }, undefined);
    }
  }
}
