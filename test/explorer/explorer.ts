import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { formatScript } from '../support/harness/scripts.ts';
import { Violation, type Verdict } from './compare.ts';
import { Scripts } from './generate/scripts.ts';
import { awaitInvariants, toViolation } from './invariants.ts';
import { KNOWN_FAULTS, type KnownFault } from './known-faults.ts';
import { predict } from './model/steps.ts';
import { perform } from './perform.ts';
import type { Script } from './script.ts';
import { applySettings } from './variations/apply-settings.ts';
import { Effects } from './variations/effects.ts';
import { isOverride, Overrides } from './variations/overrides.ts';
import { brokerVariations } from './variations/start.ts';
import { chooseVariations, withoutOneVariation, type Choice } from './variations/table.ts';
import { countEffects, stepsLeadingTo } from './variations/varied-steps.ts';
import { possibleVariations, vary } from './variations/vary.ts';
import { Broker } from './world/broker.ts';
import { deleteEverything } from './world/resources.ts';
import { World } from './world/world.ts';

const PATIENCE_MS = 30_000;
/** A candidate that fails only for lack of time does no harm, because the shrunk script runs again with full patience. */
const SHRINKING_PATIENCE_MS = 1_000;
/** The model leaves five minutes of real time before a timer that it takes for pending fires. */
const SCRIPT_MS_MAX = 280_000;
const FAILOVERS_MAX = 2;
const LOG_LINES_MAX = 5;

export interface Options {
  readonly isCluster?: boolean | undefined;
  /** The folder of another built checkout. */
  readonly build?: string | undefined;
  readonly faults?: readonly KnownFault[];
  readonly patienceMs?: number | undefined;
  readonly vary?: Choice | undefined;
  /** A broker's own counts are added when it stops. */
  readonly effects?: Effects;
}

export interface Failure {
  /** It ends with the step that failed. */
  readonly script: Script;
  readonly verdict: Verdict;
  readonly message: string;
  /** The broker's last warnings and errors. */
  readonly log: readonly string[];
}

export function formatFailure({ script, verdict, message, log }: Failure): string {
  return [
    `Seed ${script.seed}: ${verdict}: ${message}`,
    formatScript(script),
    ...log.map((line) => `log: ${line}`),
  ].join('\n');
}

function withDeadline(work: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Violation('stuck', 'The script did not end')), SCRIPT_MS_MAX);
    void work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** Runs scripts one after another. They share a broker, because a start costs more than most scripts. */
export class Explorer {
  readonly #options: Options;
  readonly #effects: Effects;
  readonly #faults: readonly KnownFault[];
  #broker: Broker | undefined;
  #runs = 0;

  constructor(options: Options = {}) {
    this.#options = options;
    this.#effects = options.effects ?? new Effects();
    this.#faults = options.faults ?? KNOWN_FAULTS;
  }

  async generate(seed: number): Promise<Script> {
    const [script] = await fc.sample(this.#scripts(seed), { seed, numRuns: 1 });
    return this.varied(script!);
  }

  /** The script with the variations of a seed, if the options ask for any. */
  varied(script: Script, seed = script.seed): Script {
    const { vary: choice } = this.#options;
    return choice
      ? { ...script, variations: chooseVariations(seed, choice, possibleVariations(script)) }
      : script;
  }

  async run(
    script: Script,
    patienceMs = this.#options.patienceMs ?? PATIENCE_MS,
  ): Promise<Failure | undefined> {
    for (let failovers = 0; ; failovers++) {
      const broker = await this.#brokerFor(script);
      const failure = await this.#runOn(broker, script, patienceMs);
      // A node that keeps running would declare its file's resources again when it becomes the leader.
      if (failure === undefined && script.isCluster && script.steps.some((step) => step.do === 'restart'))
        await this.close();
      if (failure === undefined) return undefined;
      const isDisturbed = await broker.hasFailedOver();
      if (isDisturbed || !(await broker.reset())) await this.close();
      if (!isDisturbed || failovers === FAILOVERS_MAX) return failure;
      console.warn(
        `Seed ${script.seed} runs again, because a leader changed by itself. It had failed with: ${failure.message}`,
      );
    }
  }

  /** The shortest script with the same verdict that can be found in this time. */
  async shrink(failure: Failure, timeMs: number): Promise<Failure> {
    const end = performance.now() + timeMs;
    let shortest = failure;
    const passes = async (script: Script): Promise<boolean> => {
      const found = performance.now() < end ? await this.run(script, SHRINKING_PATIENCE_MS) : undefined;
      if (found?.verdict !== failure.verdict) return true;
      shortest = found;
      return false;
    };
    const removeVariations = async (): Promise<void> => {
      for (const script of withoutOneVariation(shortest.script))
        if (!(await passes(script))) return removeVariations();
    };
    await removeVariations();
    const first = shortest.script;
    const property = fc.property(
      this.#scripts(first.seed),
      async (script) => script !== first && passes(script),
    );
    // The property fails on purpose, and `passes` keeps the shortest failure.
    await fc.assert(property, { examples: [[first]], numRuns: 1 }).catch(() => undefined);
    if (shortest.script !== first) await removeVariations();
    await this.close();
    return shortest === failure ? failure : ((await this.run(shortest.script)) ?? failure);
  }

  async close(): Promise<void> {
    await this.#broker?.remove();
    this.#broker = undefined;
  }

  #scripts(seed: number): Scripts {
    return new Scripts(seed, this.#options.isCluster ?? false, this.#faults);
  }

  async #brokerFor(script: Script): Promise<Broker> {
    const { isCluster, hasBridge, isTraced = false, isTight = false, settings = {} } = script;
    // A broker that counts groups also serves the scripts without any, which saves starts.
    const variations = brokerVariations(script.variations) ?? (script.variations && []);
    const setup = { isCluster, hasBridge, isTraced, isTight, settings, variations };
    if (this.#broker && isDeepStrictEqual(this.#broker.setup, setup)) return this.#broker;
    await this.close();
    const broker = (this.#broker = new Broker(setup, this.#options.build, this.#effects));
    await broker.start();
    return broker;
  }

  async #runOn(broker: Broker, script: Script, patienceMs: number): Promise<Failure | undefined> {
    const overrides = new Overrides(script.variations);
    const world = new World(broker, { faults: this.#faults, patienceMs }, overrides.kinds);
    // Each run has names of its own, so that nothing that the broker remembers of an earlier one can matter.
    const suffix = `-run${++this.#runs}`;
    const varied = vary(script, this.#faults);
    const steps = JSON.parse(JSON.stringify(varied).replace(/[a-z]_\d+/g, `$&${suffix}`)) as typeof varied;
    let taken = 0;
    const oldLines = new Set(world.broker.complaints());
    const play = async (): Promise<void> => {
      world.connectProxies();
      for (const { step } of steps) {
        taken++;
        if (isOverride(step)) {
          overrides.note(step);
          if (step.do !== 'apply') continue;
          await applySettings(world, step.name);
        } else await perform(world, step, predict(world.model, step));
        await awaitInvariants(world);
      }
      world.readLogs.clear();
      await awaitInvariants(world);
      world.cutClients();
      await deleteEverything(world);
    };
    try {
      await withDeadline(play());
      return undefined;
    } catch (error) {
      const { verdict, message } = toViolation(error);
      const log = world.broker
        .complaints()
        .filter((line) => !oldLines.has(line))
        .slice(-LOG_LINES_MAX);
      return {
        script: {
          ...script,
          steps: stepsLeadingTo(script.steps, taken, (some) =>
            vary({ ...script, steps: some }, this.#faults),
          ),
        },
        verdict,
        message: message.replaceAll(suffix, ''),
        log,
      };
    } finally {
      this.#effects.noteScript(script.variations);
      countEffects(this.#effects, steps.slice(0, taken));
      world.close();
      await world.broker.removeSpare();
    }
  }
}
