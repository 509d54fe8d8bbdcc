import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { TakeOverFailed, type Instance, type RunningBroker } from '../instance.ts';

/** Pause before a node that failed to take over as leader starts again. */
const AGAIN_MS = 500;

/** An instance failed to start. `cause` has the reason. */
export class StartFailed extends Error {
  constructor(cause: unknown) {
    super(cause instanceof Error ? cause.message : String(cause), { cause });
    this.name = 'StartFailed';
  }
}

/** Another process has taken over the store on disk. Nothing can be written any more, so there is nothing to drain. */
export class StoreLost extends Error {
  override readonly name = 'StoreLost';
}

export interface RunParts {
  /** Creates an instance. With `isPatient`, it retries joining its cluster after any error. */
  readonly make: (isPatient: boolean) => Instance;
  readonly stopAsked: () => boolean;
  /** Resolves when a requested stop of the latest instance has finished. */
  readonly stopped: Promise<void>;
  readonly onReady: (running: RunningBroker) => void;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Runs instances until a stop is requested. A node starts again when it has `ended`, or when NATS is
 * unavailable as it takes over. Rejects with `StartFailed`, `StoreLost` or the error of a failed stop.
 */
export async function runUntilStopped(parts: RunParts): Promise<void> {
  const { make, stopAsked, stopped, log, clock } = parts;
  let instance = make(false);
  for (;;) {
    const running = await started(instance, parts);
    if (stopAsked()) break;
    if (running !== undefined) {
      parts.onReady(running);
      const reason = await Promise.race([running.ended, stopped.then(() => undefined)]);
      if (reason === undefined || stopAsked()) break;
      // A store on disk has no standby: the other process keeps it.
      if (running.config.store.engine === 'disk') throw new StoreLost(reason);
      log.warn('This node is closing its connections and will join the cluster again', { reason });
      await (instance.stopToRejoin?.() ?? instance.stop(0));
      // A stop requested meanwhile applied to the old instance, so do not create a new one.
      if (stopAsked()) break;
    } else {
      await new Promise<void>((resolve) => clock.after(AGAIN_MS, resolve));
      if (stopAsked()) break;
    }
    instance = make(true);
  }
  await stopped;
}

/** Resolves to undefined if the instance was stopped while starting, or failed to take over. */
async function started(instance: Instance, { stopAsked, log }: RunParts): Promise<RunningBroker | undefined> {
  try {
    return await instance.start();
  } catch (error) {
    if (stopAsked()) return undefined;
    if (!(error instanceof TakeOverFailed)) throw new StartFailed(error);
    log.warn('This node cannot serve and will join the cluster again', { error: error.message });
    return undefined;
  }
}
