import { createHmac } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { ServiceBusConfig } from '../config.ts';
import { DEFAULT_SETTINGS, type AuthorizationRule } from '../entities/entity.ts';
import { TOKEN_CHARS_MAX } from '../../../transport/net/credentials.ts';
import { Grants, GRANTS_MAX } from './grants.ts';
import { Keys } from './keys.ts';
import { CredentialList } from '../../kit/access/credential-list.ts';
import type { Credentials } from '../../kit/access/logins.ts';
import { LOCAL_PLACEMENT } from '../../../core/ports/placement.ts';

const KEYS: ServiceBusConfig['keys'] = [
  { name: 'root', key: 'root-secret' },
  { name: 'sender', key: 'sender-secret', rights: ['Send'] },
];
const OWN_KEY: AuthorizationRule = {
  keyName: 'root',
  primaryKey: 'one',
  secondaryKey: 'two',
  rights: ['Listen'],
};

function setUp(keys = KEYS, required = false) {
  const clock = new ManualClock();
  const watchers = new Set<(key: string) => void>();
  const tokenWatchers = new Set<() => void>();
  let authorizationRules = [OWN_KEY];
  const watchIn =
    <T>(set: Set<T>) =>
    (_: string, seen: T) => (set.add(seen), () => set.delete(seen));
  const registry = {
    get: (_: string, key: string) =>
      key === 'events'
        ? { key, version: 1, value: { settings: { ...DEFAULT_SETTINGS, authorizationRules } } }
        : undefined,
    watch: watchIn(watchers),
  };
  const context = {
    clock,
    placement: LOCAL_PLACEMENT,
    credentials: new CredentialList(keys.map(({ key, ...rest }) => ({ ...rest, password: key }))),
    ownBroker: { registry },
    identity: { required, watch: watchIn(tokenWatchers) },
  };
  const logIn = async ({ token, verifiedUser, claimedId }: Credentials) => {
    if (token !== undefined && token !== 'good') throw new BrokerError('unauthenticated', 'no');
    return {
      clientId: verifiedUser ?? (token === undefined ? (claimedId ?? 'anonymous') : 'alice'),
    } as ProtocolClient;
  };
  const grants = new Grants(new Keys(context as unknown as ServerContext), logIn);
  const sign = (path: string, name = 'root', key = `${name}-secret`, seconds = 60) => {
    const [sr, se] = [encodeURIComponent(`sb://host:5300/${path}`), clock.now() / 1000 + seconds];
    const sig = encodeURIComponent(createHmac('sha256', key).update(`${sr}\n${se}`).digest('base64'));
    return `SharedAccessSignature sr=${sr}&sig=${sig}&se=${se}&skn=${name}`;
  };
  const put = (...token: Parameters<typeof sign>) => grants.put(`amqp://other/${token[0]}`, sign(...token));
  const setRules = (rules: AuthorizationRule[]) => {
    authorizationRules = rules;
    for (const seen of [...watchers]) seen('events');
  };
  return { clock, grants, sign, put, setRules, watchers, tokenWatchers };
}

describe('the tokens of a connection', () => {
  it('are not needed without keys and authentication, and name the user', async () => {
    const { grants, put } = setUp([]);
    await grants.open();
    expect(grants.hold('orders', 'Manage', () => expect.unreachable()).client.clientId).toBe('anonymous');
    await put('orders', 'app', 'anything', -60);
    expect(grants.require('other', 'Send').clientId).toBe('app');
  });

  it('allow only their scope and rights', async () => {
    const { grants, put } = setUp();
    await grants.open();
    expect(grants.hasAny).toBe(false);
    await put('Orders/$management', 'sender');
    expect(grants.require('ORDERS', 'Send').clientId).toBe('sender');
    expect(() => grants.require('orders', 'Listen')).toThrow("'Listen' claim(s) are required");
    expect(() => grants.require('orders2', 'Send')).toThrow('Unauthorized');
    await put('');
    expect(grants.require('orders/$DeadLetterQueue', 'Listen').clientId).toBe('root');
  });

  it('are refused when they are wrong, expired, malformed or for another entity', async () => {
    const { grants, put, sign } = setUp();
    await expect(put('q', 'root', 'wrong')).rejects.toThrow('InvalidSignature');
    await expect(put('q', 'nobody')).rejects.toThrow('InvalidSignature');
    await expect(put('q', 'root', undefined, 0)).rejects.toThrow('ExpiredToken');
    await expect(grants.put('sb://h/other', sign('q'))).rejects.toThrow('InvalidAudience');
    await expect(grants.put('sb://h/q', 'SharedAccessSignature sr=%&sig=&se=1&skn=a')).rejects.toThrow(
      'MalformedToken',
    );
    await expect(grants.put('sb://h/q', 'good')).rejects.toThrow('AUTHENTICATION_ENABLE');
    await expect(grants.put('sb://h/q', 'x'.repeat(TOKEN_CHARS_MAX + 1))).rejects.toThrow('longer than');
    await expect(grants.putPassword('root', 'sender-secret')).rejects.toMatchObject({ status: 401 });
    expect(grants.hasAny).toBe(false);
    await grants.putPassword('root', 'root-secret');
    expect(grants.require('q', 'Manage').clientId).toBe('root');
  });

  it('end a link when they expire, unless they were renewed', async () => {
    const { clock, grants, put } = setUp();
    const ended: string[] = [];
    await put('q');
    grants.hold('q', 'Send', () => ended.push('kept'));
    const released = grants.hold('q', 'Send', () => ended.push('released'));
    clock.advance(59_000);
    await put('q');
    released.release();
    clock.advance(59_000);
    expect(ended).toEqual([]);
    clock.advance(1_000);
    expect(ended).toEqual(['kept']);
    expect(() => grants.require('q', 'Send')).toThrow('Unauthorized');
  });

  it("of an entity's own key reach only that entity, under a user of its own, until the key changes", async () => {
    const { clock, grants, put, setRules, watchers } = setUp();
    await expect(put('', 'root', 'one')).rejects.toThrow('InvalidSignature');
    await put('events', 'root', 'two');
    expect(() => grants.require('events/eu', 'Listen')).toThrow('Unauthorized');
    let isEnded = false;
    const { client } = grants.hold('events/Subscriptions/a', 'Listen', () => (isEnded = true));
    expect(client.clientId).toBe('servicebus.events/$key');
    setRules([{ ...OWN_KEY, primaryKey: 'new' }]);
    expect(isEnded).toBe(false);
    setRules([{ ...OWN_KEY, secondaryKey: 'new' }]);
    expect([isEnded, watchers.size, clock.pending]).toEqual([true, 0, 0]);
  });

  it('may be JSON Web Tokens with authentication', async () => {
    const { grants, tokenWatchers } = setUp([], true);
    await expect(grants.put('sb://h/q', 'bad')).rejects.toThrow('InvalidToken');
    await grants.put('sb://h/q', 'Bearer good');
    expect(grants.require('any', 'Manage').clientId).toBe('alice');
    for (const end of tokenWatchers) end();
    expect(grants.hasAny).toBe(false);
  });

  it('are limited in number, and leave no timer behind', async () => {
    const { clock, grants, put } = setUp();
    for (let i = 0; i < GRANTS_MAX; i++) await put(`q${i}`);
    await expect(put('more')).rejects.toThrow('can hold');
    await put('q0');
    grants.close();
    expect(clock.pending).toBe(0);
  });
});
