import { createZipArchiveSync, ZipBuffer, ZipEntry } from 'node:zlib';
import type { Compression, Entry } from './entries.ts';

/** With a fixed time, the same files give the same archive. It is a local time, because the format has no time zone. */
const MODIFIED = new Date(2000, 0, 1);

export function zip(entries: readonly Entry[], compression: Compression): Buffer {
  const files = entries.map(({ name, bytes, isExecutable = false }) =>
    ZipEntry.createSync(name, bytes, {
      method: name.endsWith('.zip') ? 'store' : compression,
      mode: isExecutable ? 0o755 : 0o644,
      modified: MODIFIED,
    }),
  );
  return Buffer.concat([...createZipArchiveSync(files)]);
}

/** The content of one file. Throws if the archive lacks it. */
export function unzipFile(archive: Buffer, name: string): Buffer {
  return new ZipBuffer(archive).get(name).contentSync();
}
