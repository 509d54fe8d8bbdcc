import { gzipSync } from 'node:zlib';
import type { Compression, Entry } from './entries.ts';

const BLOCK_BYTES = 512;
const NAME_BYTES_MAX = 100;
const PREFIX_BYTES_MAX = 155;
/** The fields of a ustar header. */
const OFFSET = { name: 0, mode: 100, checksum: 148, prefix: 345, magic: 257 } as const;
/** 1 January 2000. With a fixed time, the same files give the same archive. */
const MODIFIED_SECONDS = 946_684_800;

/** Writes a .tar.gz. The system's tar would take the modes from the disk, which has none on Windows. */
export function tarGz(entries: readonly Entry[], compression: Compression): Buffer {
  const blocks = entries.flatMap((entry) => [
    headerOf(entry),
    entry.bytes,
    Buffer.alloc((BLOCK_BYTES - (entry.bytes.length % BLOCK_BYTES)) % BLOCK_BYTES),
  ]);
  return gzipSync(
    Buffer.concat([...blocks, Buffer.alloc(2 * BLOCK_BYTES)]),
    compression === 'store' ? { level: 0 } : {},
  );
}

function headerOf({ name, bytes, isExecutable = false }: Entry): Buffer {
  const path = Buffer.from(name);
  const slash = path.lastIndexOf('/', PREFIX_BYTES_MAX);
  if (path.length - slash - 1 > NAME_BYTES_MAX) throw new RangeError(`The path is too long for tar: ${name}`);
  const header = Buffer.alloc(BLOCK_BYTES);
  path.copy(header, OFFSET.prefix, 0, Math.max(slash, 0));
  path.copy(header, OFFSET.name, slash + 1);
  // The mode, user, group, size and time, a blank checksum, and the type of a regular file.
  const fields = [octal(isExecutable ? 0o755 : 0o644, 7), octal(0, 7), octal(0, 7), octal(bytes.length, 11)];
  header.write([...fields, octal(MODIFIED_SECONDS, 11), ' '.repeat(8), '0'].join(''), OFFSET.mode);
  header.write(['ustar', '00'].join('\0'), OFFSET.magic);
  const checksum = header.reduce((sum, byte) => sum + byte, 0);
  header.write(octal(checksum, 6), OFFSET.checksum);
  return header;
}

function octal(value: number, digits: number): string {
  return `${value.toString(8).padStart(digits, '0')}\0`;
}
