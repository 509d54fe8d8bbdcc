// The scratch broker: the product's own code on a copy of the definitions in memory, on which declarations are tried (ADR-0102).
import { SystemClock, type Clock } from '../../base/clock.ts';
import { SystemIds } from '../../base/ids.ts';
import { silentLog, type Log } from '../../base/log.ts';
import { openBroker, type OpenBroker } from '../../core/broker.ts';
import { LOCAL_PLACEMENT, type Placement } from '../../core/ports/placement.ts';
import type { Definitions } from '../../core/recovery/definitions.ts';
import { createMemoryJournal } from '../../journal/memory/index.ts';
import type { Applied } from '../../ops/declarations/reconciler.ts';
import type { Target } from '../../ops/declarations/types.ts';
import { coreLimits } from '../core-limits.ts';
import type { InstanceParts } from '../instance.ts';
import { enabledConnectors } from './connectors.ts';
import { readNodeConfiguration } from './declarations.ts';
import { plannedListeners } from './listeners.ts';
import { Serving } from './serving.ts';

/** A `Supervisor` runs only the workers whose source its node owns. So no route, shovel, push or trigger runs here. */
const WITHOUT_WORKERS: Placement = { ...LOCAL_PLACEMENT, owns: () => false };

interface ScratchParts extends Pick<
  InstanceParts,
  'config' | 'clock' | 'limits' | 'declarationSources' | 'configWatch'
> {
  /** What the scratch broker begins with. */
  readonly definitions: Definitions;
  /** Other nodes, or this one, are serving, so what their clients have created stays. */
  readonly hasSurvivors: boolean;
  /** Gets what a start would log. A broker gives none, because its real start follows. */
  readonly startLog?: Log;
}

/** Does what a leader does at its start, and returns what that would change. Rejects if something other than a declaration would stop it. */
export function rehearseStart(parts: ScratchParts): Promise<Applied> {
  const { config, startLog } = parts;
  return onScratch(parts, async (serving) => {
    const { declarations } = serving;
    const log = startLog ?? silentLog;
    if (config.store.engine === 'nats')
      declarations.cluster = { leads: () => true, onSkippedChange: () => undefined };
    await declarations.configure(await readNodeConfiguration({ ...parts, log }));
    const applied = await declarations.lead({
      live: serving.target(),
      withScratch: () => Promise.reject(new Error('A scratch broker needs no copy of itself')),
      isDisposable: true,
      hasMessages: false,
    });
    for (const connector of serving.connectors) connector.warnOfConfiguration();
    if (startLog !== undefined) await warnAsStart(serving, config, startLog);
    return applied;
  });
}

/** See `LedBroker.withScratch`. Its users are those who are in force now. */
export function withScratch<T>(
  parts: InstanceParts,
  definitions: Definitions,
  use: (scratch: Target) => Promise<T>,
): Promise<T> {
  const { authentication } = parts.config;
  const users = [...(parts.configWatch?.users ?? authentication.users)];
  const config = { ...parts.config, authentication: { ...authentication, users } };
  return onScratch({ ...parts, config, definitions, hasSurvivors: true }, (serving) => use(serving.target()));
}

/** The scratch broker opens no port, contacts no other host and writes no file. */
async function onScratch<T>(parts: ScratchParts, use: (serving: Serving) => Promise<T>): Promise<T> {
  const { definitions, limits, startLog } = parts;
  const config = { ...parts.config, testApi: { ...parts.config.testApi, enable: false } };
  const timers = new SystemClock();
  // A caller's clock may stand still, and a declaration may wait for a time-out.
  const clock: Clock = { now: () => parts.clock.now(), after: (ms, run) => timers.after(ms, run) };
  const shared = { clock, ids: new SystemIds(), log: startLog ?? silentLog };
  const serving = new Serving({ ...shared, config });
  let broker: OpenBroker | undefined;
  let result: Promise<T> | undefined;
  const connectors = serving.connectorsStage(
    async () => {
      await serving.startConnectors(undefined, (connector) => connector.rehearse(parts).then(() => []));
      serving.startRoutes(true);
      await (result = use(serving));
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
    return (await result) as T;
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
