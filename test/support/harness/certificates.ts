import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generate } from 'selfsigned';
import {
  createAuthority,
  issueCertificate,
  type ServerFiles,
} from '../../../src/app/cli/security/certificates.ts';

export interface Certificate {
  readonly certificate: string;
  readonly key: string;
}

/** An authority made for one test, and what it signs. */
export class TestAuthority {
  readonly certificate: string;
  readonly #key: string;

  private constructor(own: Certificate) {
    this.certificate = own.certificate;
    this.#key = own.key;
  }

  static async create(name = 'test authority'): Promise<TestAuthority> {
    const made = await generate([{ name: 'commonName', value: name }], {
      keyType: 'ec',
      algorithm: 'sha256',
      extensions: [
        { name: 'basicConstraints', cA: true, critical: true },
        { name: 'keyUsage', keyCertSign: true, cRLSign: true, critical: true },
      ],
    });
    return new TestAuthority({ certificate: made.cert, key: made.private });
  }

  /** For a server on this machine: valid for `name` and for 127.0.0.1. */
  server(name = 'localhost'): Promise<Certificate> {
    return this.#sign(name, true);
  }

  /** For a client of this name. */
  client(name: string): Promise<Certificate> {
    return this.#sign(name, false);
  }

  async #sign(name: string, isServer: boolean): Promise<Certificate> {
    const made = await generate([{ name: 'commonName', value: name }], {
      keyType: 'ec',
      algorithm: 'sha256',
      ca: { key: this.#key, cert: this.certificate },
      extensions: [
        { name: 'basicConstraints', cA: false },
        { name: 'keyUsage', digitalSignature: true, critical: true },
        isServer ? { name: 'extKeyUsage', serverAuth: true } : { name: 'extKeyUsage', clientAuth: true },
        {
          name: 'subjectAltName',
          altNames: [
            { type: 2, value: name },
            { type: 7, ip: '127.0.0.1' },
          ],
        },
      ],
    });
    return { certificate: made.cert, key: made.private };
  }
}

/** A certificate for localhost, as `polymq secure` makes it. Python's `ssl` requires key identifiers, which a TestAuthority cannot write. */
export async function createLocalCertificate(): Promise<ServerFiles> {
  const now = Date.now();
  return issueCertificate(await createAuthority(now), { hosts: ['localhost', '127.0.0.1'] }, now);
}

/** Writes PEM files into a folder; gives their paths. */
export function writePems<T extends Record<string, string>>(
  folder: string,
  texts: T,
): { readonly [K in keyof T]: string } {
  const paths = Object.entries(texts).map(([name, text]) => {
    const path = join(folder, `${name}.pem`);
    writeFileSync(path, text);
    return [name, path];
  });
  return Object.fromEntries(paths) as { readonly [K in keyof T]: string };
}
