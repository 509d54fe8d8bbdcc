import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { readEntries, textEntry, type Compression, type Entry } from './entries.ts';
import { runtimeEntries } from './node-runtimes.ts';
import { MAIN, stageBroker, VERSION } from './stage.ts';
import type { NodeRuntime } from './step.ts';
import { zip } from './zip.ts';

/** The broker that a package carries. The tests stage it once for all kits, and do not compress it. */
export interface Payload {
  readonly folder: string;
  readonly compression: Compression;
}

export function stagePayload(scratch: string): Payload {
  const folder = join(scratch, 'staged');
  stageBroker(folder);
  return { folder, compression: 'deflate' };
}

/** Compressing Node.js takes most of a release's time, and two kits need the result. */
const zipped = new WeakMap<NodeRuntime, Buffer>();

/**
 * What the Java and .NET kits carry: broker.zip, a node-PLATFORM.zip for each platform, and the manifest broker.json. A kit unpacks the
 * broker and its own platform's Node.js into one folder of its cache.
 */
export function embeddedBroker(
  { folder, compression }: Payload,
  runtimes: readonly NodeRuntime[],
  prefix = '',
): Entry[] {
  const broker = zip(readEntries(folder), compression);
  const entries: Entry[] = [{ name: `${prefix}broker.zip`, bytes: broker }];
  const platforms: Record<string, object> = {};
  for (const runtime of runtimes) {
    const files = runtimeEntries(runtime);
    const bytes = zipped.getOrInsertComputed(runtime, () => zip(files, compression));
    entries.push({ name: `${prefix}node-${runtime.platform}.zip`, bytes });
    // Two builds of one version must not share a folder in the cache.
    const digest = createHash('sha256').update(broker).update(bytes).digest('hex').slice(0, 12);
    platforms[runtime.platform] = { folder: `${VERSION}-${runtime.platform}-${digest}`, node: files[0].name };
  }
  return [...entries, textEntry(`${prefix}broker.json`, JSON.stringify({ main: MAIN, platforms }))];
}
