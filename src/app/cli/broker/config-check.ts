import type { Clock } from '../../../base/clock.ts';
import { silentLog, type Log, type LogFields } from '../../../base/log.ts';
import { BrokerError, describeError } from '../../../core/errors.ts';
import { NO_DEFINITIONS, type Definitions } from '../../../core/recovery/definitions.ts';
import { hasInitScripts } from '../../../ops/config/init-scripts.ts';
import { describeRefusal, placeOf } from '../../../ops/declarations/types.ts';
import type { LoadedConfig } from '../../read-config.ts';
import { rehearseStart } from '../../serving/rehearsal.ts';
import { formatOutcome, waitingLine } from '../resources/declaration-text.ts';
import type { Config } from '../../settings.ts';
import { IN_MEMORY_WARNING } from '../../store/journal.ts';
import type { ApiClient } from '../client/api-client.ts';
import { withBackup } from '../store/open-backup.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { warnBeforeStart } from './start-warnings.ts';
import { Warnings } from './warnings.ts';

const ALIVE_MS = 60_000;
const EMPTY_STORE_HINT =
  'The declarations were checked against an empty store. If they rely on resources that exist already, add --against-broker';

interface RunningState {
  readonly definitions: Definitions;
  readonly partitions: number;
}

/** Prints what `serve` would warn of, and rejects with what would stop it: on an empty store, or beside the broker that `api` reaches. */
export async function checkConfig(
  { config, sources }: LoadedConfig,
  terminal: Terminal,
  api: ApiClient | undefined,
): Promise<void> {
  const { clock } = terminal;
  const log = warningLog(new Warnings(terminal));
  warnBeforeStart(config, log);
  if (config.store.engine === 'memory' && !config.log.banner) log.warn(IN_MEMORY_WARNING);
  const running = api && (await readState(api, clock));
  const definitions = running?.definitions ?? NO_DEFINITIONS;
  const isNode = config.store.engine === 'nats';
  // No timer or thread of a broker keeps the process alive, and a declaration may wait for one.
  const alive = setInterval(() => undefined, ALIVE_MS);
  try {
    const outcome = await checkFiles(config)
      .then(() =>
        rehearseStart({
          config,
          declarationSources: sources,
          clock,
          definitions,
          hasSurvivors: isNode,
          startLog: log,
        }),
      )
      .catch((error: unknown) => {
        throw new CommandFailure(EXIT.usage, [describeError(error)]);
      });
    const unchangeable = outcome.waiting.filter(({ action }) => action === 'replace');
    const problems = [
      ...outcome.stopping.map(describeRefusal),
      ...unchangeable.map(
        (one) => `${placeOf({ file: one.file, place: one.place ?? '' })}: ${waitingLine(one).slice(2)}`,
      ),
    ];
    // Standard output has the configuration.
    if (running !== undefined && problems.length === 0) terminal.error(formatOutcome(outcome, false));
    const refusals = running !== undefined && isNode ? await refusalsToJoin(config, running, clock, log) : [];
    const hints = running === undefined ? [EMPTY_STORE_HINT] : [];
    if (refusals.length + problems.length > 0)
      throw new CommandFailure(EXIT.usage, [...refusals, ...problems, ...hints]);
  } finally {
    clearInterval(alive);
  }
}

/** Prints warnings and errors, each with its fields, and discards the rest. */
function warningLog(warnings: Warnings): Log {
  const print = (message: string, fields?: LogFields): void =>
    warnings.print([
      fields === undefined ? message : `${message} ${JSON.stringify(fields, describingErrors)}`,
    ]);
  const log: Log = { ...silentLog, warn: print, error: print, child: () => log };
  return log;
}

function describingErrors(_key: string, value: unknown): unknown {
  return value instanceof Error ? value.message : value;
}

async function refusalsToJoin(
  config: Config,
  { partitions }: RunningState,
  clock: Clock,
  log: Log,
): Promise<readonly string[]> {
  const { checkJoin } = await import('../../cluster/join-check.ts');
  try {
    await checkJoin({ config, partitions, clock, log });
    return [];
  } catch (error) {
    if (BrokerError.from(error).kind === 'precondition') return [describeError(error)];
    throw new CommandFailure(EXIT.failed, [`Cannot check the settings for NATS: ${describeError(error)}`]);
  }
}

/** Reads the files of the stages that a rehearsal leaves out, because they connect to NATS or run programs. */
async function checkFiles({ store, nats, initScripts }: Config): Promise<void> {
  if (store.engine === 'nats') (await import('../../cluster/nats-files.ts')).requireNatsFiles(nats);
  if (hasInitScripts(initScripts)) (await import('../../dev/init-scripts.ts')).findInitScripts(initScripts);
}

/** Uses a backup's snapshot, which earlier releases offer too, and reads no message body. */
async function readState(api: ApiClient, clock: Clock): Promise<RunningState> {
  const { definitionsInSnapshot } = await import('../../backup/snapshot-definitions.ts');
  const { SnapshotReader } = await import('../../backup/snapshot-reader.ts');
  const { state, partitions } = await withBackup(api, async ({ partitions: all }, fetchFrom) => {
    const [controller] = all;
    if (controller === undefined) throw api.strange();
    const reader = new SnapshotReader(fetchFrom(controller));
    return { state: await reader.readState(controller.stateBytes), partitions: all.length };
  });
  try {
    return { definitions: definitionsInSnapshot(state, clock), partitions };
  } catch (error) {
    throw new CommandFailure(EXIT.failed, [`Cannot read the broker's definitions: ${describeError(error)}`]);
  }
}
