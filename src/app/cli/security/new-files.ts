import { join } from 'node:path';
import { reasonOf } from '../../../base/file-error.ts';
import { makeDirectory, removeCreated, writeNewFile } from '../../../base/files/durable.ts';
import { CommandFailure, EXIT } from '../terminal/output.ts';

export const PRIVATE = 0o600;
export const PUBLIC = 0o644;
export const PRIVATE_FOLDER = 0o700;

/** Without a text, it is a folder. */
export type NewFile = readonly [name: string, mode: number, text?: string];

/** Writes the files in order, and overwrites none. If one fails, the others are removed. */
export async function writeAllOrNone(folder: string, files: readonly NewFile[]): Promise<void> {
  const created: string[] = [];
  try {
    created.push(...(await makeDirectory(folder)));
    for (const [name, mode, text] of files) {
      const path = join(folder, name);
      if (text === undefined) {
        created.push(...(await makeDirectory(path, mode)));
      } else {
        await writeNewFile(path, mode, (file) => file.writeFile(text));
        created.push(path);
      }
    }
  } catch (error) {
    await removeCreated(created);
    const { code, path = folder } = error as NodeJS.ErrnoException;
    throw nothingWritten(
      code === 'EEXIST' ? `${path} already exists. Choose another folder` : `${path}: ${reasonOf(error)}`,
    );
  }
}

export function nothingWritten(reason: string): CommandFailure {
  return new CommandFailure(EXIT.failed, [`Nothing was written: ${reason}.`]);
}
