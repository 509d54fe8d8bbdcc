import { describe, expect, it } from 'vitest';
import { silentLog } from '../../../base/log.ts';
import { ManualClock } from '../../../base/clock.ts';
import { OpenGate, PolicyGate } from '../../../core/access/gatekeeper.ts';
import { AccessPolicy } from '../../../core/access/policy.ts';
import { openBroker } from '../../../core/broker.ts';
import { BrokerError } from '../../../core/errors.ts';
import { MemoryJournal } from '../../../journal/memory/index.ts';
import { NO_IDENTITY, type Identity } from '../../kit/access/identity.ts';
import { QueueChannelMapping } from '../mapping/queue-channel.ts';
import { createClients } from '../../kit/access/clients.ts';
import { ConnectorAccess } from './connector-access.ts';
import { CredentialList } from '../../kit/access/credential-list.ts';
import { LocalAccess } from './local-access.ts';
import { SystemIds } from '../../../base/ids.ts';
import { MessageEvents } from '../../../core/ports/observer.ts';
import { ImportedUsers } from './imported-users.ts';
import { checkLogin } from './login.ts';
import { DEFAULT_HASHING, hashPassword } from './password.ts';

const tokens: Identity = {
  required: true,
  known: () => undefined,
  verify: (token) =>
    token.startsWith('token of ')
      ? Promise.resolve(token.slice(9))
      : Promise.reject(new BrokerError('unauthenticated', 'no')),
  watch: () => () => undefined,
};

async function access(identity: Identity, rules?: ConstructorParameters<typeof AccessPolicy>[0]) {
  const broker = await openBroker({ journal: new MemoryJournal(), clock: new ManualClock(), log: silentLog });
  const gate =
    rules === undefined
      ? new OpenGate(broker)
      : new PolicyGate(broker, new AccessPolicy(rules), undefined, 'off');
  const mapping = new QueueChannelMapping({ defaultVhost: 'default', strict: true });
  return new ConnectorAccess({
    local: new LocalAccess(broker, new CredentialList([])),
    identity,
    clients: createClients(gate, {
      events: new MessageEvents(),
      clock: new ManualClock(),
      ids: new SystemIds(),
    }),
    mapping,
  });
}

const ORIGIN = { protocol: 'amqp', address: '127.0.0.1' };
const identityOf = (user: string) => ({ user, principal: user, tags: [], origin: ORIGIN });
const plain = (user: string, password: string) => ({ mechanism: 'PLAIN', user, password }) as const;

describe('a login', () => {
  it("yields the token's subject when tokens are required", async () => {
    const one = await access(tokens);
    expect(one.enforced).toBe(true);
    expect(await one.login(plain('whoever', 'token of ann'), ORIGIN)).toEqual(identityOf('ann'));
    expect(await one.login(plain('ann', 'guess'), ORIGIN)).toBeUndefined();
    expect(await one.login({ mechanism: 'EXTERNAL', user: 'cert' }, ORIGIN)).toEqual(identityOf('cert'));
    expect(await one.refresh(identityOf('ann'), 'token of ann')).toBe(true);
    expect(await one.refresh(identityOf('ann'), 'token of bob')).toBe(false);
    expect(one.mayOpen(identityOf('ann'), 'any')).toBe(true);
  });

  it('accepts any user when no authentication is configured', async () => {
    const one = await access(NO_IDENTITY);
    expect(await one.login(plain('guest', 'x'), ORIGIN)).toEqual({
      ...identityOf('guest'),
      tags: ['administrator'],
    });
    expect(one.allows(identityOf('guest'), '/', 'configure', 'q')).toBe(true);
  });
});

describe('permissions', () => {
  it("follow the broker's access rules for the channel of the same name", async () => {
    const kinds = ['queue'] as const;
    const one = await access(tokens, [
      { clientId: 'ann', channel: 'amqp\\.default\\..*', kinds, accesses: ['read'] },
      { clientId: 'ann', channel: 'amqp\\.shop\\.orders', kinds, accesses: ['write'] },
    ]);
    const ann = identityOf('ann');
    expect(one.hasRules).toBe(true);
    expect(one.allows(ann, '/', 'read', 'q')).toBe(true);
    expect(one.allows(ann, '/', 'write', 'q')).toBe(false);
    expect(one.allows(ann, 'shop', 'write', 'orders')).toBe(true);
    expect(one.allows(ann, 'shop', 'configure', 'other')).toBe(false);
    expect(one.allows(identityOf('bob'), '/', 'read', 'q')).toBe(false);
  });
});

it.each([
  ['127.0.0.1', true, true],
  ['::1', true, true],
  ['192.0.2.1', true, false],
  ['192.0.2.1', false, true],
])(
  'decides the login of an imported guest from %s with guestLoopbackOnly=%s',
  async (address, guestLoopbackOnly, isIn) => {
    const clock = new ManualClock();
    const broker = await openBroker({ journal: new MemoryJournal(), clock, log: silentLog });
    const clients = createClients(new OpenGate(broker), {
      events: new MessageEvents(),
      clock,
      ids: new SystemIds(),
    });
    const sources = { local: new LocalAccess(broker, new CredentialList([])), identity: NO_IDENTITY };
    sources.local.start();
    const passwordHash = hashPassword('guest', Buffer.alloc(4));
    await sources.local.putUser({
      name: 'guest',
      passwordHash,
      hashing: DEFAULT_HASHING,
      tags: [],
      imported: 'open',
    });
    const importedUsers = new ImportedUsers({
      ...sources,
      clients,
      broker,
      guestLoopbackOnly,
      clock,
      log: silentLog,
    });
    const found = await checkLogin({ ...sources, importedUsers }, plain('guest', 'guest'), {
      protocol: 'amqp',
      address,
    });
    expect(found !== undefined).toBe(isIn);
  },
);
