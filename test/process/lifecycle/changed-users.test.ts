import { join } from 'node:path';
import { connect } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { attempt, ENTRANCES } from '../../clients/security/entrances.ts';
import {
  EVERY_LISTENER,
  spawnBroker,
  UNOPTIMIZED,
  type BrokerProcess,
} from '../../support/broker/process.ts';
import { logInWithScram, scramCredential } from '../../support/protocol-helpers/kafka-logins.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { mountSecret } from '../../support/harness/mounted-secret.ts';

interface User {
  readonly name: string;
  readonly password: string;
  readonly [right: string]: unknown;
}

const admin = (name: string, password = `${name}-secret`): User => ({ name, password, admin: true });
const ROOT = admin('root');

describe.skipIf(process.platform === 'win32')('a changed Secret of users', { timeout: 120_000 }, () => {
  const folder = temporaryFolder();
  const secret = join(folder.path, 'secret');
  let broker: BrokerProcess;

  const write = (users: readonly User[], more: object = {}): void =>
    mountSecret(secret, {
      'polymq.yaml': { authentication: { enable: true, users: [ROOT, ...users] }, ...more },
    });

  /** Resolves with the broker's log line about the change. */
  async function update(users: readonly User[], more: object = {}, message = /^reloaded$/) {
    const before = broker.lines.length;
    write(users, more);
    process.kill(broker.pid, 'SIGHUP');
    const find = () => broker.lines.slice(before).find((line) => message.test(String(line['message'])));
    return vi.waitUntil(find, { timeout: 60_000, interval: 5 });
  }

  async function api({ name, password }: User, path: string, body?: object): Promise<Response> {
    return fetch(`http://127.0.0.1:${broker.port('api')}${path}`, {
      headers: { authorization: `Bearer ${name}~${password}`, 'content-type': 'application/json' },
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    });
  }

  async function openAmqp({ name, password }: User) {
    const connection = await connect(`amqp://${name}:${password}@127.0.0.1:${broker.port('amqp')}`);
    onTestFinished(() => connection.close().catch(() => undefined));
    const closed = new Promise((resolve) => connection.on('error', () => undefined).once('close', resolve));
    return { connection, closed };
  }

  beforeAll(async () => {
    write([]);
    broker = await spawnBroker({
      folder: join(folder.path, 'store'),
      nodeFlags: UNOPTIMIZED,
      environment: {
        ...EVERY_LISTENER,
        POLYMQ_CONFIG: join(secret, 'polymq.yaml'),
        SECURITY_AUTO_RELOAD: '0',
      },
    });
  }, 120_000);
  afterAll(async () => {
    await broker.kill();
    folder.remove();
  });

  it('admits a new user at every entrance, and then refuses the removed one', async () => {
    const addresses = [...broker.addresses].map(([name, address]) => ({ name, ...address }));
    const ann = { name: 'ann', password: 'ann-secret', signingKey: 'ann-secret', token: 'ann~ann-secret' };
    const open = ENTRANCES.filter(({ listeners }) => listeners.some((name) => broker.addresses.has(name)));
    const outcomes = async () =>
      new Set(await Promise.all(open.map((one) => attempt({ addresses }, one, ann))));
    await update([admin('ann')]);
    expect(await outcomes()).toEqual(new Set(['in']));
    await update([]);
    expect(await outcomes()).toEqual(new Set(['refused']));
  });

  it('closes only the connections whose user or password is gone', async () => {
    const users = ['removed', 'changed', 'rotated', 'kept'].map((name) => admin(name));
    await update(users);
    const open = await Promise.all(users.map(openAmqp));
    const rotated = { ...admin('rotated', 'new-secret'), previousPassword: 'rotated-secret' };
    await update([admin('changed', 'new-secret'), rotated, admin('kept')]);
    await Promise.all(open.slice(0, 2).map(({ closed }) => closed));
    for (const { connection } of open.slice(2)) await connection.createChannel();
    const statuses = [admin('changed'), admin('changed', 'new-secret')].map(
      async (user) => (await api(user, '/api/v1/overview')).status,
    );
    expect(await Promise.all(statuses)).toEqual([401, 200]);
  });

  it('applies changed rights', async () => {
    const bob = { name: 'bob', password: 'bob-secret' };
    const send = async (queue: string): Promise<number> =>
      (await api(bob, `/api/v1/queues/${queue}/messages`, { messages: [{ body: 'x' }] })).status;
    await update([{ ...bob, write: ['a'], manage: ['a'] }]);
    expect([await send('a'), await send('b')]).toEqual([201, 403]);
    await update([{ ...bob, write: ['b'], manage: ['b'] }]);
    expect([await send('a'), await send('b')]).toEqual([403, 201]);
  });

  it('leaves an audit entry for each user and right that it adds, changes or removes', async () => {
    const gil = { name: 'gil', password: 'gil-secret' };
    await update([{ ...gil, read: ['a', 'b'] }]);
    await update([{ ...gil, password: 'new-secret', read: ['a'], admin: true }]);
    await update([]);
    const { entries } = (await (await api(ROOT, '/api/v1/audit?type=user&search=gil')).json()) as {
      entries: { protocol: string; detail: string }[];
    };
    expect(entries.toReversed().map(({ protocol, detail }) => `${protocol}: ${detail}`)).toEqual(
      [
        'add gil',
        'change gil +read:a',
        'change gil +read:b',
        'rotate gil',
        'change gil -read:b',
        'change gil +admin',
        'remove gil',
      ].map((detail) => `configuration: ${detail}`),
    );
  });

  it('closes the connections of the stored users whom it hides, who would gain its rights', async () => {
    const added = await api(ROOT, '/api/v1/users', { name: 'carl', admin: true });
    const { closed } = await openAmqp(
      admin('carl', ((await added.json()) as { secret: User }).secret.password),
    );
    const logIn = async (name: string, password: string): Promise<KafkaWireClient> => {
      const wire = await KafkaWireClient.connect(broker.port('kafka'));
      onTestFinished(() => void wire.close());
      expect((await logInWithScram(wire, name, password)).errorCode).toBe(0);
      return wire;
    };
    const upsertions = [scramCredential('dora', 'stored')];
    await (
      await logIn(ROOT.name, ROOT.password)
    ).call('AlterUserScramCredentials', 0, { deletions: [], upsertions });
    const dora = await logIn('dora', 'stored');
    await update([admin('carl'), admin('dora')]);
    await Promise.all([closed, dora.closed]);
  });

  it.each([
    ['an unknown key', [], { conectors: {} }, 'conectors'],
    [
      'a right that names no channel',
      [{ ...admin('fred'), read: ['amqp./.a'] }],
      {},
      'does not name a channel',
    ],
  ])('is reported and changes nothing if it has %s', async (_, users, more, reason) => {
    const eve = admin(`eve${users.length}`);
    await update([eve]);
    const line = await update(users, more, /^Failed to reload/);
    expect(line['error']).toContain(reason);
    expect((await api(eve, '/api/v1/overview')).status).toBe(200);
  });

  it('shows the settings that need a restart, until they are undone', async () => {
    const shown = async () => [
      ((await (await api(ROOT, '/api/v1/overview')).json()) as { restartNeeded?: string[] }).restartNeeded,
      /^polymq_restart_needed (\d)/m.exec(await (await api(ROOT, '/metrics')).text())?.[1],
    ];
    const line = await update([], { connectors: { mqtt: { users: 'a=hunter2' } } }, /need a restart/);
    expect(line).toMatchObject({ level: 'warn', settings: ['connectors.mqtt.users'] });
    expect(await shown()).toEqual([['connectors.mqtt.users'], '1']);
    await update([], {}, /no restart is needed/);
    expect(await shown()).toEqual([undefined, '0']);
    expect(JSON.stringify(broker.lines)).not.toMatch(/hunter2|-secret/);
  });
});
