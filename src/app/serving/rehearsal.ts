// Checks a configuration by running the code of a start on a scratch broker in memory (ADR-0102).
import { SystemClock, type Clock } from '../../base/clock.ts';
import { SystemIds } from '../../base/ids.ts';
import { silentLog, type Log } from '../../base/log.ts';
import type { ApplyDeclarations, DeclarationStep } from '../../connectors/kit/declaration-steps.ts';
import { openBroker, type OpenBroker } from '../../core/broker.ts';
import { describeError } from '../../core/errors.ts';
import { LOCAL_PLACEMENT, type Placement } from '../../core/ports/placement.ts';
import type { Definitions } from '../../core/recovery/definitions.ts';
import { createMemoryJournal } from '../../journal/memory/index.ts';
import { coreLimits } from '../core-limits.ts';
import type { InstanceParts } from '../instance.ts';
import { enabledConnectors } from './connectors.ts';
import { plannedListeners } from './listeners.ts';
import { Serving } from './serving.ts';

/** A `Supervisor` runs only the workers whose source its node owns. So no route, shovel, push or trigger runs here. */
const WITHOUT_WORKERS: Placement = { ...LOCAL_PLACEMENT, owns: () => false };

const SUMMARIZED_MAX = 10;

export interface RehearsalParts extends Pick<InstanceParts, 'config' | 'clock' | 'limits'> {
  /** What the scratch broker begins with. */
  readonly definitions: Definitions;
  /** See `Connector.rehearse`. */
  readonly hasSurvivors: boolean;
  /** Gets what a start would log. A broker gives none, because its real start follows. */
  readonly startLog?: Log;
}

/** What a rehearsal has found. */
export interface Findings {
  /** One line for each declaration that failed, with its place and the reason. */
  readonly problems: readonly string[];
  /** The files that the declarations read. */
  readonly files: readonly string[];
}

/** Rehearses all declarations, also after a failure. Rejects only if something else would stop the start. */
export async function findProblems(parts: RehearsalParts): Promise<Findings> {
  const problems = new Map<string, string>();
  const files: string[] = [];
  const attempt = async (step: DeclarationStep): Promise<void> => {
    if (step.file !== undefined) files.push(step.file);
    try {
      await step.apply();
    } catch (error) {
      // Some declarations have two steps, and the second fails because the first did.
      problems.getOrInsertComputed(step.place, () => `${step.place}: ${describeError(error)}`);
    }
  };
  await rehearse(parts, async (steps) => {
    for (const step of steps) await attempt(step);
  });
  return { problems: [...problems.values()], files };
}

/** The first few problems, in one line. */
export function summarize(problems: readonly string[]): string {
  const more = problems.length - SUMMARIZED_MAX;
  return [...problems.slice(0, SUMMARIZED_MAX), ...(more > 0 ? [`and ${more} more`] : [])].join('; ');
}

/** Does what a leader does at its start, on a copy of the definitions. It opens no port, contacts no other host and writes no file. */
export async function rehearse(parts: RehearsalParts, applyDeclarations: ApplyDeclarations): Promise<void> {
  const { definitions, limits, startLog } = parts;
  const config = { ...parts.config, testApi: { ...parts.config.testApi, enable: false } };
  const timers = new SystemClock();
  // A caller's clock may stand still, and a declaration may wait for a time-out.
  const clock: Clock = { now: () => parts.clock.now(), after: (ms, run) => timers.after(ms, run) };
  const shared = { clock, ids: new SystemIds(), log: startLog ?? silentLog };
  const serving = new Serving({ ...shared, config });
  serving.applyDeclarations = applyDeclarations;
  let broker: OpenBroker | undefined;
  const connectors = serving.connectorsStage(
    async () => {
      await serving.setAliases();
      await serving.startWithRoutes(() =>
        serving.startConnectors(undefined, (connector) => connector.rehearse(parts).then(() => [])),
      );
    },
    () => broker,
  );
  try {
    await serving.loadSecurity();
    broker = await openBroker({
      ...shared,
      journal: createMemoryJournal(),
      definitions,
      events: serving.events,
      memory: serving.memory,
      limits: { ...coreLimits(config), ...limits },
      lastCheckpoint: () => false,
    });
    serving.serve(broker, WITHOUT_WORKERS);
    await connectors.start();
    if (startLog !== undefined) await warnAsStart(serving, config, startLog);
  } finally {
    await connectors.stop();
    await broker?.close();
    await serving.securityStage().stop();
  }
}

/** Logs what a start finds in the stages that a rehearsal leaves out, as if every port were free. */
async function warnAsStart(serving: Serving, config: InstanceParts['config'], log: Log): Promise<void> {
  // It has no span to send.
  const spanExport = serving.spanExportStage();
  await spanExport.start();
  await spanExport.stop();
  const { host } = config;
  for (const { name, port, connector } of plannedListeners(config, serving.security.tls))
    enabledConnectors(config)
      .find((one) => one.name === connector)
      ?.announce?.(config, { name, host, port }, log);
}
