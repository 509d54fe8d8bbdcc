import { createSecretKey, generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SignJWT } from 'jose';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import * as v from 'valibot';
import { TestAuthority, writePems } from '../../../test/support/harness/certificates.ts';
import { temporaryFolder } from '../../../test/support/harness/folder.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog, type Log } from '../../base/log.ts';
import { grantBit } from '../../core/access/policy.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { authenticationSettings, authorizationSettings, securitySettings } from '../config/security.ts';
import { readPolicy } from './policy-text.ts';
import { openSecurity, type Security } from './security.ts';
import { TokenVerifier } from './token-verifier.ts';
import { NO_HOST } from '../../core/access/resource.ts';

let folder: ReturnType<typeof temporaryFolder>;
beforeEach(() => (folder = temporaryFolder()));
afterEach(() => folder.remove());

const SECRET = 'a secret that is long enough for this algorithm: 0123456789';
const rule = (more: object) => ({ ClientID: 'c', Channel: 'q', Queues: true, Read: true, ...more });

describe('a policy text', () => {
  it('is JSON or YAML, with names in any case', () => {
    const json = readPolicy('p', JSON.stringify([rule({})]));
    expect(json.ruleCount).toBe(1);
    const yaml = readPolicy('p', '- client_id: c\n  channel: q\n  events_store: true\n  write: true\n');
    expect(yaml.grantsOf('c').of('q')).not.toBe(0);
    expect(yaml.grantsOf('c').of('r')).toBe(0);
    expect(yaml.grantsOf('d').of('q')).toBe(0);
  });

  it.each([
    ['yes and no', '- { ClientID: "007", Channel: q, Queues: yes, Read: "True", Write: no }'],
    ['an id with leading zeros', '- { ClientID: 007, Channel: q, Queues: true, Read: true }'],
    ['a lone star', '[{"ClientID":"007","Channel":"*","Queues":true,"Read":true}]'],
    [
      'a merge key',
      '- &reader { ClientID: a, Channel: q, Queues: true, Read: true }\n- { <<: *reader, ClientID: 007 }',
    ],
    [
      'a variable next to a regular expression',
      '- { ClientID: ${WHO}, Channel: ^q$, Queues: true, Read: true }',
    ],
    [
      'JSON with comments',
      '// rules\n[\n\t{"ClientID":"007","Channel":"q","Queues":true,"Read":true}, /* more */\n]',
    ],
  ])('may be written with %s', (_what, text) => {
    const grants = readPolicy('p', text, { WHO: '007' }).grantsOf('007');
    expect(grants.of('q')).toBe(grantBit('queue', 'read'));
  });

  it.each([
    ['{', /^p:1: not valid YAML/],
    ['{}', /^p: must be a list of rules\. In YAML/],
    ['[1]', /^p:1: rule 1: /],
    [
      JSON.stringify([rule({}), rule({ Channel: '(' })]),
      /^p:1: rule 2, Channel: is not a valid regular expression/,
    ],
    ['- ClientID: c\n  Channel: "*.orders"', /^p:2: rule 1, Channel: .*Write \.\* for any text/],
    ['- ClientID: c\n  Channel: *', /^p:2: .*single quotes/],
    [JSON.stringify([rule({ Qeues: true })]), /^p:1: rule 1, Qeues: unknown key\. Did you mean Queues\?$/],
    [JSON.stringify([rule({ Read: 'maybe' })]), /^p:1: rule 1, Read: must be true or false/],
    [JSON.stringify([{ Channel: 'q' }]), /^p:1: rule 1, ClientID: /],
    ['- ClientID: c\n  Channel: ${NO_SUCH_PREFIX}.*', /^p:2: rule 1, Channel: .*NO_SUCH_PREFIX is not set/],
    ['{"Version": "2012-10-17", "Statement": []}', /^p: this looks like an AWS IAM policy/],
    ['# no rules yet', /^p: the policy is empty/],
  ])('%s is refused by name', (text, why) => {
    expect(() => readPolicy('p', text)).toThrow(why);
  });
});

describe('tokens', () => {
  const clock = new ManualClock();
  const key = createSecretKey(Buffer.from(SECRET));
  const config = v.parse(authenticationSettings, {
    oidc: {},
    enable: true,
    jwtConfig: { key: SECRET },
  }).jwtConfig;
  const sign = (claims: Record<string, unknown>, alg = 'HS256'): Promise<string> =>
    new SignJWT(claims).setProtectedHeader({ alg }).sign(key);
  const seconds = (): number => Math.floor(clock.now() / 1000);

  it('are valid until they expire, also when they are cached', async () => {
    const verifier = new TokenVerifier(config, clock);
    const token = await sign({ ClientID: 'alice', exp: seconds() + 60 });
    expect(verifier.known(token)).toBeUndefined();
    expect(await verifier.verify(token)).toBe('alice');
    expect(verifier.known(token)).toBe('alice');
    clock.advance(66_000);
    expect(verifier.known(token)).toBeUndefined();
    await expect(verifier.verify(token)).rejects.toMatchObject({ kind: 'unauthenticated' });
  });

  it.each([
    [
      'of another key',
      async () =>
        new SignJWT({ ClientID: 'a' }).setProtectedHeader({ alg: 'HS256' }).sign(Buffer.from('x'.repeat(40))),
    ],
    ['of another algorithm', () => sign({ ClientID: 'a' }, 'HS512')],
    ['without a ClientID', () => sign({ sub: 'a' })],
    ['with an empty ClientID', () => sign({ ClientID: '' })],
    ['that begins later', () => sign({ ClientID: 'a', nbf: seconds() + 60 })],
    [
      'unsigned',
      async () =>
        `${Buffer.from('{"alg":"none"}').toString('base64url')}.${Buffer.from('{"ClientID":"a"}').toString('base64url')}.`,
    ],
    ['nonsense', async () => 'nonsense'],
    ['too long', async () => 'x'.repeat(20_000)],
  ])('%s are refused with the same error', async (_name, make) => {
    const verifier = new TokenVerifier(config, clock);
    await expect(verifier.verify(await make())).rejects.toMatchObject({ message: 'the token is not valid' });
  });

  it('are removed from the cache when the key changes', async () => {
    const file = join(folder.path, 'key');
    writeFileSync(file, SECRET);
    const verifier = new TokenVerifier({ ...config, key: '', filePath: file }, clock);
    const token = await sign({ ClientID: 'alice' });
    await verifier.verify(token);
    expect(verifier.refresh()).toBe(false);
    expect(verifier.known(token)).toBe('alice');
    writeFileSync(file, `${SECRET} and another`);
    expect(verifier.refresh()).toBe(true);
    expect(verifier.known(token)).toBeUndefined();
    await expect(verifier.verify(token)).rejects.toThrow();
  });

  describe('that are watched', () => {
    const file = (): string => join(folder.path, 'watched-key');
    const watched = async (claims: Record<string, unknown>) => {
      writeFileSync(file(), SECRET);
      const own = new ManualClock(clock.now());
      const verifier = new TokenVerifier({ ...config, key: '', filePath: file() }, own);
      const bearer = await sign({ ClientID: 'alice', ...claims });
      await verifier.verify(bearer);
      let ends = 0;
      const forget = verifier.watch(bearer, () => ends++);
      return { own, verifier, bearer, forget, ends: () => ends };
    };
    /** Verification takes several ticks of the event loop. */
    const settled = async (isTrue: () => boolean): Promise<void> => {
      while (!isTrue()) await new Promise((resolve) => setImmediate(resolve));
    };

    it('end the watch once, when they expire', async () => {
      const { own, ends } = await watched({ exp: seconds() + 60 });
      own.advance(64_999);
      expect(ends()).toBe(0);
      own.advance(1);
      expect(ends()).toBe(1);
      own.advance(100_000);
      expect([ends(), own.pending]).toEqual([1, 0]);
    });

    it('may last longer than the maximum timer delay', async () => {
      const years = 3 * 365 * 86_400;
      const { own, ends } = await watched({ exp: seconds() + years });
      own.advance(years * 1000);
      expect(ends()).toBe(0);
      own.advance(5_000);
      expect(ends()).toBe(1);
    });

    it('never end the watch if they have no expiry, or if it was cancelled', async () => {
      const endless = await watched({});
      expect(endless.own.pending).toBe(0);
      const { own, forget, ends } = await watched({ exp: seconds() + 60 });
      forget();
      expect(own.pending).toBe(0);
      own.advance(100_000);
      expect([ends(), endless.ends()]).toEqual([0, 0]);
    });

    it('end the watch when the key changes to one that they are not signed with', async () => {
      const { own, verifier, bearer, ends } = await watched({ exp: seconds() + 60 });
      // A final line break does not change the key.
      writeFileSync(file(), `${SECRET}\n`);
      expect(verifier.refresh()).toBe(false);
      await verifier.verify(bearer);
      expect(ends()).toBe(0);
      writeFileSync(file(), `${SECRET} and another`);
      expect(verifier.refresh()).toBe(true);
      await settled(() => ends() > 0);
      expect([ends(), own.pending]).toEqual([1, 0]);
    });
  });

  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const ec = (namedCurve: string) => generateKeyPairSync('ec', { namedCurve });
  it.each([
    ['RS256', rsa],
    ['RS384', rsa],
    ['RS512', rsa],
    ['ES256', ec('P-256')],
    ['ES384', ec('P-384')],
    ['ES512', ec('P-521')],
    ['HS256', undefined],
    ['HS384', undefined],
    ['HS512', undefined],
  ] as const)('may be signed with %s', async (alg, pair) => {
    const text = pair?.publicKey.export({ type: 'spki', format: 'pem' }).toString() ?? SECRET;
    const verifier = new TokenVerifier({ ...config, key: text, signatureType: alg }, clock);
    const signed = new SignJWT({ ClientID: 'alice' }).setProtectedHeader({ alg });
    expect(await verifier.verify(await signed.sign(pair?.privateKey ?? key))).toBe('alice');
  });

  const binary = Buffer.from(Array.from({ length: 48 }, (_, index) => (index * 37 + 200) % 256));
  it.each([
    ['UTF-8 with a byte order mark and CRLF', Buffer.from(`\ufeff${SECRET}\r\n`), Buffer.from(SECRET)],
    ['several CRLF lines', Buffer.from(`${SECRET}\r\nmore\r\n`), Buffer.from(`${SECRET}\r\nmore`)],
    ['binary', binary, binary],
  ])('are verified with a secret file in %s', async (_what, content, secret) => {
    const filePath = join(folder.path, 'secret');
    writeFileSync(filePath, content);
    const warnings: string[] = [];
    const verifier = new TokenVerifier({ ...config, key: '', filePath }, clock, {
      warn: (text) => warnings.push(text),
    });
    expect(verifier.refresh()).toBe(false);
    expect(warnings).toEqual(content === binary ? [expect.stringContaining('taken as a binary secret')] : []);
    const signed = (by: Buffer) =>
      new SignJWT({ ClientID: 'alice' }).setProtectedHeader({ alg: 'HS256' }).sign(by);
    expect(await verifier.verify(await signed(secret))).toBe('alice');
    await expect(verifier.verify(await signed(secret.subarray(1)))).rejects.toThrow();
  });

  it('need a key that fits the algorithm', () => {
    expect(() => new TokenVerifier({ ...config, signatureType: 'RS256' }, clock)).toThrow(
      /^AUTHENTICATION_JWT_CONFIG_KEY: .*RS256 .* needs a public key/,
    );
    expect(() => new TokenVerifier({ ...config, key: '', filePath: '/nowhere' }, clock)).toThrow(
      /^AUTHENTICATION_JWT_CONFIG_FILE_PATH: \/nowhere cannot be read/,
    );
  });
});

describe('security', () => {
  const broker = {
    registry: { list: () => [], watch: () => undefined },
    baseOf: (name: ChannelName) => name,
  } as unknown as Broker;

  async function secured(policy: string): Promise<{
    readonly security: Security;
    readonly clock: ManualClock;
    readonly logged: string[];
  }> {
    const filePath = join(folder.path, 'policy');
    writeFileSync(filePath, policy);
    const clock = new ManualClock();
    const logged: string[] = [];
    const note = (message: string): void => void logged.push(message);
    const log: Log = { ...silentLog, info: note, error: note };
    const config = {
      security: v.parse(securitySettings, {}),
      authentication: v.parse(authenticationSettings, { oidc: {}, jwtConfig: {} }),
      authorization: v.parse(authorizationSettings, { enable: true, filePath, autoReload: 5 }),
    };
    return { security: await openSecurity({ config, clock, log }), clock, logged };
  }

  it('polls its files, and keeps the old policy when the new one is invalid', async () => {
    const { security, clock, logged } = await secured(JSON.stringify([rule({})]));
    const client = security.gateOf(broker).clientOf('c', NO_HOST);
    const may = (): boolean => client.sees('queue', 'q' as ChannelName);
    security.start();
    expect(may()).toBe(true);
    writeFileSync(join(folder.path, 'policy'), '[');
    clock.advance(5_000);
    clock.advance(5_000);
    expect(may()).toBe(true);
    // Logged once, not at every poll.
    expect(logged).toEqual(['Failed to reload a security file; the previous version stays in effect']);
    writeFileSync(join(folder.path, 'policy'), '[]');
    clock.advance(5_000);
    expect(may()).toBe(false);
    expect(logged.at(-1)).toBe('reloaded');
    security.stop();
    expect(clock.pending).toBe(0);
  });

  it('polls the certificate files, and keeps the old ones while the new ones do not match', async () => {
    const authority = await TestAuthority.create();
    const [first, second] = await Promise.all([authority.server(), authority.server()]);
    const { certificate, key } = first;
    const files = writePems(folder.path, { certificate, key });
    const clock = new ManualClock();
    const logged: string[] = [];
    const log: Log = { ...silentLog, error: (message) => void logged.push(message) };
    const config = {
      security: v.parse(securitySettings, {
        certFilename: files.certificate,
        keyFilename: files.key,
        autoReload: 5,
      }),
      authentication: v.parse(authenticationSettings, { oidc: {}, jwtConfig: {} }),
      authorization: v.parse(authorizationSettings, {}),
    };
    const security = await openSecurity({ config, clock, log });
    let changes = 0;
    security.tls?.onChange(() => changes++);
    security.start();
    clock.advance(5_000);
    expect(changes).toBe(0);
    writeFileSync(files.certificate, second.certificate);
    clock.advance(5_000);
    expect([changes, security.tls?.credentials.certificate]).toEqual([0, certificate]);
    expect(logged).toEqual(['Failed to reload a security file; the previous version stays in effect']);
    writeFileSync(files.key, second.key);
    clock.advance(5_000);
    expect([changes, security.tls?.credentials.certificate]).toEqual([1, second.certificate]);
    security.stop();
    expect(clock.pending).toBe(0);
  });

  it('refuses to start with an empty policy file, instead of allowing everything', async () => {
    await expect(secured('')).rejects.toThrow(/the policy is empty/);
  });

  it('refuses to start with an invalid policy', async () => {
    await expect(secured('[1]')).rejects.toThrow(/rule 1/);
  });
});
