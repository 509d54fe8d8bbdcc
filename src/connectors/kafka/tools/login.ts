/** The SASL login that a file of client properties asks for. */
import { pbkdf2Sync, randomBytes } from 'node:crypto';
import { readTextFile } from '../../../input/files/read-file.ts';
import { digestOf, hmacOf, type ScramHash } from '../../kit/access/secrets.ts';
import { jaasOptions } from '../images/jaas.ts';
import type { ToolClient } from './client.ts';
import { check } from './options.ts';

export const SCRAM_HASHES: ReadonlyMap<string, ScramHash> = new Map([
  ['SCRAM-SHA-256', 'sha256'],
  ['SCRAM-SHA-512', 'sha512'],
]);
export const SALT_BYTES = 24;

export interface ToolLogin {
  readonly mechanism: string;
  readonly name: string;
  readonly password: string;
}

/** Undefined if the file asks for no login. Throws if it asks for TLS or another mechanism. */
export function readLogin(path: string): ToolLogin | undefined {
  const lines = readTextFile('--command-config', path)
    .replace(/\\\n\s*/g, '')
    .matchAll(/^\s*([\w.]+)\s*[=:\s]\s*(.*?)\s*$/gm);
  const properties = new Map(Array.from(lines, ([, name = '', value = '']) => [name, value]));
  const protocol = properties.get('security.protocol')?.toUpperCase() ?? 'PLAINTEXT';
  if (protocol === 'PLAINTEXT') return undefined;
  const mechanism = properties.get('sasl.mechanism') ?? 'GSSAPI';
  if (protocol !== 'SASL_PLAINTEXT' || (mechanism !== 'PLAIN' && !SCRAM_HASHES.has(mechanism)))
    throw new Error(
      `${path}: the stand-in in Polymq's dev image speaks only PLAINTEXT, and SASL_PLAINTEXT with PLAIN or SCRAM. Run Kafka's own command from Kafka's image`,
    );
  const options = new Map(jaasOptions(properties.get('sasl.jaas.config') ?? ''));
  const [name, password] = [options.get('username'), options.get('password')];
  if (name === undefined || password === undefined)
    throw new Error(`${path}: sasl.jaas.config needs a username and a password`);
  return { mechanism, name, password };
}

export function saltedPasswordOf(
  hash: ScramHash,
  password: string,
  salt: Buffer,
  iterations: number,
): Buffer {
  return pbkdf2Sync(password, salt, iterations, digestOf(hash, '').length, hash);
}

export async function logIn(client: ToolClient, { mechanism, name, password }: ToolLogin): Promise<void> {
  check([await client.call('SaslHandshake', 1, { mechanism })]);
  const say = async (text: string): Promise<string> => {
    const answer = await client.call('SaslAuthenticate', 1, { authBytes: Buffer.from(text) });
    check([answer]);
    return Buffer.from(answer.authBytes).toString();
  };
  const hash = SCRAM_HASHES.get(mechanism);
  if (hash === undefined) {
    await say(`\0${name}\0${password}`);
    return;
  }

  // RFC 5802
  const escaped = name.replaceAll('=', '=3D').replaceAll(',', '=2C');
  const first = `n=${escaped},r=${randomBytes(SALT_BYTES).toString('hex')}`;
  const challenge = await say(`n,,${first}`);
  const [, nonce = '', salt = '', iterations] = /^r=([^,]+),s=([^,]+),i=(\d+)/.exec(challenge) ?? [];
  const salted = saltedPasswordOf(hash, password, Buffer.from(salt, 'base64'), Number(iterations));
  const last = `c=biws,r=${nonce}`;
  const signed = `${first},${challenge},${last}`;
  const clientKey = hmacOf(hash, salted, 'Client Key');
  const signature = hmacOf(hash, digestOf(hash, clientKey), signed);
  const proof = Buffer.from(clientKey.map((byte, i) => byte ^ (signature[i] ?? 0)));
  const verifier = hmacOf(hash, hmacOf(hash, salted, 'Server Key'), signed);
  if ((await say(`${last},p=${proof.toString('base64')}`)) !== `v=${verifier.toString('base64')}`)
    throw new Error('The broker did not prove that it knows the password');
}
