import type { Command } from 'commander';
import { SystemIds } from '../../../base/ids.ts';
import type { Log } from '../../../base/log.ts';
import { createLog } from '../../../ops/logging.ts';
import { keepOpenNotice, keepOpenSeconds } from '../../dev/keep-open.ts';
import { connectionDetails } from '../../dev/private-broker.ts';
import { startOnStandardPorts } from '../../dev/standard-ports.ts';
import { crashOnBugs } from '../../process/crash-on-bugs.ts';
import { collectNearLimit } from '../../process/memory-guard.ts';
import { releaseMemoryAfterBursts } from '../../process/memory-release.ts';
import { growWithUse } from '../../process/v8-settings.ts';
import { explainListenFailure } from '../../serving/listen-failure.ts';
import { SingleNodeRoot } from '../../single-node-root.ts';
import { configOf } from '../options.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { stopOnSignal } from '../terminal/stop-signals.ts';

/** `polymq dev --private`. Whoever holds the other end of standard input owns the broker, so it ends with that process. */
export async function servePrivately(command: Command, terminal: Terminal): Promise<void> {
  const seconds = keepOpenSecondsOf(terminal);
  const { root, log } = await createPrivateBroker(command, terminal, { onStopRequest: () => stopped.ask() });
  const stopped = stopOnSignal(() => root.stop(), { clock: terminal.clock, log });
  let isReady = false;
  void endOf(terminal.input()).then(() => {
    if (!isReady)
      log.warn('Stopping, because standard input is closed. Give a private broker a pipe, and keep it open');
    stopped.ask();
  });
  await startPrivateBroker(root, command, terminal).catch((error: unknown) => {
    if (!stopped.asked()) throw error;
  });
  isReady = !stopped.asked();
  if (isReady) {
    const details = connectionDetails(root);
    const keepOpen =
      seconds === 0 ? undefined : { seconds, notice: keepOpenNotice(seconds, details.endpoints) };
    terminal.out(`${JSON.stringify({ ...details, keepOpen })}\n`);
  }
  const lost = await Promise.race([root.ended, stopped.done]);
  if (typeof lost === 'string') throw new CommandFailure(EXIT.failed, [`stopped, because ${lost}`]);
}

/** Throws CommandFailure, so that a wrong value is noticed before the tests run. */
export function keepOpenSecondsOf({ environment }: Terminal): number {
  try {
    return keepOpenSeconds(environment);
  } catch (error) {
    throw new CommandFailure(EXIT.usage, [(error as Error).message]);
  }
}

/** Sets this process up for a broker that logs to standard error and takes no setting from the environment. */
export async function createPrivateBroker(
  command: Command,
  terminal: Terminal,
  { onStopRequest, filterLog }: { onStopRequest?: () => void; filterLog?: (log: Log) => Log },
): Promise<{ readonly root: SingleNodeRoot; readonly log: Log }> {
  const { config, sources, warnings } = await configOf(command, terminal, { isPrivate: true });
  const { clock, interactive = false, unescaped = terminal } = terminal;
  const log = createLog(config.log, { write: unescaped.error, terminal: interactive });
  crashOnBugs(log);
  for (const warning of warnings) log.warn(warning);
  releaseMemoryAfterBursts(clock);
  collectNearLimit(clock);
  // Whoever asks for a more detailed log gets all of it.
  const filtered = config.log.level === 'warn' ? (filterLog?.(log) ?? log) : log;
  const parts = {
    config,
    declarationSources: sources,
    clock,
    ids: new SystemIds(),
    log: filtered,
    ...(onStopRequest && { onStopRequest }),
  };
  return { root: new SingleNodeRoot(parts), log };
}

/** Rejects with CommandFailure. A failed init script fails the start, because the tests would miss its resources. */
export async function startPrivateBroker(
  root: SingleNodeRoot,
  command: Command,
  terminal: Terminal,
): Promise<void> {
  try {
    await (command.getOptionValue('standardPorts') === true ? startOnStandardPorts(root) : root.start());
    const failed = root.initScripts.find(({ state }) => state === 'failed');
    if (failed !== undefined) {
      await root.stop(0);
      throw new Error(`the init script ${failed.name} failed. Add --log-level info to see its output`);
    }
  } catch (error) {
    const explained = explainListenFailure(error, root.config);
    const reason = explained instanceof Error ? explained.message : String(explained);
    throw new CommandFailure(EXIT.failed, [`cannot start: ${reason}`]);
  }
  growWithUse(terminal.environment);
}

async function endOf(input: AsyncIterable<Buffer>): Promise<void> {
  const chunks = input[Symbol.asyncIterator]();
  try {
    while ((await chunks.next()).done !== true);
  } catch {
    // A socket whose other end was killed reports a reset in place of its end.
  }
}
