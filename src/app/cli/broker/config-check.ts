import type { Clock } from '../../../base/clock.js';
import { describeError } from '../../../core/errors.js';
import { NO_DEFINITIONS, type Definitions } from '../../../core/recovery/definitions.js';
import { hasInitScripts } from '../../../ops/config/init-scripts.js';
import { findProblems } from '../../serving/rehearsal.js';
import type { Config } from '../../settings.js';
import type { ApiClient } from '../client/api-client.js';
import { withBackup } from '../store/open-backup.js';
import { CommandFailure, EXIT } from '../terminal/output.js';

const ALIVE_MS = 60_000;
const EMPTY_STORE_HINT =
  'The declarations were checked against an empty store. If they rely on resources that exist already, add --against-broker';

/** Rejects with what would stop `serve`, on an empty store or with the definitions of the broker that `api` reaches. */
export async function checkConfig(config: Config, clock: Clock, api: ApiClient | undefined): Promise<void> {
  const definitions = api === undefined ? NO_DEFINITIONS : await readDefinitions(api, clock);
  // No timer or thread of a broker keeps the process alive, and a declaration may wait for one.
  const alive = setInterval(() => undefined, ALIVE_MS);
  const { problems } = await checkFiles(config)
    .then(() => findProblems({ config, clock, definitions, hasSurvivors: config.store.engine === 'nats' }))
    .catch((error: unknown) => {
      throw new CommandFailure(EXIT.usage, [describeError(error)]);
    })
    .finally(() => clearInterval(alive));
  if (problems.length > 0)
    throw new CommandFailure(EXIT.usage, [...problems, ...(api === undefined ? [EMPTY_STORE_HINT] : [])]);
}

/** Reads the files of the stages that a rehearsal leaves out, because they connect to NATS or run programs. */
async function checkFiles({ store, nats, initScripts }: Config): Promise<void> {
  if (store.engine === 'nats') (await import('../../cluster/nats-files.js')).requireNatsFiles(nats);
  if (hasInitScripts(initScripts)) (await import('../../dev/init-scripts.js')).findInitScripts(initScripts);
}

/** Uses a backup's snapshot, which earlier releases offer too, and reads no message body. */
async function readDefinitions(api: ApiClient, clock: Clock): Promise<Definitions> {
  const { definitionsInSnapshot } = await import('../../backup/snapshot-definitions.js');
  const { SnapshotReader } = await import('../../backup/snapshot-reader.js');
  const state = await withBackup(api, ({ partitions: [controller] }, fetchFrom) => {
    if (controller === undefined) throw api.strange();
    return new SnapshotReader(fetchFrom(controller)).readState(controller.stateBytes);
  });
  try {
    return definitionsInSnapshot(state, clock);
  } catch (error) {
    throw new CommandFailure(EXIT.failed, [`Cannot read the broker's definitions: ${describeError(error)}`]);
  }
}
