import type { Command } from 'commander';
import { SystemClock } from '../../../base/clock.ts';
import { SystemIds } from '../../../base/ids.ts';
import { createLog, standardOutput } from '../../../ops/logging.ts';
import { crashOnBugs } from '../../process/crash-on-bugs.ts';
import { collectNearLimit } from '../../process/memory-guard.ts';
import { ConfigWatch } from '../../reload/config-watch.ts';
import type { Instance, RunningBroker } from '../../start.ts';
import { VERSION } from '../../version.ts';
import { releaseMemoryAfterBursts } from '../../process/memory-release.ts';
import { growWithUse } from '../../process/v8-settings.ts';
import {
  addSettings,
  configOf,
  configPathsOf,
  warningsOf,
  shortenHelp,
  standardPortsOption,
} from '../options.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { stopOnSignal } from '../terminal/stop-signals.ts';
import { warnBeforeStart } from './start-warnings.ts';

const ALIVE_MS = 60_000;
const LOOPBACK_ONLY =
  'Only this machine can connect, because the broker has no logins. For other machines, see docs/security.md';
const COMMON_SETTINGS = ['host', 'api.port', 'store.path', 'log.level'];

export function serveCommand(program: Command, terminal: Terminal): void {
  const command = program.command('serve').description('run the broker until SIGTERM or SIGINT');
  shortenHelp(addSettings(command), [...COMMON_SETTINGS, 'store.engine', 'log.format', 'nats.url']).action(
    async () => {
      await serve(command, terminal);
    },
  );
}

export function devCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('dev')
    .description('run the broker for development and tests: every protocol, in memory, on this machine only')
    .option(
      '--private',
      'for one test run: use free ports, ignore the environment, print one line of JSON, and stop when standard input closes',
    )
    .addOption(standardPortsOption());
  shortenHelp(addSettings(command), [...COMMON_SETTINGS, 'initScripts.path'])
    .setOptionValue('profile', 'dev')
    .action(async () => {
      if (command.getOptionValue('private') === true)
        await (await import('./private.ts')).servePrivately(command, terminal);
      else if (command.getOptionValue('standardPorts') === true)
        throw new CommandFailure(EXIT.usage, [
          '--standard-ports needs --private. Without it, they are the default',
        ]);
      else await serve(command, terminal);
    });
}

/** Runs until a signal has drained the broker; a second signal ends the process at once. */
async function serve(command: Command, terminal: Terminal): Promise<void> {
  const configWatch = await ConfigWatch.open({
    paths: configPathsOf(command, terminal),
    read: () => configOf(command, terminal),
  });
  const { loaded } = configWatch;
  const { config } = loaded;
  const output = standardOutput();
  const log = createLog(config.log, output);
  crashOnBugs(log);
  for (const { message, fields } of warningsOf(loaded, terminal)) log.warn(message, fields);
  warnBeforeStart(config, log);
  if (
    config.authentication.enable === undefined &&
    loaded.origins.get('host') === 'default' &&
    config.host === 'localhost'
  )
    log.info(LOOPBACK_ONLY);

  // Loaded here, so that the other commands do not wait for the whole broker.
  const { createInstance } = await import('../../start.ts');
  const { runUntilStopped, StartFailed, StoreLost } = await import('../../process/run.ts');
  const banner = config.log.banner ? (await import('../../dev/banner.ts')).banner : undefined;
  const clock = new SystemClock();
  const passedCheck = {};
  const make = (isPatient: boolean): Instance =>
    createInstance({
      config,
      clock,
      ids: new SystemIds(),
      log,
      isPatient,
      passedCheck,
      configWatch,
      waitsForNats: true,
      onStandby: () => growWithUse(terminal.environment),
      onStopRequest: () => stopped.ask(),
    });
  let instance: Instance | undefined;
  const stopped = stopOnSignal(() => instance?.stop() ?? Promise.resolve(), {
    clock,
    log,
    environment: terminal.environment,
  });
  releaseMemoryAfterBursts(clock);
  collectNearLimit(clock);
  process.on('SIGHUP', () => instance?.reload());
  // No timer of the broker keeps the process alive by itself, and now and then there is nothing else to wait for.
  const alive = setInterval(() => undefined, ALIVE_MS);
  try {
    await runUntilStopped({
      make: (isPatient) => (instance = make(isPatient)),
      stopAsked: () => stopped.asked(),
      stopped: stopped.done,
      onReady: (running) => {
        growWithUse(terminal.environment);
        log.info('ready', readyFields(running));
        if (banner !== undefined) output.write(banner(running, terminal.environment));
      },
      clock,
      log,
    });
  } catch (error) {
    if (error instanceof StoreLost)
      throw new CommandFailure(EXIT.failed, [`stopped, because ${error.message}`]);
    if (!(error instanceof StartFailed)) throw error;
    throw new CommandFailure(EXIT.failed, [`cannot start: ${error.message}`]);
  } finally {
    clearInterval(alive);
  }
  log.info('stopped');
}

function readyFields(running: RunningBroker): Readonly<Record<string, unknown>> {
  const { engine, path } = running.config.store;
  const addresses = running.addresses.map(({ name, host, port }) => [
    name,
    `${host.includes(':') ? `[${host}]` : host}:${port}`,
  ]);
  return {
    version: VERSION,
    store: engine === 'disk' ? path : engine,
    addresses: Object.fromEntries(addresses),
  };
}
