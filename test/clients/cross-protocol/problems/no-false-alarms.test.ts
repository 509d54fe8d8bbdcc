// What looks like a problem and is none. Each test looks at every sample.
import { connect } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Recent } from '../../../../src/core/ports/setbacks.ts';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { amqp, type AmqpClient } from '../../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../../support/uniform-clients/amqp10.ts';
import type { Protocol } from '../../../support/uniform-clients/client.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { MqttConnection } from '../../../support/uniform-clients/mqtt-connection.ts';
import { mqtt } from '../../../support/uniform-clients/mqtt.ts';
import { native } from '../../../support/uniform-clients/native.ts';
import { pubSub } from '../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../support/uniform-clients/service-bus.ts';
import { sns } from '../../../support/uniform-clients/sns.ts';
import { sqs, sqsFifo } from '../../../support/uniform-clients/sqs.ts';
import { stomp } from '../../../support/uniform-clients/stomp.ts';
import { startServer } from '../../../support/broker/server.ts';
import { classicMember, consumerMember, shareMember, type GroupMember } from './group-members.ts';
import { bodies, LEASE_MS, take, useScenes } from './scene.ts';

const newScene = useScenes();
const HOUR_MS = 3_600_000;

async function open(protocol: Protocol, count: number, options: object = {}, consuming: object = {}) {
  const scene = newScene();
  const client = await scene.connect(protocol);
  await client.create(scene.name, { leaseMs: 60_000, ...options });
  await client.send(scene.name, bodies(count, { key: protocol === amqp ? undefined : 'k' }));
  return { scene, client, consumer: await client.consume(scene.name, { prefetch: 0, ...consuming }) };
}

describe('a long job', () => {
  it.each([sqsFifo, pubSub])(
    'that renews its lease in an ordered group of $name, even after two failures',
    async (protocol) => {
      const { scene, consumer } = await open(protocol, 3, { isOrdered: true });
      for (let i = 0; i < 2; i++) await consumer.release(await take(consumer, 1));
      const held = await take(consumer, 1);
      expect(await scene.steps(8, () => consumer.postpone!(held, 60_000))).toEqual([]);
    },
  );

  it("that renews its session's lock", async () => {
    const { scene, consumer } = await open(
      serviceBus,
      3,
      { settings: { requiresSession: true } },
      { session: 'k' },
    );
    await take(consumer, 1);
    const { receiver } = consumer as unknown as { receiver: { renewSessionLock(): Promise<Date> } };
    expect(await scene.steps(8, () => receiver.renewSessionLock())).toEqual([]);
  });

  it('that renews its lock in a share group', async () => {
    const { scene } = await open(kafka, 3);
    const member = await scene.shareMember('app', { 'share.record.lock.duration.ms': '60000' });
    expect(await member.fetch()).toBe('0-2#1');
    const renew = async () => expect(await member.ack(0, 2, 'renew')).toBe('NONE');
    expect(await scene.steps(8, renew)).toEqual([]);
  });

  it("within its queue's visibility timeout", async () => {
    const { scene, consumer } = await open(sqsFifo, 3, { leaseMs: HOUR_MS });
    await take(consumer, 1);
    expect(await scene.steps(8)).toEqual([]);
  });

  it('without a deadline, while nothing waits', async () => {
    const { scene, consumer } = await open(amqp, 1, {}, { prefetch: 1 });
    await take(consumer, 1);
    expect(await scene.steps(8)).toEqual([]);
  });

  it('beside short ones of the same consumer', async () => {
    const { scene, consumer } = await open(amqp, 20, {}, { prefetch: 2 });
    await take(consumer, 1);
    expect(await scene.steps(8, async () => consumer.ack(await take(consumer, 1)))).toEqual([]);
  });

  it('without a deadline, once its queue has seen one end, until it takes twice as long', async () => {
    const { scene, consumer } = await open(amqp, 4, {}, { prefetch: 1 });
    const first = await take(consumer, 1);
    await scene.steps(5);
    await consumer.ack(first);
    expect(await scene.steps(9)).toEqual([]);
    expect((await scene.steps(3)).at(-1)).toMatchObject({ code: 'consumer-stalled' });
  });
});

describe('a retry loop', () => {
  it.each([native, sqs, sqsFifo])('that succeeds after some delays, in $name', async (protocol) => {
    const { scene, consumer } = await open(protocol, 1);
    let held = await take(consumer, 1);
    const seen = await scene.steps(7, async () => {
      await consumer.postpone!(held, LEASE_MS);
      await scene.jump(LEASE_MS + 1_000);
      held = await take(consumer, 1);
    });
    expect(seen).toEqual([]);
  });

  it('that a delivery limit will end', async () => {
    const { scene, consumer } = await open(serviceBus, 1, { settings: { maxDeliveryCount: 100 } });
    let held = await take(consumer, 1);
    const seen = await scene.steps(12, async () => {
      await consumer.release(held);
      held = await take(consumer, 1);
    });
    expect(seen).toEqual([]);
  });
});

it('a batch that is read once an hour, from its second hour until it is overdue', async () => {
  const { scene, client, consumer } = await open(sqs, 2);
  await scene.step();
  expect(await scene.step(HOUR_MS)).toMatchObject([{ code: 'no-consumer' }]);
  for (let hour = 0; hour < 2; hour++) {
    await consumer.ack(await take(consumer, 2));
    await client.send(scene.name, bodies(2));
    expect([...(await scene.steps(3)), ...(await scene.step(HOUR_MS))]).toEqual([]);
  }
  expect(await scene.step(HOUR_MS)).toMatchObject([{ code: 'no-consumer' }]);
});

it.each([
  ['is shrinking', 1],
  ['is steady', 5],
  ['grows by no more than chance', 6],
])('a backlog that %s', async (_, sent) => {
  const { scene, client, consumer } = await open(native, 100);
  const seen = await scene.steps(8, async () => {
    await client.send(scene.name, bodies(sent));
    await consumer.ack(await take(consumer, 5));
  });
  expect(seen).toEqual([]);
});

it('a rejection, a purge, and a time to live in a queue that nobody works on', async () => {
  const { scene, client, consumer } = await open(amqp, 3);
  await consumer.reject!(await take(consumer, 1));
  await scene.api.call('POST', `queues/${amqp.channelOf(scene.name)}/purge`, {});
  await client.send(scene.name, bodies(2, { ttlMs: 1_000 }));
  expect(await scene.steps(2)).toEqual([]);
});

it('a rolling restart of consumers that each leave a message unfinished', async () => {
  const { scene } = await open(amqp, 20);
  let client = await scene.connect(amqp);
  const seen = await scene.steps(8, async () => {
    await client.close();
    client = await scene.connect(amqp);
    const consumer = await client.consume(scene.name, { prefetch: 2 });
    await consumer.ack(await take(consumer, 1));
  });
  expect(seen).toEqual([]);
});

it("a lag that is only a transaction's marker", async () => {
  const scene = newScene();
  const client = await scene.connect(kafka);
  await client.create(scene.name);
  const transaction = await client.begin();
  await transaction.send(scene.name, bodies(1));
  await transaction.commit();
  const consumer = await client.consume(scene.name, { group: scene.name });
  await consumer.ack(await take(consumer, 1));
  expect(await scene.api.get('kafka-group', scene.name)).toMatchObject({ stats: { lag: 1 } });
  expect(await scene.steps(8)).toEqual([]);
});

describe('clients that come and go:', () => {
  it.each([amqp, amqp10, stomp, mqtt, kafka, serviceBus, sqs])(
    'short-lived ones of $name',
    async (protocol) => {
      const scene = newScene();
      let count = 0;
      const seen = await scene.steps(4, async () => {
        const client = await scene.connect(protocol);
        await client.create(scene.name);
        if (count++ % 2 === 0) await client.close();
        else client.cut();
      });
      expect(seen).toEqual([]);
    },
  );

  it('health probes, also in the wrong protocol', async () => {
    const scene = newScene();
    const probe = async (listener: string, request: string): Promise<void> => {
      const socket = connect(scene.port(listener), '127.0.0.1').on('error', () => undefined);
      await new Promise((resolve) => socket.once('close', resolve).resume().end(request));
    };
    const probes = ['amqp', 'stomp', 'mqtt', 'kafka', 'aws'].flatMap((listener) =>
      ['', 'GET /health HTTP/1.1\r\nHost: broker\r\n\r\n\0'].map((request) => () => probe(listener, request)),
    );
    expect(await scene.steps(4, () => Promise.all(probes.map((run) => run())))).toEqual([]);
  });

  it('AMQP clients that ask whether a queue exists, or stand by for an exclusive one', async () => {
    const scene = newScene();
    const owner = await scene.connect(amqp);
    await owner.channel.assertQueue(`${scene.name}-lock`, { exclusive: true });
    await owner.create(scene.name);
    await owner.channel.consume(scene.name, () => undefined, { exclusive: true });
    const refused = async (code: string, ask: (channel: AmqpClient['channel']) => Promise<unknown>) =>
      expect(ask((await scene.connect(amqp)).channel)).rejects.toThrow(code);
    const seen = await scene.steps(4, async () => {
      await refused('404', (channel) => channel.checkQueue('absent'));
      await refused('405', (channel) => channel.assertQueue(`${scene.name}-lock`, { exclusive: true }));
      await refused('403', (channel) => channel.consume(scene.name, () => undefined));
    });
    expect(seen).toEqual([]);
  });

  it('MQTT devices that each replace their own connection once', async () => {
    const scene = newScene();
    let count = 0;
    const seen = await scene.steps(4, async () => {
      const options = { clientId: `device-${++count}` };
      await MqttConnection.open(scene, options);
      await (await MqttConnection.open(scene, options)).close();
    });
    expect(seen).toEqual([]);
  });

  it.each([
    ['classic', classicMember(null)],
    ['consumer', consumerMember],
    ['share', shareMember],
  ])("a rolling restart of a %s group's members", async (_, start) => {
    const scene = newScene();
    await scene.api.create('kafka-topic', { name: scene.name });
    let member: GroupMember | undefined;
    const seen = await scene.steps(6, async () => {
      await member?.leave();
      member = await start(scene, 'app');
      await member.join();
    });
    expect(seen).toEqual([]);
  });

  it.each([
    ['classic', classicMember(null)],
    ['consumer', consumerMember],
    ['share', shareMember],
  ])('a job that joins a %s group for each run, on one connection', async (_, start) => {
    const scene = newScene();
    await scene.api.create('kafka-topic', { name: scene.name });
    const member = await start(scene, 'job');
    expect(await scene.steps(6, () => member.join().then(() => member.leave()))).toEqual([]);
  });

  it('a consumer group that is scaled up and down', async () => {
    const scene = newScene();
    await scene.api.create('kafka-topic', { name: scene.name });
    const members: GroupMember[] = [];
    const up = await scene.steps(5, async () => {
      members.unshift(await consumerMember(scene, 'app'));
      await members[0]!.join();
    });
    expect([up, await scene.steps(5, () => members.pop()!.leave())]).toEqual([[], []]);
  });
});

describe('a rolling restart of brokers', () => {
  const CONNECTED = [native, amqp, amqp10, stomp, mqtt, kafka, serviceBus];

  // A node forgets its findings when it stops, so this looks at what would lead to them.
  it('blames no client and no member for a stop', async () => {
    const connectors = { stomp: { enable: true }, kafka: { groupInitialRebalanceDelayMs: 0 } };
    const server = await startServer({ config: { connectors } });
    onTestFinished(() => server.stop());
    const noted = vi.spyOn(Recent.prototype, 'note');
    for (const protocol of CONNECTED) {
      const client = await protocol.connect({ port: (listener) => server.address(listener).port });
      onTestFinished(() => client.cut());
      const name = `restart-${CONNECTED.indexOf(protocol)}`;
      await client.create(name);
      await client.send(name, bodies(1));
      await take(await client.consume(name, { group: name }), 1);
    }
    await server.stop(0);
    expect(noted.mock.calls).toEqual([]);
  });

  it('blames no client that is sent to another node again and again', async () => {
    const scene = newScene();
    const seen = await scene.steps(4, async () => {
      for (const protocol of [amqp, amqp10, stomp, mqtt]) await scene.connect(protocol);
      const { connections } = await scene.api.call<Json<'ConnectionList'>>('GET', 'connections');
      const open = connections.filter(({ protocol }) => /amqp|stomp|mqtt/i.test(protocol));
      expect(open.length).toBeGreaterThanOrEqual(4);
      for (const { id } of open) await scene.api.call('DELETE', `connections/${id}`);
    });
    expect(seen).toEqual([]);
  });
});

it('messages that no subscriber has asked for', async () => {
  const scene = newScene();
  const [ofAmqp, ofMqtt, ofSns] = [
    await scene.connect(amqp),
    await scene.connect(mqtt),
    await scene.connect(sns),
  ];
  await ofSns.create(scene.name, { filter: { kind: 'wanted' } });
  const seen = await scene.steps(4, async () => {
    ofAmqp.channel.publish('amq.direct', scene.name, Buffer.from('unrouted'));
    await ofAmqp.channel.checkExchange('amq.direct');
    await ofMqtt.send(scene.name, bodies(1));
    await ofSns.send(scene.name, bodies(1));
  });
  expect(seen).toEqual([]);
});
