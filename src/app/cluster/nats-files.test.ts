import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { nkeys } from '@nats-io/transport-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../../test/support/harness/folder.ts';
import { authenticatorOf } from '../../cluster/nats/connection.ts';
import { natsFileExpiries, natsFiles } from './nats-files.ts';
import { createAuthority } from '../cli/security/certificates.ts';
import { configFrom } from '../read-config.ts';

const user = nkeys.createUser();
const seed = Buffer.from(user.getSeed()).toString();
const creds = [
  '-----BEGIN NATS USER JWT-----',
  'a.b.c',
  '------END NATS USER JWT------',
  '',
  '-----BEGIN USER NKEY SEED-----',
  seed,
  '------END USER NKEY SEED------',
].join('\r\n');

/** What the client would send with a file that PowerShell saved. */
function loginWith(setting: 'credentialsFilename' | 'nkeyFilename', text: string): unknown {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const path = join(folder.path, 'file');
  writeFileSync(path, `\ufeff${text}`);
  return authenticatorOf(natsFiles(configFrom({ nats: { [setting]: path } }).nats))?.('nonce');
}

describe('NATS credential files with a byte order mark and CRLF', () => {
  it('give the JWT and the key', () => {
    const nkey = user.getPublicKey();
    expect(loginWith('credentialsFilename', creds)).toMatchObject({ jwt: 'a.b.c', nkey });
    expect(loginWith('nkeyFilename', `${seed}\r\n${nkey}\r\n`)).toMatchObject({ nkey });
  });

  it('are refused with the right setting when they hold something else', () => {
    expect(() => loginWith('credentialsFilename', seed)).toThrow(/use NATS_NKEY_FILENAME/);
    expect(() => loginWith('nkeyFilename', user.getPublicKey())).toThrow(/has no NKey seed/);
  });
});

it("follows the expiry of the NATS client's chain and of its last authority", async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const path = join(folder.path, 'file');
  const [early, late] = await Promise.all([createAuthority(0), createAuthority(1000)]);
  const end = 3650 * 86_400_000;
  const keyFilename = join(folder.path, 'key');
  writeFileSync(keyFilename, late.key);
  const expiries = natsFileExpiries({
    ...configFrom({}).nats,
    caFilename: path,
    certFilename: path,
    keyFilename,
  });
  writeFileSync(path, late.certificate + early.certificate);
  expect(expiries()).toEqual({ 'nats-authority': end + 1000, 'nats-client': end });
  rmSync(path);
  expect(expiries()).toMatchObject({ 'nats-client': end });
  writeFileSync(path, late.certificate);
  expect(expiries()).toMatchObject({ 'nats-client': end + 1000 });
});
