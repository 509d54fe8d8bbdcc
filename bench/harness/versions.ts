import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from './paths.ts';

const used = new Map<string, string>();

/** Records the version of a server or client that takes part in this run. */
export function recordVersion(name: string, version: string): void {
  used.set(name, version);
}

export function recordPackageVersion(name: string): void {
  const manifest = readFileSync(join(REPOSITORY, 'node_modules', name, 'package.json'), 'utf8');
  recordVersion(name, (JSON.parse(manifest) as { version: string }).version);
}

export function versions(): Record<string, string> {
  return Object.fromEntries(used);
}
