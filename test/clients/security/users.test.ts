import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SQS } from '@aws-sdk/client-sqs';
import { connect } from 'amqplib';
import { Kafka, logLevel } from 'kafkajs';
import { connectAsync, type IClientOptions } from 'mqtt';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { runCli } from '../../support/broker/cli.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { startServer, urlOf, useServer, type ServerOptions } from '../../support/broker/server.ts';
import { User } from '../teams/teams.ts';
import { attempt, ENTRANCES, type Person } from './entrances.ts';

const ROOT = { name: 'root', password: 'root-secret' };
const authentication = { enable: true, metrics: true, users: [{ ...ROOT, admin: true }] };
const SOME = ENTRANCES.filter(({ name }) =>
  /^(admin API|SQS|SNS|Pub.Sub|AMQP|Kafka SCRAM-512|Service Bus|MQTT)$/.test(name),
);

const cli = (running: RunningBroker, line: string, token = 'root~root-secret') =>
  runCli(running, [...line.split(' '), '--token', token]);

async function issue(running: RunningBroker, line: string): Promise<Person> {
  const { out, error } = await cli(running, `users ${line} --json`);
  expect(error).toBe('');
  const { user, secret } = JSON.parse(out) as Json<'UserWithSecret'>;
  return { ...secret!, name: user.name };
}

async function outcomes(running: RunningBroker, person: Person): Promise<string> {
  return [...new Set(await Promise.all(SOME.map((one) => attempt(running, one, person))))].join();
}

async function device(running: RunningBroker, { name, password }: typeof ROOT, options: IClientOptions = {}) {
  const client = await connectAsync(urlOf(running, 'mqtt').replace('http', 'mqtt'), {
    username: name,
    password,
    protocolVersion: 5,
    reconnectPeriod: 0,
    ...options,
  });
  onTestFinished(() => void client.end(true));
  const closed = new Promise<void>((resolve) => client.on('error', () => undefined).once('close', resolve));
  return { client, closed };
}

async function start(options: ServerOptions): Promise<RunningBroker> {
  const running = await startServer({ config: { authentication }, ...options });
  onTestFinished(() => running.stop(0));
  return running;
}

describe('users', { timeout: 120_000 }, () => {
  const server = useServer({ config: { authentication } });

  it('work at once, and lose their connections when they are removed', async () => {
    const ann = await issue(server(), 'add ann --admin');
    expect(await outcomes(server(), ann)).toBe('in');
    const amqp = await connect(`amqp://ann:${ann.password}@127.0.0.1:${server().address('amqp').port}`);
    const amqpClosed = new Promise((resolve) => amqp.on('error', () => undefined).once('close', resolve));
    const { closed } = await device(server(), ann, { clientId: 'kept', clean: false, protocolVersion: 4 });
    await cli(server(), 'users remove ann');
    await Promise.all([amqpClosed, closed]);
    await device(server(), ROOT, { clientId: 'kept' });
    await issue(server(), 'add ann --admin');
    expect(await outcomes(server(), ann)).toBe('refused');
  });

  it('have their deliveries named when they are removed and added again', async () => {
    const { password } = await issue(server(), 'add carl --admin');
    const carl = new User(server, { name: 'carl', password });
    const value = { 'src-uri': 'amqp://', 'src-queue': 'a', 'dest-uri': 'amqp://', 'dest-queue': 'b' };
    await carl.api('POST resources/amqp-shovel', { name: 'mover', value });
    await carl.api('POST resources/route', { name: 'feed', from: 'sqs.carl-a', to: 'sqs.carl-b' });
    const { out } = await cli(server(), 'users remove carl');
    expect(out).toMatch(/route +feed +paused/);
    expect(out).toMatch(/amqp-shovel +\S*mover +paused/);
    expect((await cli(server(), 'users add carl --admin')).error).toMatch(/warning: .*route feed/);
  });

  it.each([
    ['one', 'amqp.shop.*', '/shop'],
    ['dotted', 'amqp.a%2Eb.*', '/a.b'],
    ['both', 'amqp.shop.* --read amqp.default.* --write amqp.default.* --manage amqp.default.*', ''],
  ])('get a URI with their virtual host: %s', async (name, rights, path) => {
    const { out } = await cli(
      server(),
      `users add ${name} --read ${rights} --write ${rights} --manage ${rights} --json`,
    );
    const uri = (JSON.parse(out) as Json<'UserWithSecret'>).secret!.clients['AMQP']!;
    expect(new URL(uri).pathname).toBe(path);
    const connection = await connect(uri);
    onTestFinished(() => connection.close());
    await (await connection.createChannel()).assertQueue('orders');
  });

  it.each(['revoke NAME --write mqtt.door', 'remove NAME'])(
    'leave no will after `users %s`',
    async (line) => {
      const owner = await issue(server(), `add ${line.slice(0, 6)}d --write mqtt.door`);
      const { client: watcher } = await device(server(), ROOT);
      const first = new Promise((resolve) => watcher.once('message', (_, body) => resolve(String(body))));
      await watcher.subscribeAsync('door');
      const leaving = [];
      for (const person of [owner, ROOT])
        leaving.push(await device(server(), person, { will: { topic: 'door', payload: person.name } }));
      expect((await cli(server(), `users ${line.replace('NAME', owner.name)}`)).code).toBe(0);
      for (const { client, closed } of leaving) {
        client.stream.end();
        await closed;
      }
      expect(await first).toBe('root');
    },
  );

  it('are changed only by administrators, who get a clear error for a mistake', async () => {
    const { token } = await issue(server(), 'add wide --read * --write *');
    for (const line of [
      'users list',
      'users add x',
      'users grant wide --admin',
      'users rotate wide',
      'users remove wide',
      'audit',
    ])
      expect((await cli(server(), line, token)).error).toContain('Access denied');
    const mistakes = {
      'add wide': 'already exists',
      'remove root': 'declared in the configuration',
      'rotate nobody': 'does not exist',
      'revoke wide --read sqs.a': 'no such pattern',
      'add a~b': 'letters',
      'add x --read sqs\\.a': 'backslashes',
    };
    for (const [line, error] of Object.entries(mistakes))
      expect((await cli(server(), `users ${line}`)).error).toContain(error);
  });

  it('act on the AWS port only as the key that has signed', async () => {
    const { signingKey } = await issue(server(), 'add signer');
    const sqs = new SQS({
      endpoint: urlOf(server(), 'aws'),
      region: 'us-east-1',
      maxAttempts: 1,
      credentials: { accessKeyId: 'signer', secretAccessKey: signingKey },
    });
    onTestFinished(() => sqs.destroy());
    sqs.middlewareStack.add(
      (next) => (call) => {
        const { headers } = call.request as { headers: { authorization: string } };
        headers.authorization = headers.authorization.replace('Credential=', 'Credential=root/, Credential=');
        return next(call);
      },
      { step: 'deserialize' },
    );
    await expect(sqs.createQueue({ QueueName: 'unsigned' })).rejects.toThrow('has not signed');
  });

  it('who may read a Kafka topic have the group of their own name, and no other', async () => {
    const { password } = await issue(server(), 'add reader --read kafka.prices');
    const admin = new Kafka({
      brokers: [`127.0.0.1:${server().address('kafka').port}`],
      sasl: { mechanism: 'plain', username: 'reader', password },
      logLevel: logLevel.NOTHING,
      connectionTimeout: 60_000,
      retry: { retries: 0 },
    }).admin();
    onTestFinished(() => admin.disconnect());
    await admin.connect();
    await admin.listTopics();
    expect(await admin.fetchOffsets({ groupId: 'reader' })).toEqual([]);
    await expect(admin.fetchOffsets({ groupId: 'other' })).rejects.toThrow(/authorized|coordinator/);
  });

  it('need a right for the metrics', async () => {
    const { token } = await issue(server(), 'add prometheus --read polymq.metric');
    const status = async (authorization: string) =>
      (await fetch(`${urlOf(server(), 'api')}/metrics`, { headers: { authorization } })).status;
    expect([await status(''), await status(token)]).toEqual([401, 403]);
    await cli(server(), 'users grant prometheus --read polymq.metrics');
    expect(await status(token)).toBe(200);
  });

  it('appear in the audit log with their address and without their secrets', async () => {
    const eve = await issue(server(), 'add eve');
    await outcomes(server(), {
      name: 'eve',
      password: 'mistyped',
      token: 'eve~mistyped',
      signingKey: 'mistyped',
    });
    await outcomes(server(), eve);
    await cli(server(), 'users grant eve --admin');
    await outcomes(server(), eve);
    await cli(server(), 'users list', `${eve.password}~eve`);
    const { out } = await cli(server(), 'audit --json --max 1000');
    const entries = out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Json<'AuditEntry'>);
    for (const type of ['login', 'login-failed', 'denied', 'resource']) {
      const own = entries.filter((one) => one.type === type && one.user === 'eve');
      expect
        .soft(new Set(own.map(({ protocol, address }) => `${protocol} ${address}`)), type)
        .toEqual(new Set(SOME.map(({ listeners }) => `${listeners[0]} 127.0.0.1`)));
    }
    expect(entries.find(({ type }) => type === 'user')).toMatchObject({
      user: 'root',
      detail: 'change eve +admin',
    });
    expect(out + (await cli(server(), 'users list --json')).out).not.toMatch(
      new RegExp(`mistyped|${eve.password}|${eve.signingKey}|v1\\.`),
    );
  });

  it('keep their old secret until the overlap ends', async () => {
    const clock = new ManualClock(Date.now());
    const running = await start({ clock, alone: true });
    const old = await issue(running, 'add shop --admin');
    const { client, closed } = await device(running, old);
    const fresh = await issue(running, 'rotate shop --overlap 30s');
    expect([await outcomes(running, old), await outcomes(running, fresh), client.connected]).toEqual([
      'in',
      'in',
      true,
    ]);
    clock.advance(30_000);
    await closed;
    expect([await outcomes(running, old), await outcomes(running, fresh)]).toEqual(['refused', 'in']);
  });

  it('survive a backup, a restart and a reset, and are never ignored', async () => {
    const { token, password } = await issue(server(), 'add kept --admin');
    const file = join(folderWith({}), 'backup');
    const options = { folder: `${file}.store`, connectors: [], alone: true };
    await cli(server(), `backup ${file}`);
    expect(readFileSync(file, 'latin1')).not.toContain(password);
    expect((await runCli(server(), ['store', 'import', file, '--store-path', options.folder])).error).toBe(
      '',
    );
    await expect(startServer(options)).rejects.toThrow('The store has users');
    const running = await start({ ...options, config: { authentication, testApi: { enable: true } } });
    await running.testApi!.reset({});
    expect((await cli(running, 'users list', token)).out).toContain('kept');
    await cli(running, 'users remove kept');
    await running.testApi!.reset({});
    expect((await cli(running, 'users list', token)).error).toContain('not valid');
  });

  it('without a right to any topic can neither hold a client id nor fill the session limit', async () => {
    const running = await start({
      connectors: ['mqtt'],
      alone: true,
      // Isolated users have separate client ids anyway.
      config: {
        authentication,
        authorization: { isolateUsers: false },
        connectors: { mqtt: { maxSessions: 1 } },
      },
    });
    const idle = await issue(running, 'add idle --write sqs.*');
    await expect(
      device(running, idle, { clientId: 'pump', clean: false, protocolVersion: 4 }),
    ).rejects.toThrow('Not authorized');
    await device(running, idle, { clientId: 'other' });
    const { closed } = await device(running, idle, { clientId: 'pump' });
    await device(running, ROOT, { clientId: 'pump' });
    await closed;
    await expect(device(running, idle, { clientId: 'pump' })).rejects.toThrow('Not authorized');
  });
});
