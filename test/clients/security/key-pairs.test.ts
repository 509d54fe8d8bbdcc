// Every place that takes a certificate and its key, against every way in which the two can be unusable.
import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { generate } from 'selfsigned';
import { describe, expect, it } from 'vitest';
import { runProgram } from '../../../src/app/cli/program.ts';
import { natsFiles, requireNatsFiles } from '../../../src/app/cluster/nats-files.ts';
import { checkHealth } from '../../../src/app/health-check.ts';
import { configFrom } from '../../../src/app/read-config.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { connectRemote } from '../../../src/connectors/amqp/shovels/remote-connection.ts';
import { TlsSettings } from '../../../src/ops/security/tls-settings.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { writePems } from '../../support/harness/certificates.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { watchedLog } from '../../support/harness/internal-errors.ts';

type Pair = Readonly<Record<'cert' | 'key', string>>;

async function selfSigned(options: Parameters<typeof generate>[1]): Promise<Pair> {
  const made = await generate([{ name: 'commonName', value: 'localhost' }], {
    algorithm: 'sha256',
    ...options,
  });
  return { cert: made.cert, key: made.private };
}

const [rsa, weak, ec, otherEc] = await Promise.all([
  selfSigned({ keySize: 2048 }),
  selfSigned({ keySize: 1024 }),
  selfSigned({ keyType: 'ec' }),
  selfSigned({ keyType: 'ec' }),
]);
const ed25519 = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });

const UNUSABLE: readonly (readonly [string, Pair, RegExp])[] = [
  [
    'another key of its type',
    { ...ec, key: otherEc.key },
    /key values mismatch\. Check that the key belongs/,
  ],
  [
    'an EC key for an RSA certificate',
    { ...rsa, key: ec.key },
    /for an RSA key, but the private key is EC\./,
  ],
  [
    'an RSA key for an EC certificate',
    { ...ec, key: rsa.key },
    /for an EC key, but the private key is RSA\./,
  ],
  ['an Ed25519 key', { ...rsa, key: ed25519 }, /but the private key is ED25519\./],
  [
    'RSA with 1024 bits',
    weak,
    /key is too short\. Issue a new certificate with an RSA key of at least 2048 bits/,
  ],
];

const write = (pair: Pair): Pair => writePems(folderWith({}), pair);
const named = ({ cert, key }: Pair) => ({ certFilename: cert, keyFilename: key });
const listenersWith = (files: Pair): TlsSettings =>
  new TlsSettings(configFrom({ security: named(files) }).security);
const natsWith = (files: Pair) => configFrom({ nats: named(files) }).nats;

describe.each(UNUSABLE)('a pair with %s', (_, pair, reason) => {
  it('stops the start of the listeners, and of a node that gives it to NATS', () => {
    expect(() => listenersWith(write(pair))).toThrow(reason);
    expect(() => requireNatsFiles(natsWith(write(pair)))).toThrow(reason);
  });

  it('is refused at a renewal, and the pair in use stays', () => {
    const files = write(ec);
    const listeners = listenersWith(files);
    const warnings: unknown[] = [];
    const log = watchedLog({ warn: (_message, fields) => void warnings.push(fields?.['error']) });
    const readForNats = natsFiles(natsWith(files), log).tls!.pair!;
    const before = [listeners.credentials, readForNats()];
    const renew = ({ cert, key }: Pair): void => {
      writeFileSync(files.cert, cert);
      writeFileSync(files.key, key);
    };
    renew(pair);
    expect(() => listeners.refresh()).toThrow(reason);
    expect([listeners.credentials, readForNats()]).toEqual(before);
    readForNats();
    expect(warnings).toEqual([expect.stringMatching(reason)]);
    renew(rsa);
    expect(listeners.refresh()).toBe(true);
    expect(readForNats().key.trim()).toBe(rsa.key.trim());
  });

  it('is refused by the command line and the health check', async () => {
    const { cert, key } = write(pair);
    const port = await freePort();
    let output = '';
    const code = await runProgram(
      ['queues', 'list', '--api', `https://127.0.0.1:${port}`, '--cert', cert, '--key', key],
      {
        environment: {},
        out: () => undefined,
        error: (text) => (output += text),
        input: () => Readable.from([]),
        clock: new SystemClock(),
      },
    );
    expect([code, output]).toEqual([2, expect.stringMatching(reason)]);
    const server = { SECURITY_CERT_DATA: ec.cert, SECURITY_KEY_DATA: ec.key, API_PORT: String(port) };
    const health = await checkHealth({ ...server, POLYMQ_CERT: cert, POLYMQ_KEY: key });
    expect(health).toEqual({ healthy: false, message: expect.stringMatching(reason) });
  });

  it('is refused by a shovel', async () => {
    const { cert: certfile, key: keyfile } = write(pair);
    const address = { isTls: true, host: '127.0.0.1', port: await freePort() };
    const remote = { ...address, user: 'guest', password: 'guest', options: { certfile, keyfile } };
    const login = { remote, vhost: '/', name: 'shovel', allowed: 'loopback' };
    await expect(connectRemote(login, new AbortController().signal)).rejects.toThrow(reason);
  });
});
