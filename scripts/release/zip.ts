import { crc32, deflateRawSync, inflateRawSync } from 'node:zlib';
import type { Entry } from './entries.ts';

const SIGNATURE = { localHeader: 0x04034b50, centralHeader: 0x02014b50, end: 0x06054b50 } as const;
const FORMAT_VERSION = 20;
const MADE_ON_UNIX = 0x0300;
const UTF8_NAMES = 0x0800;
const DEFLATED = 8;
/** 1 January 2000 in MS-DOS format. With a fixed time, the same files give the same archive. */
const MODIFIED = 0x28210000;

/** Writes a zip archive with zlib's `level`. It throws a RangeError above 65,535 files or 4 GiB. */
export function zip(entries: readonly Entry[], level: number): Buffer {
  const files: Buffer[] = [];
  const headers: Buffer[] = [];
  let offset = 0;
  for (const { name, bytes, isExecutable = false } of entries) {
    const nameBytes = Buffer.from(name);
    const data = deflateRawSync(bytes, { level: name.endsWith('.zip') ? 0 : level });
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

/** The content of one file. The caller has checked the archive's checksum. */
export function unzipFile(archive: Buffer, name: string): Buffer {
  const end = archive.lastIndexOf(integers(4, SIGNATURE.end));
  // The numbers are the offsets of fields in the end record, the central header and the local header.
  let at = archive.readUInt32LE(end + 16);
  while (archive.readUInt32LE(at) === SIGNATURE.centralHeader) {
    const nameEnd = at + 46 + archive.readUInt16LE(at + 28);
    if (archive.toString('utf8', at + 46, nameEnd) === name) {
      const local = archive.readUInt32LE(at + 42);
      const start = local + 30 + archive.readUInt16LE(local + 26) + archive.readUInt16LE(local + 28);
      const data = archive.subarray(start, start + archive.readUInt32LE(at + 20));
      return archive.readUInt16LE(at + 10) === DEFLATED ? inflateRawSync(data) : data;
    }
    at = nameEnd + archive.readUInt16LE(at + 30) + archive.readUInt16LE(at + 32);
  }
  throw new Error(`The archive has no file ${name}`);
}

function integers(bytesEach: number, ...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(bytesEach * values.length);
  for (const [index, value] of values.entries()) bytes.writeUIntLE(value, index * bytesEach, bytesEach);
  return bytes;
}
