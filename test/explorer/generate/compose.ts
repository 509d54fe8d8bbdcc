/* Makes a script from shapes. A restart costs as much as a hundred other steps, so several systems share each one. */
import type { Random } from 'fast-check';
import type { KnownFault } from '../known-faults.ts';
import { kindName } from '../model/model.ts';
import type { Script, Setup, Step } from '../script.ts';
import { Builder, type Counters } from './builder.ts';
import { finish, readAll } from './exercise.ts';
import { Plan } from './plan.ts';
import { drawBusy } from './shapes/races.ts';
import { SHAPES, type Shape } from './shapes/index.ts';

/** The last of each so many seeds has restarts. The others have one system each. */
const SEEDS_PER_ROUND = 12;
const SYSTEMS_PER_RESTART = 11;
/** A cluster's steps are slower, and a script must end before its shortest timer does. */
const CLUSTER_SYSTEMS_PER_RESTART = 6;
/** What these steps leave behind is lost more easily than a message. */
const SUBTLE_STEPS = /^(?!create|send|advance|foresee|select)/;
/** These need the clock to themselves, have their own restart, or are too large. */
const UNSHARED_SHAPES =
  /^(states|everyEnd|conversations|busyStop|versions|quotas|limits|wideFanOut|stalledConsumer|takingTurns|plannedMove|departures|changes|reconfiguration|shareGroups locks \w)/;

export function hasRestarts(seed: number): boolean {
  return (seed + 1) % SEEDS_PER_ROUND === 0;
}

/** The scripts with restarts and those without each take all shapes in turn, half a cycle apart. */
function shapesOf(seed: number, isCluster: boolean): Shape[] {
  const round = Math.floor(seed / SEEDS_PER_ROUND);
  if (!hasRestarts(seed)) return [SHAPES[(seed - round) % SHAPES.length]!];
  const length = isCluster ? CLUSTER_SYSTEMS_PER_RESTART : SYSTEMS_PER_RESTART;
  const first = round * length + (SHAPES.length >> 1);
  return Array.from({ length }, (_, i) => SHAPES[(first + i) % SHAPES.length]!).filter(
    ({ name }) => !UNSHARED_SHAPES.test(name),
  );
}

/** Whether the script of this seed has one system, whose shape begins with this name. */
export function hasShape(seed: number, name: string): boolean {
  return !hasRestarts(seed) && shapesOf(seed, false)[0]!.name.startsWith(name);
}

/** The next seed of each group of conversations. */
export function conversationSeeds(first: number): number[] {
  const seeds: number[] = [];
  for (let seed = first; seeds.length < SHAPES.length; seed++) if (!hasRestarts(seed)) seeds.push(seed);
  return seeds.filter((seed) => hasShape(seed, 'conversations'));
}

/** Cuts a system's steps in three, right after steps that leave state behind. */
function split(b: Builder, { steps, backlogs }: Plan): Step[][] {
  const places = steps.slice(0, -1).flatMap((step, i) => {
    const isBuilding = step.do === 'create' && steps[i + 1]!.do === 'create';
    const weight = (backlogs[i]! > 0 ? 3 : 1) * (SUBTLE_STEPS.test(step.do) ? 2 : 1);
    return Array<number>(isBuilding ? 0 : weight).fill(i + 1);
  });
  const [first, second] = b.several([2], () => b.pick([0, ...places])).sort((x, y) => x - y);
  return [steps.slice(0, first), steps.slice(first, second), steps.slice(second)];
}

function minutesIn(steps: readonly Step[]): number {
  return steps.reduce((sum, step) => sum + (step.do === 'advance' ? step.minutes : 0), 0);
}

/** A clean stop writes a checkpoint, and a kill leaves the journal to be replayed. Either takes over a system's next step if it can. */
function interrupt(b: Builder, isKill: boolean, following: readonly Step[][]): void {
  const busy = drawBusy(b, isKill);
  for (const steps of following) {
    const merged = steps[0] && mergedWith(b, steps[0], isKill);
    if (merged === undefined || !b.add({ ...merged, ...busy })) continue;
    steps.shift();
    if (b.model.all().some((one) => b.model.copies(one).some(({ mayRepeat }) => mayRepeat))) readAll(b);
    return;
  }
  if (isKill) b.add({ do: 'kill', ...busy });
  else if (!b.attempt(() => ({ ...redeclaration(b), ...busy }))) b.add({ do: 'restart', ...busy });
}

function mergedWith(b: Builder, step: Step, isKill: boolean): Step | undefined {
  if (isKill && step.do === 'send') {
    const { do: _, ...after } = step;
    return { do: 'kill', after };
  }
  if (isKill || (step.do !== 'create' && step.do !== 'edit')) return undefined;
  const { do: _, ...declare } = step;
  return b.model.kind(step.name).declaredAt ? { do: 'restart', declare } : undefined;
}

/** Only the file can change a route's source. */
function redeclaration(b: Builder): Step {
  const old = b.pick(b.existing(({ declaredAt }) => declaredAt));
  const canWiden = kindName(old.name) === 'route' && kindName(old.from!) === 'mqtt-topic';
  return { do: 'restart', declare: canWiden ? { ...old, isWide: old.isWide ? undefined : true } : old };
}

export function compose(
  random: Random,
  chosen: Setup & { readonly seed: number },
  faults: readonly KnownFault[],
): Script {
  const counters: Counters = { names: 0, messages: 0 };
  const shapes = shapesOf(chosen.seed, chosen.isCluster);
  const head = {
    ...chosen,
    settings: shapes.reduce((all, { settings }) => ({ ...all, ...settings }), { ...chosen.settings }),
  };
  const systems = shapes.map((shape) => {
    const plan = new Plan(head, faults);
    const builder = new Builder(random, plan, counters);
    builder.ifPossible(() => shape.build(builder));
    finish(builder);
    return plan;
  });
  const named = { ...head, shapes: shapes.map(({ name }) => name) };
  if (systems.length === 1) return { ...named, steps: systems[0]!.steps };

  const plan = new Plan(head, faults);
  const b = new Builder(random, plan, counters);
  const parts = systems.map((system) => split(b, system));
  const stages = [0, 1, 2].map((stage) => parts.map((part) => part[stage]!));
  const killedAfter = b.pick([0, 1]);
  for (const [i, stage] of stages.entries()) {
    // The systems share the clock. Before a restart, those that move it go first, so that the others' timers are still pending.
    const next = stages[i + 1];
    stage.sort((x, y) => (minutesIn(x) - minutesIn(y)) * (next ? -1 : 1));
    for (const step of stage.flat()) b.add(step);
    if (next) interrupt(b, i === killedAfter, next);
  }
  finish(b);
  return { ...named, steps: plan.steps };
}
