import { execFile } from 'node:child_process';
import { createPrivateKey } from 'node:crypto';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { natsFiles, requireNatsFiles } from '../../../src/app/cluster/nats-files.ts';
import { checkHealth } from '../../../src/app/health-check.ts';
import { configFrom, type ConfigOverrides } from '../../../src/app/read-config.ts';
import { TlsSettings } from '../../../src/ops/security/tls-settings.ts';
import { TestAuthority, writePems, type Certificate } from '../../support/harness/certificates.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { programArguments, spawnBroker } from '../../support/broker/process.ts';

const PASSPHRASE = ' open sésame ';
const folder = temporaryFolder();
let server: Certificate;
let files: Record<'ca' | 'cert' | 'key' | 'clientCert' | 'clientKey' | 'passphrase' | 'wrong', string>;

function encrypted(key: string, isOldFormat = false): string {
  const parsed = createPrivateKey(key);
  const type = isOldFormat ? (parsed.asymmetricKeyType === 'rsa' ? 'pkcs1' : 'sec1') : 'pkcs8';
  return parsed.export({ type, format: 'pem', cipher: 'aes-256-cbc', passphrase: PASSPHRASE });
}

function polymq(args: readonly string[], variables: Readonly<Record<string, string>>) {
  return promisify(execFile)(process.execPath, [...programArguments(), ...args], {
    env: { ...process.env, ...variables },
  });
}

beforeAll(async () => {
  const authority = await TestAuthority.create();
  server = await authority.server();
  const client = await authority.client('ann');
  files = writePems(folder.path, {
    ca: authority.certificate,
    cert: server.certificate,
    key: encrypted(server.key),
    clientCert: client.certificate,
    clientKey: encrypted(client.key),
    passphrase: `${PASSPHRASE}\r\n`,
    wrong: 'wrong\n',
  });
});
afterAll(() => folder.remove());

describe('an encrypted private key', () => {
  const serverKey = (security: ConfigOverrides['security']): string =>
    new TlsSettings(
      configFrom({ security: { certFilename: files.cert, keyFilename: files.key, ...security } }).security,
    ).credentials.key;
  const natsKey = (settings: ConfigOverrides['nats']): string => {
    const { nats } = configFrom({ nats: { certFilename: files.cert, keyFilename: files.key, ...settings } });
    requireNatsFiles(nats);
    return natsFiles(nats).tls!.pair!().key;
  };
  const isServerKey = (pem: string): boolean => createPrivateKey(pem).equals(createPrivateKey(server.key));

  it.each([
    ['SECURITY', serverKey],
    ['NATS', natsKey],
  ])('%s_KEY_FILENAME needs the right passphrase, as text or in a file', (prefix, read) => {
    expect(isServerKey(read({ keyPassphrase: PASSPHRASE }))).toBe(true);
    expect(isServerKey(read({ keyPassphraseFilename: files.passphrase }))).toBe(true);
    const setting = `${prefix}_KEY_PASSPHRASE`;
    expect(() => read({})).toThrow(
      `${prefix}_KEY_FILENAME: the private key is encrypted. Give its passphrase in ${setting}`,
    );
    expect(() => read({ keyPassphrase: 'wrong' })).toThrow(`${setting}: the passphrase does not decrypt`);
    expect(() => read({ keyPassphraseFilename: files.wrong })).toThrow(
      `${setting}_FILENAME: the passphrase does not decrypt`,
    );
    expect(() => read({ keyPassphraseFilename: folder.path })).toThrow(
      `${setting}_FILENAME: ${folder.path} cannot be read`,
    );
  });

  it("may be given as text in OpenSSL's older format", () => {
    expect(isServerKey(serverKey({ keyData: encrypted(server.key, true), keyPassphrase: PASSPHRASE }))).toBe(
      true,
    );
  });

  it('serves the broker, the command and the health check, and its passphrase is never printed', async () => {
    const environment = {
      SECURITY_CERT_FILENAME: files.cert,
      SECURITY_KEY_FILENAME: files.key,
      SECURITY_CA_FILENAME: files.ca,
      SECURITY_KEY_PASSPHRASE: PASSPHRASE,
      NATS_KEY_PASSPHRASE: PASSPHRASE,
      LOG_LEVEL: 'debug',
    };
    const broker = await spawnBroker({ folder: `${folder.path}/store`, environment, args: [] });
    onTestFinished(async () => {
      await broker.kill();
    });
    const API_PORT = String(broker.port('api'));
    const client = {
      POLYMQ_API: `https://localhost:${API_PORT}`,
      POLYMQ_CA: files.ca,
      POLYMQ_CERT: files.clientCert,
      POLYMQ_KEY: files.clientKey,
    };
    const withText = { ...client, POLYMQ_KEY_PASSPHRASE: PASSPHRASE };
    await expect(polymq(['queues', 'list'], client)).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringContaining('--key: the private key is encrypted'),
    });
    await polymq(['queues', 'list'], withText);
    await polymq(['queues', 'list', '--key-passphrase-file', files.passphrase], client);
    expect(await checkHealth({ ...environment, ...withText, API_PORT })).toMatchObject({ healthy: true });
    expect((await checkHealth({ ...environment, ...client, API_PORT })).message).toContain(
      'POLYMQ_KEY_PASSPHRASE',
    );

    const printed = [
      await polymq(['config'], environment),
      await polymq(['queues', 'list', '--help'], withText),
    ];
    expect(JSON.stringify(printed)).toContain('keyPassphrase');
    expect(JSON.stringify([printed, broker.lines])).not.toContain('sésame');
  });
});
