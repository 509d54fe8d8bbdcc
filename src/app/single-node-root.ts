import { realTime } from '../base/clock.ts';
import type { Address } from '../connectors/kit/connector.ts';
import type { InitProgress, InitScript } from '../connectors/kit/lifetime.ts';
import { openBroker, type OpenBroker } from '../core/broker.ts';
import type { OwnBroker } from '../core/own-broker.ts';
import type { Journal } from '../core/ports/journal.ts';
import type { MessageEvents } from '../core/ports/observer.ts';
import { NO_DEFINITIONS, type Definitions } from '../core/recovery/definitions.ts';
import type { StrictHit } from '../core/strict/strict-mode.ts';
import { hasInitScripts } from '../ops/config/init-scripts.ts';
import { readiness, type Phase } from '../ops/health.ts';
import type { TestApi } from '../ops/test-api/test-api.ts';
import type { Traces } from '../ops/trace/traces.ts';
import { coreLimits } from './core-limits.ts';
import { started, type Instance, type InstanceParts, type RunningBroker } from './instance.ts';
import { recordFeatures } from './store/features.ts';
import { isNewStore, openJournal } from './store/journal.ts';
import { ledBroker } from './serving/led-broker.ts';
import { Lifecycle, type Stage } from './serving/lifecycle.ts';
import type { ApiSources } from './serving/api-port.ts';
import { Serving } from './serving/serving.ts';
import type { Config } from './settings.ts';
import type { ResourceManager } from '../connectors/kit/resources/resource-manager.ts';

/** The composition root for a store on disk or in memory: one broker on one journal. */
export class SingleNodeRoot implements Instance, RunningBroker {
  readonly config: Config;
  readonly #parts: InstanceParts;
  readonly #serving: Serving;
  readonly #life: Lifecycle;
  readonly #lockLost = Promise.withResolvers<string>();
  readonly #init: InitProgress = { scripts: [], isComplete: false };
  readonly #stopping = new AbortController();
  #journal: Journal | undefined;
  #broker: OpenBroker | undefined;
  #definitions = (): Definitions => NO_DEFINITIONS;
  #hasStoredData = false;
  #isNewStore = false;

  constructor(parts: InstanceParts) {
    this.#parts = parts;
    this.config = parts.config;
    // The lifecycle logs what fails to stop.
    const stopItself = (): void => void this.stop().catch(() => undefined);
    const serving = new Serving(parts, { init: this.#init, requestStop: parts.onStopRequest ?? stopItself });
    this.#serving = serving;
    serving.backups.sources = {
      led: () => [{ number: 0, broker: started(this.#broker) }],
      partitionCount: () => 1,
    };
    this.#life = new Lifecycle(
      [
        serving.securityStage(),
        serving.spanExportStage(),
        this.#storeStage(),
        this.#brokerStage(),
        serving.testApiStage(() => ({ broker: started(this.#broker), hasStoredData: this.#hasStoredData })),
        serving.connectorsStage(
          () =>
            serving.lead({
              start: () => serving.startConnectors(),
              brokerOf: () => ledBroker(parts, serving, this.#definitions),
            }),
          () => this.#broker,
        ),
        serving.apiStage(() => this.#apiSources()),
        this.#initScriptsStage(),
      ],
      parts.clock,
      parts.log,
    );
  }

  get broker(): OwnBroker {
    return started(this.#broker);
  }

  get events(): MessageEvents {
    return this.#serving.events;
  }

  openResources(): Promise<ResourceManager> {
    return this.#serving.openResources();
  }

  get traces(): Traces {
    return this.#serving.traces;
  }

  get strictHits(): readonly StrictHit[] {
    return this.#serving.strict.hits;
  }

  get testApi(): TestApi | undefined {
    return this.#serving.testApi;
  }

  get initScripts(): readonly InitScript[] {
    return this.#init.scripts;
  }

  get phase(): Phase {
    return this.#life.phase;
  }

  get addresses(): readonly Address[] {
    return this.#serving.addresses;
  }

  get ended(): Promise<string> {
    return this.#lockLost.promise;
  }

  address(name: string): Address {
    return this.#serving.address(name);
  }

  reload(): void {
    this.#serving.reload();
  }

  async start(): Promise<RunningBroker> {
    await this.#life.start();
    return this;
  }

  stop(graceMs = this.config.shutdown.graceMs): Promise<void> {
    this.#stopping.abort();
    return this.#life.stop(graceMs);
  }

  /** Opens and locks the store. The broker replays it and closes it at the end, after its last checkpoint. */
  #storeStage(): Stage {
    const { config, clock, log, journal } = this.#parts;
    const parts = {
      config: config.store,
      hasBanner: config.log.banner,
      clock,
      log: log.child({ component: 'store' }),
    };
    return {
      name: 'store',
      start: async () => {
        this.#isNewStore = journal === undefined && (await isNewStore(config.store));
        this.#journal = journal ?? (await openJournal({ ...parts, onLockLost: this.#lockLost.resolve }));
      },
      stop: async () => {
        if (this.#broker === undefined) await this.#journal?.close();
      },
    };
  }

  #brokerStage(): Stage {
    const { config, clock, ids, log, limits } = this.#parts;
    return {
      name: 'broker',
      start: async () => {
        this.#broker = await openBroker({
          beforeReplay: (read) => (this.#definitions = read),
          journal: started(this.#journal),
          clock: this.#serving.clock,
          ids,
          events: this.events,
          memory: this.#serving.memory,
          storageQuotas: this.#serving.storageQuotas,
          log: log.child({ component: 'broker' }),
          limits: { ...coreLimits(config), ...limits },
        });
        this.#hasStoredData = started(this.#journal).position > 0;
        await recordFeatures({
          broker: this.#broker,
          journal: started(this.#journal),
          clock: realTime(clock),
          log,
          signal: this.#stopping.signal,
        });
        await this.#serving.security.recordIsolation(this.#broker, this.#isNewStore ? 'new' : 'used');
        this.#serving.serve(this.#broker);
        await this.#serving.security.recordDeclaredUsers(this.#broker);
      },
      stop: async () => this.#broker?.close(),
    };
  }

  /** Runs when every port is open. The broker reports that it is ready only afterwards. */
  #initScriptsStage(): Stage {
    const { config, clock, log } = this.#parts;
    return {
      name: 'init scripts',
      start: async () => {
        if (hasInitScripts(config.initScripts)) {
          const { runInitScripts } = await import('./dev/init-scripts.ts');
          await runInitScripts(this, this.#init, {
            signal: this.#stopping.signal,
            clock: realTime(clock),
            log,
          });
          // A reset keeps what the scripts created.
          if (this.#init.scripts.length > 0) await this.testApi?.keepCurrentResources();
        }
        this.#init.isComplete = true;
      },
      stop: async () => undefined,
    };
  }

  #apiSources(): ApiSources {
    const broker = started(this.#broker);
    return {
      broker,
      partitions: () => [broker],
      stats: () => broker.stats(),
      journal: started(this.#journal),
      readiness: () => {
        const { resourceAlarm, outage } = broker.stats();
        return readiness(this.phase, resourceAlarm, outage);
      },
    };
  }
}
