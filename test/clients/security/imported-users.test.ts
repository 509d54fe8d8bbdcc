import { connect, type ConfirmChannel } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runCli } from '../../support/broker/cli.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';

const ALL = { vhost: '/', configure: '.*', write: '.*', read: '.*' };
const login = (name: string) => ({ name, password: `${name}-secret` });
const fileOf = (name: string) => ({ users: [login(name)], permissions: [{ user: name, ...ALL }] });

describe("RabbitMQ's users on a broker with its own", { timeout: 60_000 }, () => {
  const server = useServer({
    connectors: ['amqp'],
    config: {
      connectors: {
        amqp: {
          managementEnable: true,
          managementPort: 0,
          inlineDefinitions: ['dormant', 'asleep'].map(fileOf),
        },
      },
      authorization: { isolateUsers: true },
      authentication: {
        enable: true,
        users: [
          { ...login('root'), admin: true },
          { ...login('deputy'), read: ['amqp'], write: ['amqp'], manage: ['amqp'] },
        ],
      },
    },
  });
  const passwords = new Map<string, string>();
  const headersOf = (name: string) => ({
    authorization: `Basic ${btoa(`${name}:${passwords.get(name) ?? login(name).password}`)}`,
  });
  const call = (name: string, method: string, path: string, body?: object) =>
    fetch(`${urlOf(server(), 'amqp-management')}/api/${path}`, {
      method,
      headers: headersOf(name),
      body: body ? JSON.stringify(body) : null,
    });
  const upload = async (name: string, file: object) =>
    (await call(name, 'POST', 'definitions', file)).headers.get('x-polymq-skipped');
  const cli = (line: string) => runCli(server(), [...line.split(' '), '--token', 'root~root-secret']);

  async function open(name: string, password = `${name}-secret`, vhost = '') {
    const connection = await connect(
      `amqp://${name}:${password}@127.0.0.1:${server().address('amqp').port}/${vhost}`,
    );
    onTestFinished(() => connection.close().catch(() => undefined));
    return connection.on('error', () => undefined);
  }

  async function may(name: string, use: (channel: ConfirmChannel) => unknown): Promise<boolean> {
    const channel = (await (await open(name)).createConfirmChannel()).on('error', () => undefined);
    return Promise.all([use(channel), channel.waitForConfirms()]).then(
      () => true,
      () => false,
    );
  }

  const migrate = async (step: string, file: object): Promise<unknown> => {
    const answer = await fetch(`${urlOf(server(), 'api')}/api/v1/migrations/rabbitmq/${step}`, {
      method: 'POST',
      headers: { authorization: 'Bearer root~root-secret', 'content-type': 'application/json' },
      body: JSON.stringify({
        definitions: JSON.stringify(file),
        connection: 'none',
        address: '',
        vhosts: [],
      }),
    });
    return answer.json();
  };

  it('stay removed when a migration runs again, until they are uploaded', async () => {
    const file = fileOf('left');
    expect(await migrate('plan', file)).toMatchObject({ users: ["'left'"] });
    await migrate('import', file);
    expect(await cli('users remove left')).toMatchObject({ code: 0 });
    expect(await migrate('plan', file)).toMatchObject({
      users: [],
      skipped: [expect.stringContaining("user 'left': it was removed")],
    });
    await migrate('import', file);
    await expect(open('left')).rejects.toThrow('403');
    await upload('root', file);
    expect(await may('left', (one) => one.checkExchange('amq.topic'))).toBe(true);
    await cli('users remove left');
    expect((await cli('audit --type user')).out.match(/root .*127\.0\.0\.1 .*import left/g)).toHaveLength(2);
  });

  it('have their passwords, permissions and topic permissions, and nothing else', async () => {
    const skipped = await upload('root', {
      users: [login('shop')],
      permissions: [{ user: 'shop', vhost: '/', configure: '^shop', write: '^amq', read: '^shop' }],
      topic_permissions: [{ user: 'shop', vhost: '/', exchange: 'amq.topic', write: '^shop', read: '' }],
      queues: [{ name: 'payroll', vhost: '/' }],
    });
    expect(skipped).toBeNull();
    await cli('send secrets x');
    expect(await cli('alias add amqp.default.shop-alias secrets')).toMatchObject({ code: 0 });
    const body = Buffer.from('x');
    expect(await may('shop', (one) => one.assertQueue('shop-orders'))).toBe(true);
    expect(await may('shop', (one) => one.sendToQueue('payroll', body))).toBe(true);
    expect(await may('shop', (one) => one.publish('amq.topic', 'shop.paid', body))).toBe(true);
    expect(await may('shop', (one) => one.publish('amq.topic', 'payroll.paid', body))).toBe(false);
    expect(await may('shop', (one) => one.get('payroll'))).toBe(false);
    expect(await may('shop', (one) => one.assertQueue('shop-alias'))).toBe(false);
    expect(await may('shop', (one) => one.sendToQueue('shop-alias', body))).toBe(false);
    await expect(open('shop', 'wrong')).rejects.toThrow('403');
    await expect(open('shop', 'shop-secret', 'other')).rejects.toThrow();
    expect((await call('shop', 'GET', 'overview')).status).toBe(401);
    expect(
      (await fetch(`${urlOf(server(), 'api')}/api/v1/queues`, { headers: headersOf('shop') })).status,
    ).toBe(401);
  });

  it('cannot have a NUL in their name, which would make them another user or a member of a group', async () => {
    const name = 'root\0group:ops';
    expect(await upload('root', { users: [{ ...login(name), tags: 'administrator' }] })).not.toBeNull();
    expect((await call(name, 'GET', 'overview')).status).toBe(401);
  });

  it.each(['imported', 'own'])('pause their shovel while they are no administrator: %s', async (name) => {
    const user = (tags: string) => ({ users: [{ ...login(name), tags }] });
    const setAdministrator = (is: boolean) =>
      name === 'own'
        ? cli(`users ${is ? 'grant' : 'revoke'} own --admin`)
        : upload('root', user(is ? 'administrator' : ''));
    if (name === 'own')
      passwords.set(name, JSON.parse((await cli('users add own --json')).out).secret.password);
    await setAdministrator(true);
    const uri =
      name === 'own' ? `amqp://root:root-secret@127.0.0.1:${server().address('amqp').port}` : 'amqp://';
    const value = {
      'src-uri': uri,
      'src-queue': name,
      'dest-uri': uri,
      'dest-queue': 'shovelled',
      'reconnect-delay': 0,
    };
    await call(name, 'PUT', `parameters/shovel/%2F/${name}`, { value });
    const shows = (status: object) =>
      expect
        .poll(async () => (await call('root', 'GET', 'shovels')).json(), { timeout: 30_000 })
        .toContainEqual(expect.objectContaining({ name, ...status }));
    await shows({ state: 'running' });
    await setAdministrator(false);
    await shows({ reason: expect.stringContaining(`Its owner ${name} may not`) });
    await may('root', (one) => one.sendToQueue(name, Buffer.from('x')));
    expect(await (await call('root', 'GET', `queues/%2F/${name}`)).json()).toMatchObject({
      messages: 1,
      consumers: 0,
    });
    await setAdministrator(true);
    await shows({ forwarded: 1 });
  });

  it('can log in when an administrator of the whole broker has created them one by one', async () => {
    const user = { password: 'made-secret', tags: '' };
    const refused = await call('deputy', 'PUT', 'users/made', user);
    expect([refused.status, await refused.text()]).toEqual([401, expect.stringContaining('whole broker')]);
    expect((await call('root', 'GET', 'users/made')).status).toBe(404);
    expect((await call('root', 'PUT', 'users/made', user)).status).toBe(201);
    await expect(open('made')).rejects.toThrow();
    expect((await call('deputy', 'PUT', 'permissions/%2F/made', ALL)).status).toBe(401);
    await call('root', 'PUT', 'permissions/%2F/made', { ...ALL, configure: '^made' });
    expect(await may('made', (one) => one.assertQueue('made-orders'))).toBe(true);
    expect(await may('made', (one) => one.assertQueue('other'))).toBe(false);
    expect((await call('root', 'PUT', 'users/made', user)).status).toBe(204);
    expect(await may('made', (one) => one.assertQueue('made-orders'))).toBe(true);
  });

  it('are refused with the reason where a request would have no effect', async () => {
    const topic = { exchange: 'amq.topic', ...ALL };
    for (const [path, body, reason] of [
      ['users/deputy', { password: 'other', tags: '' }, 'its own user of this name'],
      ['permissions/%2F/deputy', ALL, 'its own user of this name'],
      ['topic-permissions/%2F/deputy', topic, 'its own user of this name'],
      ['users/root%00group%3Aops', { password: 'other', tags: '' }, 'NUL'],
      ['permissions/%2F/asleep', ALL, 'cannot log in'],
      ['topic-permissions/%2F/asleep', topic, 'cannot log in'],
    ] as const) {
      const answer = await call('root', 'PUT', path, body);
      expect([answer.status, await answer.text()], path).toEqual([400, expect.stringContaining(reason)]);
    }
    const created = await call('root', 'PUT', 'users/asleep', { password: 'asleep-secret', tags: '' });
    expect(created.status).toBe(201);
    expect(await (await call('root', 'GET', 'users/asleep/permissions')).json()).toEqual([]);
  });

  it('get no login from the configuration alone', async () => {
    await expect(open('dormant')).rejects.toThrow('403');
    expect((await cli('users list')).out).not.toContain('dormant');
    await upload('root', fileOf('dormant'));
    expect(await may('dormant', (one) => one.assertQueue('awake'))).toBe(true);
  });

  it('are listed and removed by `polymq users`', async () => {
    await upload('root', fileOf('listed'));
    expect((await cli('users list')).out).toMatch(/listed .*imported from RabbitMQ.*'\/'/);
    for (const line of ['rotate listed', 'grant listed --admin'])
      expect((await cli(`users ${line}`)).error).toContain('management API');
    const connection = await open('listed');
    const closed = new Promise((resolve) => connection.once('close', resolve));
    expect(await cli('users remove listed')).toMatchObject({ code: 0 });
    await closed;
    await expect(open('listed')).rejects.toThrow('403');
    expect((await cli('users list')).out).not.toContain('listed');
  });

  it('do not come back when the user that replaced them is removed', async () => {
    await upload('root', fileOf('replaced'));
    await cli('users add replaced');
    expect((await cli('users list')).out.match(/replaced/g)).toHaveLength(1);
    expect(await cli('users remove replaced')).toMatchObject({ code: 0 });
    await expect(open('replaced')).rejects.toThrow('403');
  });

  it('never replace a user of the broker', async () => {
    const skipped = await upload('root', {
      users: [{ name: 'deputy', password: 'other' }],
      permissions: [{ user: 'deputy', ...ALL }],
      topic_permissions: [{ user: 'deputy', exchange: 'amq.topic', ...ALL }],
    });
    expect(skipped).toMatch(/^3: permission 'deputy'.*topic-permission 'deputy'.*user 'deputy'/);
    await expect(open('deputy', 'other')).rejects.toThrow('403');
    expect(await may('deputy', (one) => one.assertQueue('any'))).toBe(false);
  });

  it('are imported and changed only by an administrator of everything that they could reach', async () => {
    const file = {
      users: [{ ...login('ops'), tags: 'administrator' }],
      permissions: [{ user: 'ops', ...ALL }],
    };
    expect(await upload('deputy', file)).toContain("user 'ops'");
    await expect(open('ops')).rejects.toThrow('403');
    await upload('root', file);
    expect((await call('deputy', 'PUT', 'users/ops', { password: 'taken', tags: '' })).status).toBe(401);
    expect((await call('deputy', 'PUT', 'permissions/%2F/ops', ALL)).status).toBe(401);
    expect((await call('ops', 'PUT', 'users/ops', { password: 'new', tags: '' })).status).toBe(204);
    const connection = await open('ops', 'new');
    const closed = new Promise((resolve) => connection.once('close', resolve));
    expect((await call('root', 'DELETE', 'users/ops')).status).toBe(204);
    await closed;
  });
});
