import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { createPrivateBroker, keepOpenSecondsOf, startPrivateBroker } from '../broker/private.ts';
import { CommandFailure, type Terminal } from '../terminal/output.ts';
import { whenNpxEnds } from '../terminal/stop-signals.ts';
import { startChild, type Child, type Ending } from './child.ts';
import { RepeatedWarnings } from './repeated-warnings.ts';
import type { Environment } from '../../../input/files/variables.ts';
import { keepOpenNotice } from '../../dev/keep-open.ts';
import { connectionDetails } from '../../dev/private-broker.ts';
import type { RunningBroker } from '../../instance.ts';
import { enabledConnectors } from '../../serving/connectors.ts';

const PASSED_SIGNALS: readonly NodeJS.Signals[] =
  process.platform === 'win32'
    ? ['SIGINT', 'SIGBREAK', 'SIGHUP']
    : ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'];
/** A shell leaves a loop only if its command died of the signal. The other signals would dump our core, or mean something to Node. */
const RAISED_SIGNALS: readonly NodeJS.Signals[] =
  process.platform === 'win32' ? [] : ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGKILL'];
/** Shells report death by a signal as this plus the signal's number. */
const SIGNAL_EXIT_BASE = 128;

/** Runs the broker in this process, so that it cannot outlive it, and ends as the command did. */
export async function runBesideBroker(
  words: readonly string[],
  command: Command,
  terminal: Terminal,
): Promise<void> {
  const keepOpenSeconds = keepOpenSecondsOf(terminal);
  const warnings = new RepeatedWarnings();
  const { root } = await createPrivateBroker(command, terminal, { filterLog: (log) => warnings.filter(log) });
  // The lifecycle logs what fails to stop, and the command's result matters more.
  const stop = (): Promise<void> => root.stop(0).catch(() => undefined);
  let child: Child | undefined;
  let ending: Ending | undefined;
  const interrupted = new AbortController();
  const onSignal = (signal: NodeJS.Signals): void => {
    if (!signal.startsWith('SIGUSR')) interrupted.abort();
    if (child !== undefined) child.signal(signal);
    else {
      ending = signal;
      void stop();
    }
  };
  for (const signal of PASSED_SIGNALS) process.on(signal, onSignal);
  whenNpxEnds(terminal, () => onSignal('SIGTERM'));
  try {
    await startPrivateBroker(root, command, terminal).catch((error: unknown) => {
      if (ending === undefined) throw error;
    });
    if (ending === undefined) {
      child = startChild(words, childEnvironment(root, terminal.environment), terminal);
      ending = await child.ended;
      if (ending !== 0) terminal.error(await (await import('./problem-report.ts')).problemReport(root));
      if (root.strictHits.length > 0)
        terminal.error((await import('./strict-report.ts')).strictReport(root.strictHits));
      terminal.error(warnings.report());
      const { signal } = interrupted;
      if (ending !== 0 && keepOpenSeconds > 0 && !signal.aborted) {
        terminal.error(keepOpenNotice(keepOpenSeconds, connectionDetails(root).endpoints));
        await sleep(keepOpenSeconds * 1_000, undefined, { signal }).catch(() => undefined);
      }
    }
  } finally {
    await stop();
    for (const signal of PASSED_SIGNALS) process.off(signal, onSignal);
  }
  // An exit would discard the part of the reports that a pipe has not taken yet.
  await new Promise((resolve) => process.stderr.write('', resolve));
  endAs(ending);
}

function endAs(ending: Ending): never {
  if (typeof ending === 'number') throw new CommandFailure(ending, []);
  if (RAISED_SIGNALS.includes(ending)) process.kill(process.pid, ending);
  throw new CommandFailure(SIGNAL_EXIT_BASE + constants.signals[ending], []);
}

/** The inherited variables with the broker's on top, and without those that would lead a client elsewhere. */
function childEnvironment(running: RunningBroker, inherited: Environment): Environment {
  const connectors = enabledConnectors(running.config);
  const { env } = connectionDetails(running);
  const kept = Object.entries(inherited).filter(
    ([name, value = '']) =>
      !connectors.some((one) => one.cloudVariables?.isRemoved(name.toUpperCase(), value) === true),
  );
  const added = connectors.flatMap((one) => Object.entries(one.cloudVariables?.added?.(env) ?? {}));
  return { ...Object.fromEntries([...kept, ...added]), ...proxyExceptions(inherited), ...env };
}

/** Many clients send even a request for the loopback address to a proxy. They differ in which spelling they read. */
function proxyExceptions(inherited: Environment): Environment {
  if (!Object.keys(inherited).some((name) => /^(https?|all|grpc)_proxy$/i.test(name))) return {};
  const extend = (hosts = ''): string =>
    hosts === '*' ? hosts : [hosts, '127.0.0.1,localhost'].filter(Boolean).join(',');
  const { NO_PROXY: upper, no_proxy: lower } = inherited;
  return { NO_PROXY: extend(upper ?? lower), no_proxy: extend(lower ?? upper) };
}
