import {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  Kafka,
  logLevel,
  ResourcePatternTypes,
} from 'kafkajs';
import { connect } from 'mqtt';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { DeclaredUser } from '../../../src/ops/config/users.ts';
import { startServer } from '../../support/broker/server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { AUTHENTICATION, SOON, User, type Running } from './teams.ts';

const FIRST = { name: 'ann', password: 'first-secret', admin: true };
const SECOND = { ...FIRST, password: 'second-secret' };
const LOCAL = 'amqp://';
/** What moves messages on a user's behalf from the queue `from` to `to`. Setting it up again takes it over. */
const MOVERS = {
  route: { name: 'mover', from: 'amqp.default.from', to: 'amqp.default.to' },
  'amqp-shovel': {
    name: 'mover',
    value: { 'src-uri': LOCAL, 'src-queue': 'from', 'dest-uri': LOCAL, 'dest-queue': 'to' },
  },
};

/** A broker on one store, which `restart` gives other declared users. */
async function startTeam(first: readonly DeclaredUser[]) {
  const folder = temporaryFolder();
  const start = (users: readonly DeclaredUser[]): Promise<Running> =>
    startServer({
      folder: folder.path,
      connectors: ['amqp', 'mqtt', 'kafka'],
      config: { authentication: { users: [...AUTHENTICATION.users, ...users] } },
    });
  let running = await start(first);
  onTestFinished(async () => {
    await running.stop();
    folder.remove();
  });
  return {
    root: new User(() => running),
    as: (login: typeof FIRST) => new User(() => running, login),
    restart: async (users: readonly DeclaredUser[]): Promise<void> => {
      await running.stop();
      running = await start(users);
    },
    running: () => running,
    /** Connects with the persistent session `device`. */
    device: async ({ name: username, password }: typeof FIRST) => {
      const url = `mqtt://127.0.0.1:${running.address('mqtt').port}`;
      const client = connect(url, {
        username,
        password,
        clientId: 'device',
        clean: false,
        reconnectPeriod: 0,
      });
      onTestFinished(() => void client.end(true));
      const isResumed = await new Promise<boolean>((resolve, reject) =>
        client.once('connect', ({ sessionPresent }) => resolve(sessionPresent)).once('error', reject),
      );
      return { client, isResumed };
    },
  };
}

describe.each(Object.entries(MOVERS))('a %s', { timeout: 120_000 }, (kind, definition) => {
  async function setUp(root: User, owner: User) {
    for (const name of ['from', 'to']) await root.api('POST resources/amqp-queue', { name });
    const { id } = await owner.api<{ id: string }>(`POST resources/${kind}`, definition);
    const path = `resources/${kind}/${encodeURIComponent(id)}`;
    const depthOf = async (queue: string) =>
      (await root.api<{ ready: number }>(`GET queues/amqp.default.${queue}`)).ready;
    const send = () => root.api('POST queues/amqp.default.from/publish', { body: 'x' });
    return {
      send,
      expectMoved: (count: number) => expect.poll(() => depthOf('to'), SOON).toBe(count),
      async expectHeld(reason: string): Promise<void> {
        await expect.poll(async () => JSON.stringify(await root.api(`GET ${path}`)), SOON).toContain(reason);
        await send();
        expect([await depthOf('from'), await depthOf('to')]).toEqual([1, 0]);
      },
      takeOver: (user: User) => user.api(`PATCH ${path}`, definition),
    };
  }

  it('waits while its owner lacks a right', async () => {
    const { root } = await startTeam([]);
    const mover = await setUp(root, await root.add('ann', { admin: true }));
    await root.api('PATCH users/ann', { revoke: { admin: true } });
    await mover.expectHeld('owner ann may not');
    await root.api('PATCH users/ann', { grant: { admin: true } });
    await mover.expectMoved(1);
  });

  it('of a removed user waits until a new user of the name takes it over', async () => {
    const { root } = await startTeam([]);
    const mover = await setUp(root, await root.add('ann', { admin: true }));
    await root.api('DELETE users/ann');
    const namesake = await root.add('ann', { admin: true });
    await mover.expectHeld('owner ann was removed');
    await mover.takeOver(namesake);
    await mover.expectMoved(1);
  });

  it.each(['declared', 'added'])(
    'of a user who has left the file waits for a %s namesake too',
    async (how) => {
      const { root, as, restart } = await startTeam([FIRST]);
      const mover = await setUp(root, as(FIRST));
      await restart([]);
      if (how === 'declared') await restart([SECOND]);
      const namesake = how === 'declared' ? as(SECOND) : await root.add('ann', { admin: true });
      await mover.expectHeld('owner ann was removed');
      await mover.takeOver(namesake);
      await restart(how === 'declared' ? [SECOND] : []);
      await mover.expectMoved(1);
    },
  );

  it('goes on for a declared user who returns with its password, or gets a new one', async () => {
    const { root, as, restart } = await startTeam([FIRST]);
    const mover = await setUp(root, as(FIRST));
    await restart([]);
    await mover.expectHeld('owner ann was removed');
    await restart([FIRST]);
    await mover.expectMoved(1);
    await restart([SECOND]);
    await mover.send();
    await mover.expectMoved(2);
  });
});

it(
  "keeps a declared user's MQTT session for that user, and from a namesake",
  { timeout: 120_000 },
  async () => {
    const { device, restart } = await startTeam([FIRST]);
    const resumes = async (login: typeof FIRST): Promise<boolean> => {
      const { client, isResumed } = await device(login);
      await client.endAsync();
      return isResumed;
    };
    await resumes(FIRST);
    await restart([]);
    await restart([FIRST]);
    expect(await resumes(FIRST)).toBe(true);
    await restart([]);
    await restart([SECOND]);
    expect(await resumes(SECOND)).toBe(false);
    await restart([SECOND]);
    expect(await resumes(SECOND)).toBe(true);
  },
);

it("gives a namesake's own route the messages of an MQTT filter", { timeout: 120_000 }, async () => {
  const { root, device } = await startTeam([FIRST]);
  await root.add('bob', { admin: true });
  await root.api('DELETE users/bob');
  const bob = await root.add('bob', { admin: true });
  await root.api('POST resources/amqp-queue', { name: 'to' });
  await bob.api('POST resources/route', { ...MOVERS.route, from: 'mqtt.meters/#' });
  await (await device(FIRST)).client.publishAsync('meters/1', 'x', { qos: 1 });
  await expect.poll(() => root.api('GET queues/amqp.default.to'), SOON).toMatchObject({ ready: 1 });
});

it.each(['declared', 'added'])(
  "keeps a declared user's allowing ACLs for that user, and from a %s namesake",
  { timeout: 120_000 },
  async (how) => {
    const { root, running, restart } = await startTeam([FIRST]);
    const { name: username, password } = AUTHENTICATION.users[0]!;
    const asRoot = async <T>(use: (admin: ReturnType<Kafka['admin']>) => Promise<T>): Promise<T> => {
      const admin = new Kafka({
        brokers: [`127.0.0.1:${running().address('kafka').port}`],
        sasl: { mechanism: 'plain', username, password },
        logLevel: logLevel.NOTHING,
      }).admin();
      await admin.connect();
      return use(admin).finally(() => admin.disconnect());
    };
    const onTopic = {
      resourceType: AclResourceTypes.TOPIC,
      resourceName: 'orders',
      resourcePatternType: ResourcePatternTypes.LITERAL,
    };
    const { ALLOW, DENY, ANY } = AclPermissionTypes;
    const acl = [ALLOW, DENY].map((permissionType) => ({
      ...onTopic,
      principal: 'User:ann',
      host: '*',
      operation: AclOperationTypes.WRITE,
      permissionType,
    }));
    const stored = async () => {
      const filter = { ...onTopic, operation: AclOperationTypes.ANY, permissionType: ANY };
      const { resources } = await asRoot((admin) => admin.describeAcls(filter));
      return new Set(resources.flatMap(({ acls }) => acls.map(({ permissionType }) => permissionType)));
    };
    await asRoot((admin) => admin.createAcls({ acl }));
    await restart([]);
    await restart([FIRST]);
    expect(await stored()).toEqual(new Set([ALLOW, DENY]));

    await restart([]);
    if (how === 'declared') await restart([SECOND]);
    else await root.add('ann', {});
    expect(await stored()).toEqual(new Set([DENY]));
  },
);

it('does not open a store that was used with users without them, unless that is chosen', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const options = { folder: folder.path, connectors: [], alone: true };
  await (await startServer({ ...options, config: { authentication: AUTHENTICATION } })).stop();
  await expect(startServer(options)).rejects.toThrow('The store was used with users');
  await (await startServer({ ...options, config: { authentication: { enable: false } } })).stop();
});
