import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, sep } from 'node:path';
import { crc32, deflateRawSync } from 'node:zlib';

export interface ZipEntry {
  readonly name: string;
  readonly bytes: Buffer;
  readonly isExecutable?: boolean;
}

const SIGNATURE = { localHeader: 0x04034b50, centralHeader: 0x02014b50, end: 0x06054b50 } as const;
const FORMAT_VERSION = 20;
const MADE_ON_UNIX = 0x0300;
const UTF8_NAMES = 0x0800;
const DEFLATED = 8;
/** 1 January 2000 in MS-DOS format. With a fixed time, the same files give the same archive. */
const MODIFIED = 0x28210000;

/** The files below `folder`, in order, with names that begin with `prefix`. */
export function readEntries(folder: string, prefix = ''): ZipEntry[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .sort()
    .flatMap((path) => {
      const stats = statSync(join(folder, path));
      if (!stats.isFile()) return [];
      const name = prefix + path.replaceAll(sep, '/');
      return [{ name, bytes: readFileSync(join(folder, path)), isExecutable: (stats.mode & 0o100) !== 0 }];
    });
}

/** Writes a zip archive with zlib's `level`. It throws a RangeError above 65,535 files or 4 GiB. */
export function zip(entries: readonly ZipEntry[], level: number): Buffer {
  const files: Buffer[] = [];
  const headers: Buffer[] = [];
  let offset = 0;
  for (const { name, bytes, isExecutable = false } of entries) {
    const nameBytes = Buffer.from(name);
    const data = deflateRawSync(bytes, { level });
    const common = Buffer.concat([
      integers(2, FORMAT_VERSION, UTF8_NAMES, DEFLATED),
      integers(4, MODIFIED, crc32(bytes), data.length, bytes.length),
      integers(2, nameBytes.length, 0),
    ]);
    const localHeader = Buffer.concat([integers(4, SIGNATURE.localHeader), common, nameBytes]);
    files.push(localHeader, data);
    headers.push(
      integers(4, SIGNATURE.centralHeader),
      integers(2, MADE_ON_UNIX | FORMAT_VERSION),
      common,
      // The comment's length, the disk, and the internal, MS-DOS and Unix attributes.
      integers(2, 0, 0, 0, 0, isExecutable ? 0o100755 : 0o100644),
      integers(4, offset),
      nameBytes,
    );
    offset += localHeader.length + data.length;
  }
  const directory = Buffer.concat(headers);
  return Buffer.concat([
    ...files,
    directory,
    integers(4, SIGNATURE.end),
    integers(2, 0, 0, entries.length, entries.length),
    integers(4, directory.length, offset),
    integers(2, 0),
  ]);
}

function integers(bytesEach: number, ...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(bytesEach * values.length);
  for (const [index, value] of values.entries()) bytes.writeUIntLE(value, index * bytesEach, bytesEach);
  return bytes;
}
