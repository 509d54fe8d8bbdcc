import { SystemClock, type Clock } from '../base/clock.ts';
import { SystemIds, type IdSource } from '../base/ids.ts';
import { silentLog, type Log } from '../base/log.ts';
import type { CoreLimits } from '../core/core-context.ts';
import type { Journal } from '../core/ports/journal.ts';
import type { Instance, InstanceParts, RunningBroker } from './instance.ts';
import { explainListenFailure } from './serving/listen-failure.ts';
import { configFrom, type ConfigOverrides } from './read-config.ts';
import { SingleNodeRoot } from './single-node-root.ts';
import { requireNodeVersion } from './version.ts';

export type { Instance, RunningBroker } from './instance.ts';

export interface StartOptions {
  /** Overrides the defaults. Connectors are off unless enabled here. */
  readonly config?: ConfigOverrides;
  readonly clock?: Clock;
  /** The clock for node leases and calls between nodes. Default: `clock`. */
  readonly clusterClock?: Clock;
  readonly ids?: IdSource;
  /** Default: silent. */
  readonly log?: Log;
  /** Replaces the journal that `config.store` describes. The broker closes it. */
  readonly journal?: Journal;
  /** Overrides the core's limits for this machine. */
  readonly limits?: Partial<CoreLimits>;
}

/** Starts a broker in this process, without reading flags, environment or files. Rejects when any part cannot start. */
export async function startPolymq(options: StartOptions = {}): Promise<RunningBroker> {
  requireNodeVersion();
  const { config, clock = new SystemClock(), clusterClock, ids, log, journal, limits, ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new TypeError(`startPolymq has no option '${unknown}'. Settings belong in \`config\``);
  const settings = configFrom(config ?? {});
  const instance = createInstance({
    // A child process of the caller would inherit the sockets of I/O threads, so none start by themselves (ADR-0107).
    config: { ...settings, io: { threads: settings.io.threads ?? 0 } },
    clock,
    clusterClock: clusterClock ?? clock,
    ids: ids ?? new SystemIds(),
    log: log ?? silentLog,
    journal,
    limits,
  });
  return instance.start();
}

/** Chooses the composition root by the store engine. The cluster's code is loaded only for a store in NATS. */
export function createInstance(parts: InstanceParts): Instance {
  const isCluster = parts.config.store.engine === 'nats' && parts.journal === undefined;
  let root: Instance | undefined = isCluster ? undefined : new SingleNodeRoot(parts);
  const loaded =
    root ?? import('./cluster/root.ts').then(({ ClusterRoot }) => (root = new ClusterRoot(parts)));
  return {
    start: async () =>
      (root ?? (await loaded)).start().catch((error: unknown) => {
        throw explainListenFailure(error, parts.config);
      }),
    stop: async (graceMs) => (root ?? (await loaded)).stop(graceMs),
    stopToRejoin: async () => {
      const instance = root ?? (await loaded);
      return instance.stopToRejoin?.() ?? instance.stop(0);
    },
    reload: () => root?.reload(),
  };
}
