import { setTimeout as sleep } from 'node:timers/promises';
import { Effects } from '../explorer/variations/effects.ts';
import { chooseVariations, withoutOneVariation, type Choice } from '../explorer/variations/table.ts';
import {
  countEffects,
  stepsLeadingTo,
  unvaried,
  type VariedStep,
} from '../explorer/variations/varied-steps.ts';
import { Patience } from '../support/harness/patience.ts';
import { randomFrom } from '../support/harness/random.ts';
import { formatScript, shorter } from '../support/harness/scripts.ts';
import { PolymqPool } from './polymq-pool.ts';
import { startPolymq } from './polymq.ts';
import type { AnyStep, Outcome, Protocol, Script, Server, Session, Suite } from './suite.ts';
import { differingObservers, formatViews } from './views.ts';

interface Pace {
  /** The wait after each step, before the first comparison. */
  readonly pauseMs: number;
  /** How often two views that differ are taken again. The waits between them double, up to `POLL_MS_MAX`. */
  readonly polls: number;
}

const FAST: Pace = { pauseMs: 0, polls: 7 };
/** A difference counts only if it shows at each of these paces too. A loss or a repeat needs no replay. */
const SLOWER: readonly Pace[] = [
  { pauseMs: 30, polls: 9 },
  { pauseMs: 150, polls: 13 },
];
/** How long the drain waits for a missing message. The short time is for a loss that is expected. */
export const DRAIN_MS = { long: 30_000, short: 300 };
const STEP_CHARS_MAX = 500;
const POLL_MS_MIN = 2;
const POLL_MS_MAX = 500;

export interface Failure extends Outcome {
  /** It ends with the last step that was taken. `steps` are those after its variations. */
  readonly script: Script;
  /** The messages that Polymq has lost or repeated. Without any, the failure is an unlisted difference. */
  readonly violations: readonly string[];
}

export interface Result {
  readonly failure?: Failure;
  /** How many steps were compared. */
  readonly steps: number;
  /** The names of the intended differences that it met. */
  readonly listed: ReadonlySet<string>;
  /** Whether an intended difference ended it early. */
  readonly isCutShort?: boolean;
  /** Whether it differed at first, but not in a slower replay. */
  readonly wasRace?: boolean;
}

interface Compared extends Result {
  /** That of the last step that was taken. */
  readonly outcome: Outcome;
  readonly isUnlisted?: boolean;
}

function kindOf({ violations, steps }: Failure): string | undefined {
  return violations.length > 0 ? 'violation' : steps.at(-1)?.do;
}

/** Runs scripts on a reference and on Polymq, one step at a time on both. Several scripts can run at once. */
export class Comparison {
  /** The brokers' own counts are added when they stop. */
  readonly effects = new Effects();
  readonly #protocol: Protocol;
  readonly #suite: Suite;
  readonly #isCluster: boolean;
  readonly #vary: Choice | undefined;
  #reference: Server | undefined;
  #polymq: PolymqPool | undefined;
  #runs = 0;

  /** With `isCluster`, one Polymq node is the reference for three. */
  constructor(protocol: Protocol, suite: Suite, isCluster: boolean, vary?: Choice) {
    this.#vary = vary;
    this.#protocol = protocol;
    this.#suite = suite;
    this.#isCluster = isCluster;
  }

  /** Starts both servers, or replaces Polymq if they run. `build` is the folder of another built checkout. */
  async start(build?: string): Promise<void> {
    const { environment } = this.#suite;
    await this.#polymq?.close();
    const pool = (this.#polymq = new PolymqPool((variations) =>
      startPolymq(environment, this.#isCluster, build, { variations, effects: this.effects }),
    ));
    const starts = [
      async () =>
        (this.#reference ??= await (this.#isCluster
          ? startPolymq(environment, false, build)
          : this.#suite.startReference())),
      // A varied script starts the Polymq that it needs.
      async () => this.#vary ?? pool.use(undefined, () => Promise.resolve()),
    ].map((start) => start());
    // If one fails, `close` must still find the other.
    await Promise.allSettled(starts);
    await Promise.all(starts);
  }

  async close(): Promise<void> {
    await Promise.all([this.#reference?.stop(), this.#polymq?.close()]);
    this.#reference = this.#polymq = undefined;
  }

  generate(seed: number): Script {
    const steps = this.#suite.generate(randomFrom(seed), this.#isCluster);
    // The rig reads a cluster's state without a login.
    const possible = this.#suite.variations.filter((one) => one !== 'logins' || !this.#isCluster);
    const varied = this.#vary && { variations: chooseVariations(seed, this.#vary, possible) };
    return { protocol: this.#protocol, seed, isCluster: this.#isCluster, ...varied, steps };
  }

  /** Rejects if a server has crashed or logged an internal error. `isSlow` skips the fast pace, at which a difference may go unseen. */
  async run(script: Script, { drainMs = DRAIN_MS.long, isSlow = false } = {}): Promise<Result> {
    const [first, ...others] = isSlow ? SLOWER : [FAST, ...SLOWER];
    let result = await this.#play(script, first!, drainMs);
    let wasReplayed = false;
    for (const pace of others) {
      if (result.failure === undefined || result.failure.violations.length > 0) break;
      result = await this.#play(script, pace, drainMs);
      wasReplayed = true;
    }
    // A race ends a play early, so the effects are those of the last one.
    this.effects.noteScript(script.variations);
    countEffects(this.effects, this.#varied(script).slice(0, result.steps));
    return wasReplayed && result.failure === undefined ? { ...result, wasRace: true } : result;
  }

  /** The shortest script that can be found in this time, and still has a violation, or differs after a step of the same kind. */
  async shrink(failure: Failure, timeMs: number): Promise<Failure> {
    const end = performance.now() + timeMs;
    const tried = new Set<string>();
    const found = [failure];
    let skipped = 0;
    for (let index = 0, isProgress = false; performance.now() < end; index++) {
      const script = this.#candidates(found.at(-1)!.script)[index];
      if (script === undefined) {
        if (!isProgress) break;
        [index, isProgress] = [-1, false];
        continue;
      }
      if (tried.size === tried.add(JSON.stringify(script)).size) continue;
      const next = (await this.#play(script, FAST, DRAIN_MS.short)).failure;
      if (next === undefined || kindOf(next) !== kindOf(failure)) continue;
      found.push(next);
      // The candidates before this one have just failed in a longer form, so they wait for the next pass.
      [index, isProgress] = [index - 1, true];
    }
    // A candidate may have differed through a race, so go back to one that the slower replays confirm.
    for (let at = found.length - 1; at > 0; at -= ++skipped) {
      const confirmed = (await this.run(found[at]!.script)).failure;
      if (confirmed) return confirmed;
    }
    return failure;
  }

  format({ script, violations, ...outcome }: Failure): string {
    const names = this.#isCluster
      ? (['One node', 'The cluster'] as const)
      : ([this.#suite.referenceName, 'Polymq'] as const);
    const what = violations.length > 0 ? 'loses or repeats messages' : 'differs after its last step';
    const parts = [`Seed ${script.seed} ${what}:`, formatScript(script), ...violations];
    const [taken, given] = [outcome.steps, script.steps].map((steps) => JSON.stringify(steps.at(-1)));
    if (taken !== given) parts.push(`The last step, as varied: ${taken?.slice(0, STEP_CHARS_MAX) ?? ''}`);
    return [...parts, formatViews(outcome, names)].join('\n').trimEnd();
  }

  #candidates(script: Script): Script[] {
    const { steps } = script;
    const simplerSteps = [
      ...[...shorter(steps.slice(0, -1))].map((kept) => [...kept, steps.at(-1)!]),
      ...steps.flatMap((step, i) => [...this.#suite.simpler(step)].map((simpler) => steps.with(i, simpler))),
    ];
    return [...withoutOneVariation(script), ...simplerSteps.map((one) => ({ ...script, steps: one }))];
  }

  #varied({ steps, variations = [] }: Script): readonly VariedStep<AnyStep>[] {
    return this.#suite.vary?.(steps, variations) ?? unvaried(steps);
  }

  #play(script: Script, pace: Pace, drainMs: number): Promise<Result> {
    return this.#polymq!.use(script.variations, (polymq) => this.#playOn(polymq, script, pace, drainMs));
  }

  async #playOn(polymq: Server, script: Script, pace: Pace, drainMs: number): Promise<Result> {
    const servers = [this.#reference!, polymq];
    const options = { name: `run${++this.#runs}x`, isSlow: pace !== FAST };
    const sessions: Session<AnyStep>[] = [];
    const throwProblems = (): void => {
      const problems = servers.flatMap((server) => server.problems?.() ?? []);
      if (problems.length > 0) throw new Error(`Seed ${script.seed}: ${problems.join('\n')}`);
    };
    try {
      for (const server of servers)
        sessions.push(await this.#suite.open(server, { ...options, keepsBooks: server === polymq }));
      const { outcome, isUnlisted, ...result } = await this.#compareSteps(
        this.#varied(script).map(({ step }) => step),
        sessions,
        pace,
      );
      const histories = await sessions[1]!.drain(new Patience(drainMs));
      for (const history of histories) history.emptied();
      const violations = histories.flatMap((history) => history.violations.map(({ message }) => message));
      if (violations.length === 0 && !isUnlisted) return result;
      const steps = stepsLeadingTo(script.steps, result.steps, (some) =>
        this.#varied({ ...script, steps: some }),
      );
      return { ...result, failure: { ...outcome, script: { ...script, steps }, violations } };
    } finally {
      await Promise.all(sessions.map((session) => session.close())).finally(throwProblems);
    }
  }

  async #compareSteps(
    all: readonly AnyStep[],
    sessions: readonly Session<AnyStep>[],
    pace: Pace,
  ): Promise<Compared> {
    const differences = this.#isCluster ? this.#suite.clusterDifferences : this.#suite.differences;
    const listed = new Set<string>();
    const observe = async (steps: readonly AnyStep[]): Promise<Outcome> => {
      const [reference, polymq] = await Promise.all(sessions.map((session) => session.observe()));
      let outcome = { steps, reference: reference!, polymq: polymq! };
      for (const difference of differences) {
        if (differingObservers(outcome).length === 0) break;
        const rewritten = difference.rewrite?.(outcome) ?? outcome.reference;
        if (differingObservers({ reference: outcome.reference, polymq: rewritten }).length > 0)
          listed.add(difference.name);
        outcome = { ...outcome, reference: rewritten };
      }
      return outcome;
    };
    let outcome: Outcome = { steps: [], reference: {}, polymq: {} };
    for (const [index, step] of all.entries()) {
      const steps = all.slice(0, index + 1);
      // A cluster's reference is Polymq, which understands the whole step.
      const understood = this.#isCluster ? step : (this.#suite.forReference?.(step) ?? step);
      await Promise.all([sessions[0]!.perform(understood), sessions[1]!.perform(step)]);
      if (pace.pauseMs > 0) await sleep(pace.pauseMs);
      outcome = await observe(steps);
      for (let poll = 0; poll < pace.polls && differingObservers(outcome).length > 0; poll++) {
        await sleep(Math.min(POLL_MS_MIN << poll, POLL_MS_MAX));
        outcome = await observe(steps);
      }
      if (differingObservers(outcome).length === 0) continue;
      const known = differences.find((difference) => difference.explains?.(outcome));
      if (known) return { steps: steps.length, listed: listed.add(known.name), isCutShort: true, outcome };
      return { steps: steps.length, listed, outcome, isUnlisted: true };
    }
    return { steps: all.length, listed, outcome };
  }
}
