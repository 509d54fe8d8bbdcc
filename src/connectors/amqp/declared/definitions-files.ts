// Reads `CONNECTORS_AMQP_DEFINITIONS_FILE`. Each JSON file has its own resources, like a configuration file.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Log } from '../../../base/log.ts';
import type { DeclaredLists } from '../../kit/declared/declared-kinds.ts';
import { readDefinitions } from '../management/definitions/definitions-file.ts';

/** Marks definitions that come from such a file, so that errors name its setting. */
export const FROM_FILE = 'x-polymq-from-file';

export async function readDefinitionsFiles(
  given: string,
  log: Pick<Log, 'warn'>,
): Promise<readonly { readonly path: string; readonly lists: DeclaredLists }[]> {
  const files = [];
  for (const path of await filesAt(given, log)) {
    try {
      const { values } = readDefinitions(await readFile(path));
      files.push({
        path,
        lists: { 'connectors.amqp.inlineDefinitions': [{ ...values, [FROM_FILE]: true }] },
      });
    } catch (cause) {
      throw new Error(`CONNECTORS_AMQP_DEFINITIONS_FILE (${path}): ${(cause as Error).message}`, { cause });
    }
  }
  return files;
}

/** The JSON files of a folder by name, or the path itself. Hidden entries are skipped, because a Kubernetes volume has copies in them. */
async function filesAt(path: string, log: Pick<Log, 'warn'>): Promise<readonly string[]> {
  const entries = await readdir(path).catch(() => undefined);
  if (entries === undefined) return [path];
  const names = entries.filter((name) => !name.startsWith('.')).sort();
  const files = names.filter((name) => /\.json$/i.test(name));
  const others = names.filter((name) => !files.includes(name));
  if (files.length === 0)
    log.warn(`No RabbitMQ definitions are loaded, because the folder ${path} has no .json file`);
  else if (others.length > 0)
    log.warn(`Only the .json files in ${path} are loaded as RabbitMQ definitions, not ${others.join(', ')}`);
  return files.map((name) => join(path, name));
}
