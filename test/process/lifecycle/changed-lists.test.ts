import { Agent } from 'node:http';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { SQS } from '@aws-sdk/client-sqs';
import { connect } from 'amqplib';
import { connectAsync } from 'mqtt';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { attempt, ENTRANCES } from '../../clients/security/entrances.ts';
import {
  EVERY_LISTENER,
  spawnBroker,
  UNOPTIMIZED,
  type BrokerProcess,
} from '../../support/broker/process.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { mountSecret } from '../../support/harness/mounted-secret.ts';
import { logInWithPlain, logInWithScram } from '../../support/protocol-helpers/kafka-logins.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { LinkClient, plainLogin } from '../../support/protocol-helpers/amqp10-links.ts';

const ROOT = { name: 'root', password: 'root-secret', admin: true };
const NAMES = ['kept', 'removed', 'changed', 'added'];
const LISTED_ENTRANCES = ENTRANCES.filter(({ name }) =>
  /^(SQS|SNS|AMQP|STOMP|Kafka (PLAIN|SCRAM)|Service Bus|MQTT)/.test(name),
);

const person = (name: string, password = `${name}-secret`) => ({
  name,
  password,
  signingKey: password,
  token: password,
});
type Person = ReturnType<typeof person>;

function listsOf(people: readonly Person[]): object {
  const users = people.map(({ name, password }) => ({ name, password }));
  return {
    amqp: { users },
    kafka: { users },
    mqtt: { users },
    aws: { credentials: users.map((one) => ({ accessKeyId: one.name, secretAccessKey: one.password })) },
    serviceBus: { keys: users.map(({ name, password }) => ({ name, key: password })) },
  };
}

/** Opens one connection with each protocol that has a list. Returns a function that names those which are still open. */
async function connectEverywhere(broker: BrokerProcess, { name, password }: Person): Promise<() => string[]> {
  const open = new Set<string>();
  const follow = (protocol: string, stream: Pick<Duplex, 'once'>, close: () => unknown): void => {
    open.add(protocol);
    stream.once('close', () => open.delete(protocol));
    onTestFinished(async () => {
      if (open.has(protocol)) await close();
    });
  };
  const amqp = await connect(`amqp://${name}:${password}@127.0.0.1:${broker.port('amqp')}`);
  follow('amqp', amqp.on('error', () => undefined) as never, () => amqp.close());
  const mqtt = await connectAsync(`mqtt://${name}:${password}@127.0.0.1:${broker.port('mqtt')}`, {
    reconnectPeriod: 0,
  });
  follow('mqtt', mqtt.on('error', () => undefined).stream, () => mqtt.end(true));
  for (const [protocol, logIn] of Object.entries({ plain: logInWithPlain, scram: logInWithScram })) {
    const wire = await KafkaWireClient.connect(broker.port('kafka'));
    expect((await logIn(wire, name, password)).errorCode).toBe(0);
    open.add(protocol);
    void wire.closed.then(() => open.delete(protocol));
    onTestFinished(() => void wire.close());
  }
  const { wire } = await LinkClient.connect(broker.port('service-bus'), plainLogin(name, password));
  follow('service-bus', wire.stream, () => wire.stream.destroy());
  const httpAgent = new Agent({ keepAlive: true });
  const credentials = { accessKeyId: name, secretAccessKey: password };
  const endpoint = `http://127.0.0.1:${broker.port('aws')}`;
  await new SQS({ endpoint, region: 'us-east-1', credentials, requestHandler: { httpAgent } }).listQueues({});
  const socket = await vi.waitUntil(() => Object.values(httpAgent.freeSockets).flat()[0]);
  follow('aws', socket, () => httpAgent.destroy());
  return () => [...open];
}

describe.skipIf(process.platform === 'win32').each([
  ['without users', undefined],
  ['with users', { users: [ROOT, ...NAMES.map((name) => ({ name, admin: true }))] }],
])("a protocol's own list on a broker %s", { timeout: 180_000 }, (_title, authentication) => {
  const folder = temporaryFolder();
  const secret = join(folder.path, 'secret');
  const first = ['kept', 'removed', 'changed'].map((name) => person(name));
  let broker: BrokerProcess;

  const write = (people: readonly Person[]): void =>
    mountSecret(secret, { 'polymq.yaml': { authentication, connectors: listsOf(people) } });

  /** Resolves with the lines that the broker has logged since. */
  async function update(people: readonly Person[]) {
    const before = broker.lines.length;
    write(people);
    process.kill(broker.pid, 'SIGHUP');
    const isDone = () => broker.lines.slice(before).some(({ message }) => message === 'reloaded');
    await vi.waitUntil(isDone, { timeout: 60_000, interval: 5 });
    return broker.lines.slice(before);
  }

  async function outcomesOf(who: Person): Promise<string[]> {
    const addresses = [...broker.addresses].map(([name, address]) => ({ name, ...address }));
    const open = LISTED_ENTRANCES.filter(({ listeners }) =>
      listeners.some((one) => broker.addresses.has(one)),
    );
    return [...new Set(await Promise.all(open.map((one) => attempt({ addresses }, one, who))))];
  }

  beforeAll(async () => {
    write(first);
    broker = await spawnBroker({
      folder: join(folder.path, 'store'),
      nodeFlags: UNOPTIMIZED,
      environment: {
        ...EVERY_LISTENER,
        POLYMQ_CONFIG: join(secret, 'polymq.yaml'),
        SECURITY_AUTO_RELOAD: '0',
        SECURITY_AUDIT_LOG: 'true',
      },
    });
  }, 120_000);
  afterAll(async () => {
    await broker.kill();
    folder.remove();
  });

  it('takes a change at the reload, and closes only the connections whose entry is gone', async () => {
    const [kept, ...gone] = await Promise.all(first.map((one) => connectEverywhere(broker, one)));
    const all = kept!();
    const lines = await update([person('kept'), person('changed', 'new-secret'), person('added')]);
    await expect.poll(() => gone.flatMap((stillOpen) => stillOpen()), { timeout: 30_000 }).toEqual([]);
    expect(kept!()).toEqual(all);
    expect(await outcomesOf(person('removed'))).toEqual(['refused']);
    expect(await outcomesOf(person('changed', 'new-secret'))).toEqual(['in']);
    expect(await outcomesOf(person('added'))).toEqual(['in']);
    expect(lines.map((line) => line['detail']).filter((detail) => /mqtt/.test(String(detail)))).toEqual([
      'remove removed from the list of mqtt',
      'change changed in the list of mqtt',
      'add added to the list of mqtt',
    ]);
    expect(JSON.stringify(lines)).not.toMatch(/need a restart|-secret/);
  });

  it('keeps its port closed when its last entry is removed', async () => {
    expect(JSON.stringify(await update([]))).toContain('need a restart');
    expect(await outcomesOf(person('kept'))).toEqual(['refused']);
  });
});
