import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** A fresh folder and what takes it away. */
export function temporaryFolder(): { readonly path: string; remove(): void } {
  // The temporary folder is behind a symbolic link on macOS, and may have a shortened name on Windows.
  const path = realpathSync.native(mkdtempSync(join(tmpdir(), 'polymq-')));
  return { path, remove: () => rmSync(path, { recursive: true, force: true, maxRetries: 3 }) };
}
