import { existsSync, mkdirSync, mkdtempSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

/** Writes or updates a folder as the kubelet does a Secret's volume: each file links into `..data`, and that link is swapped. */
export function mountSecret(folder: string, files: Readonly<Record<string, string | object>>): void {
  mkdirSync(folder, { recursive: true });
  const version = mkdtempSync(join(folder, '..version'));
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(version, name), typeof content === 'string' ? content : JSON.stringify(content));
  symlinkSync(basename(version), join(folder, '..data_tmp'));
  renameSync(join(folder, '..data_tmp'), join(folder, '..data'));
  for (const name of Object.keys(files))
    if (!existsSync(join(folder, name))) symlinkSync(join('..data', name), join(folder, name));
}
