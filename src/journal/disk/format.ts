import { join } from 'node:path';
import { BrokerError } from '../../core/errors.ts';
import { newestFeatureFormat, STORE_FEATURES } from '../../core/ports/store-features.ts';
import type { FileLayer } from './files/file-layer.ts';
import { readWhole, writeWhole } from './files/files.ts';
import { evenWhenFull } from './write/reserve.ts';
import { FORMAT_FILE } from './layout.ts';

/** The format of an old store that has recorded none of `STORE_FEATURES`. */
const FIRST_FORMAT = 1;

/** The contents of a store's format file. */
export interface StoreFormat {
  readonly format: number;
  readonly extentBytes: number;
  /** How many times the store was opened for writing. Every entry carries its writer's epoch. */
  readonly epoch: number;
}

/** The store's format file; undefined when the directory holds no store yet. */
export async function readFormat(files: FileLayer, directory: string): Promise<StoreFormat | undefined> {
  if (!(await files.list(directory)).includes(FORMAT_FILE)) return undefined;
  const path = join(directory, FORMAT_FILE);
  const text = Buffer.from(await readWhole(files, path)).toString('utf8');
  const fields = parse(text);
  if (fields === undefined) {
    throw new BrokerError(
      'precondition',
      `${path} is damaged. Restore it from a backup or see docs/storage.md`,
    );
  }
  const newest = newestFeatureFormat();
  if (fields.format > newest) {
    throw new BrokerError(
      'precondition',
      `The store in ${directory} has format ${fields.format}, but this version of Polymq supports formats up to ${newest}. ` +
        'Use the version that wrote it, or a newer one',
    );
  }
  // The numbers have gaps, because features share them with the checkpoint formats.
  const known = [FIRST_FORMAT, ...STORE_FEATURES.values()];
  if (!known.includes(fields.format)) {
    throw new BrokerError(
      'precondition',
      `The store in ${directory} has format ${fields.format}, but this version of Polymq supports only formats ${known.join(', ')}. ` +
        `If ${path} was edited or damaged, restore it from a backup. Otherwise use the version that wrote it`,
    );
  }
  return fields;
}

/** Replaces the format file atomically and durably. */
export async function writeFormat(files: FileLayer, directory: string, format: StoreFormat): Promise<void> {
  await writeWhole(files, directory, FORMAT_FILE, [Buffer.from(`${JSON.stringify(format)}\n`)]);
}

/** Does nothing if the store has this format or a newer one. */
export async function raiseFormat(files: FileLayer, directory: string, format: number): Promise<void> {
  const before = await readFormat(files, directory);
  if (before === undefined) throw new BrokerError('internal', `${join(directory, FORMAT_FILE)} is missing`);
  if (before.format >= format) return;
  await evenWhenFull(files, directory, () => writeFormat(files, directory, { ...before, format }));
}

function parse(text: string): StoreFormat | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof value !== 'object' || value === null) return undefined;
  const { format, extentBytes, epoch } = value as Partial<Record<keyof StoreFormat, unknown>>;
  const whole = [format, extentBytes, epoch].every(
    (n) => typeof n === 'number' && Number.isSafeInteger(n) && n > 0,
  );
  return whole ? (value as StoreFormat) : undefined;
}
