import type { Clock } from '../../../base/clock.ts';
import type { Log } from '../../../base/log.ts';
import { EXIT, type Terminal } from './output.ts';

/**
 * A signal that follows within this is the first one again: npm and process managers pass on to the broker what its whole
 * process group was sent, and Ctrl-C is sent to a group.
 */
const SAME_SIGNAL_MS = 1_000;

const PARENT_POLL_MS = 250;

/** The parts of `process` that are involved in stopping it. */
export interface SignalSource {
  readonly platform: NodeJS.Platform;
  /** The id of the parent process; it changes when the parent ends. */
  readonly ppid: number;
  on(signal: NodeJS.Signals, listener: (signal: NodeJS.Signals) => void): unknown;
  exit(code: number): void;
}

export interface StopSignals {
  /** Ends with `stop`. */
  readonly done: Promise<void>;
  asked(): boolean;
  /** Stops as after a first SIGTERM. */
  ask(): void;
}

export interface StopOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly environment?: Terminal['environment'];
  readonly source?: SignalSource;
}

/** Calls `stop` at the first signal that asks for it; a second one ends the process at once. */
export function stopOnSignal(
  stop: () => Promise<void>,
  { clock, log, environment = {}, source = process }: StopOptions,
): StopSignals {
  let askedAt: number | undefined;
  let ask = (): void => undefined;
  const done = new Promise<void>((resolve, reject) => {
    const onSignal = (signal: NodeJS.Signals): void => {
      if (askedAt === undefined) {
        askedAt = clock.now();
        log.info('draining', { signal });
        stop().then(resolve, reject);
      } else if (clock.now() >= askedAt + SAME_SIGNAL_MS) {
        log.warn('Exiting without a drain after a second signal', { signal });
        source.exit(EXIT.failed);
      }
    };
    for (const signal of stopSignalsOf(source.platform)) source.on(signal, onSignal);
    ask = () => {
      if (askedAt === undefined) onSignal('SIGTERM');
    };
    whenNpxEnds({ clock, environment, source }, ask);
  });
  // Observed at the end of `serve`; until then a rejection is not an unhandled one.
  done.catch(() => undefined);
  return { done, ask, asked: () => askedAt !== undefined };
}

/** On Windows, SIGBREAK is Ctrl-Break and SIGHUP means that the console window is being closed. */
function stopSignalsOf(platform: NodeJS.Platform): readonly NodeJS.Signals[] {
  return platform === 'win32' ? ['SIGINT', 'SIGBREAK', 'SIGHUP'] : ['SIGTERM', 'SIGINT'];
}

/** False when npx runs another program that starts the broker, or a whole shell line: both may mean it to outlive them. */
function isRunByNpx(environment: Terminal['environment']): boolean {
  return (
    environment['npm_lifecycle_event'] === 'npx' &&
    /^['"]?polymq['"]?$/.test(environment['npm_lifecycle_script'] ?? '')
  );
}

/** npx runs its command in `sh -c` and passes SIGTERM to that shell. Debian's shell then ends without passing it on. */
export function whenNpxEnds(
  { clock, environment = {}, source = process }: Omit<StopOptions, 'log'>,
  then: () => void,
): void {
  if (!isRunByNpx(environment)) return;
  const parent = source.ppid;
  const poll = (): void => {
    if (source.ppid === parent) clock.after(PARENT_POLL_MS, poll);
    else then();
  };
  poll();
}
