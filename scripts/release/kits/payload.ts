import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { NODE, PLATFORM } from '../archive.js';
import { MAIN, ROOT, VERSION } from '../stage.js';
import { runTool } from '../step.js';
import { readEntries, zip, type ZipEntry } from './zip.js';

/** The broker that a kit's package carries. The tests stage it once for all kits, and do not compress it. */
export interface Payload {
  readonly folder: string;
  /** zlib's compression level. */
  readonly level: number;
}

export function stagePayload(scratch: string, stage: (folder: string) => void): Payload {
  const folder = join(scratch, 'staged');
  stage(folder);
  return { folder, level: 6 };
}

/** A self-contained broker and its manifest, which the Java and .NET kits unpack into their cache. */
export function embeddedBroker({ folder, level }: Payload, prefix = ''): ZipEntry[] {
  const bytes = zip(readEntries(folder), level);
  // Two builds of one version must not share a folder in the cache.
  const digest = createHash('sha256').update(bytes).digest('hex').slice(0, 12);
  const manifest = { platform: PLATFORM, folder: `${VERSION}-${PLATFORM}-${digest}`, node: NODE, main: MAIN };
  return [
    { name: `${prefix}broker.zip`, bytes },
    textEntry(`${prefix}broker.json`, JSON.stringify(manifest)),
  ];
}

export function textEntry(name: string, ...lines: readonly string[]): ZipEntry {
  return { name, bytes: Buffer.from(`${lines.join('\n')}\n`) };
}

export function licenceEntry(folder: string): ZipEntry {
  return { name: `${folder}/LICENSE`, bytes: readFileSync(join(ROOT, 'LICENSE')) };
}

/** The tool's `name`, unless its command prints a major version of at least `least`. */
export function missingTool(name: string, command: string, least: number): string | undefined {
  try {
    const major = /(\d+)(\.|\s*$)/.exec(runTool(ROOT, [command, '--version']))?.[1];
    return Number(major) >= least ? undefined : name;
  } catch {
    return name;
  }
}
