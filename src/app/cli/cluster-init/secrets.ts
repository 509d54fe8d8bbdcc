// What is needed to write another host's folder later. It stays with the operator and goes to no host.
import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as v from 'valibot';
import { decodeText } from '../../../input/files/encoding.ts';
import { ContentError } from '../../../input/files/problem.ts';
import { reasonOf } from '../../../base/file-error.ts';
import { createAuthority } from '../security/certificates.ts';
import { nothingWritten } from '../security/new-files.ts';

export const SECRETS_FILE = 'secrets.json';

const word = v.pipe(v.string(), v.regex(/^\w+$/));
const secretsSchema = v.object({
  authority: v.pipe(
    v.object({ certificate: v.string(), key: v.string() }),
    v.check(({ certificate, key }) =>
      new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key)),
    ),
  ),
  administratorVerifier: v.string(),
  natsPassword: word,
  routePassword: word,
  /** The public NKey of NATS's system user. With a password, every host's configuration would reveal that login. */
  systemPublicKey: word,
  storageBytes: v.pipe(v.number(), v.safeInteger(), v.minValue(1)),
  /** Absent if the cluster was set up with the default of `NATS_PARTITIONS`. */
  partitions: v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(1))),
  /** The recommended settings at the time of the set-up. A host that a later release adds must have the same ones. */
  settings: v.optional(v.record(v.string(), v.string())),
});

export type ClusterSecrets = v.InferOutput<typeof secretsSchema>;

export async function createSecrets(
  given: Omit<ClusterSecrets, 'authority' | 'natsPassword' | 'routePassword'>,
  now: number,
): Promise<ClusterSecrets> {
  return {
    ...given,
    authority: await createAuthority(now),
    natsPassword: randomBytes(24).toString('hex'),
    routePassword: randomBytes(24).toString('hex'),
  };
}

export function formatSecrets(secrets: ClusterSecrets): string {
  return `${JSON.stringify(secrets, undefined, 2)}\n`;
}

export async function readSecrets(folder: string): Promise<ClusterSecrets> {
  const path = join(folder, SECRETS_FILE);
  const bytes = await readFile(path).catch((error: unknown) => {
    throw nothingWritten(
      `${path} cannot be read: ${reasonOf(error)}. Give the folder in which the cluster was first set up`,
    );
  });
  try {
    return v.parse(secretsSchema, JSON.parse(decodeText(bytes)));
  } catch (error) {
    if (error instanceof ContentError) throw nothingWritten(error.inFile(path));
    // The parsers' messages would quote the secrets.
    throw nothingWritten(`${path} is damaged. Restore it from a copy`);
  }
}
