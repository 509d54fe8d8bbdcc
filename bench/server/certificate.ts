import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { productMain, workFolder } from '../harness/paths.ts';

/** The paths of PEM files. */
export interface CertificateFiles {
  readonly authority: string;
  readonly certificate: string;
  readonly key: string;
}

let files: CertificateFiles | undefined;

/** The certificate of all servers with TLS. `polymq secure` makes it on first use, and it is deleted when the benchmark exits. */
export function certificateFiles(): CertificateFiles {
  if (files !== undefined) return files;
  const folder = workFolder('certificate');
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  const command = [productMain(), 'secure', folder, '--host', '127.0.0.1'];
  const made = spawnSync(process.execPath, command, { encoding: 'utf8' });
  if (made.status !== 0) throw new Error(`cannot make a certificate: ${made.stderr}`);
  files = {
    authority: join(folder, 'ca.pem'),
    certificate: join(folder, 'server.pem'),
    key: join(folder, 'server.key'),
  };
  return files;
}
