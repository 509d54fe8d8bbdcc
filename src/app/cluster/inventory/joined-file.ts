// NATS cannot tell a new cluster from one that has lost every stream. A node can, if its host keeps a file that says it has joined.
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { writeNewFile } from '../../../base/files/durable.ts';
import { BrokerError, describeError } from '../../../core/errors.ts';
import type { Config } from '../../settings.ts';

/** A node keeps the file only if `STORE_PATH` has a folder of this name, as a host from `polymq cluster init` does. */
export const JOINED_FOLDER = 'joined';

function joinedFileOf({ store, nats }: Config): string {
  return resolve(store.path, JOINED_FOLDER, nats.name);
}

/** What the operator must do before this node begins an empty cluster. Undefined if the node may do that now. */
export function stepToBeginEmpty(config: Config): string | undefined {
  if (config.nats.requireExisting) return 'set NATS_REQUIRE_EXISTING=false';
  const file = joinedFileOf(config);
  return existsSync(file)
    ? `delete ${JOINED_FOLDER}/${config.nats.name} in this node's STORE_PATH`
    : undefined;
}

/** Call it when the cluster's streams exist. Rejects with `precondition` if the folder cannot be written to. */
export async function recordJoined(config: Config): Promise<void> {
  const file = joinedFileOf(config);
  if (!existsSync(dirname(file)) || existsSync(file)) return;
  try {
    await writeNewFile(file, 0o600, (handle) =>
      handle.writeFile(
        'This node has joined the cluster. While this file exists, it never begins an empty one.\n',
      ),
    );
  } catch (error) {
    throw new BrokerError(
      'precondition',
      `Cannot record in ${file} that this node has joined (${describeError(error)}). Let the node write to that folder, or delete the folder and set NATS_REQUIRE_EXISTING=true`,
      { cause: error },
    );
  }
}
