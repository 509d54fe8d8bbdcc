import { connect, connectAsync, type IClientOptions, type MqttClient } from 'mqtt';
import { expect } from 'vitest';
import { of } from '../../../src/transport/amqp10/types/value.ts';
import { LinkClient, plainLogin } from '../../support/protocol-helpers/amqp10-links.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import type { Subscription } from '../../support/protocol-helpers/native-streams.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { ADMIN, ask, createResource } from '../http.ts';

const USERS = ['north', 'south', 'viewer'] as const;
type User = (typeof USERS)[number];

const SOON = { timeout: 30_000 };
const SHARE = '$share/jobs/jobs/#';
const JOBS = ['1', '2', '3', '4', '5', '6'];
const GROUP = { Channel: 'orders', Group: 'workers' };
const DURABLE_LINK = { name: 'audit', expiryPolicy: 'never' };

/** What users have stored, alone and together, on a broker that did not isolate them. None has a right to a group. */
export class SharedUsersSample implements Carried {
  readonly name = 'users who were not isolated';
  passwords: Record<string, string> = {};

  async fill(portOf: PortOf): Promise<void> {
    const own = ['amqp.default.*'];
    for (const name of USERS) {
      const rights = { read: ['mqtt.#', 'orders', 'news', ...own], write: own, manage: own };
      const added = await ask(portOf, ['api', 'POST /api/v1/users', { name, ...rights }]);
      this.passwords[name] = (added as { secret: { password: string } }).secret.password;
    }
    // An isolated user's new session could not have this client id.
    await this.#withDevice(portOf, ['north', 'meter~1'], (client) =>
      client.subscribeAsync('meters/+', { qos: 1 }),
    );
    for (const user of ['north', 'south'] as const)
      await this.#withDevice(portOf, [user, user], (client) => client.subscribeAsync(SHARE, { qos: 1 }));
    await publish(portOf, 'meters/1', ['waiting']);
    await publish(portOf, 'jobs/a', JOBS);

    await this.#readDurableStomp(portOf);
    const sender = await logInToStomp(portOf, ADMIN.name, ADMIN.password);
    await sender.call('SEND', ['destination:/topic/prices', 'persistent:true'], 'waiting');
    sender.socket.destroy();

    await createResource(portOf, 'native-log', { name: 'orders' });
    await append(portOf, 2);
    await this.#readStored(portOf, [1, 2]);
    await append(portOf, 1);
  }

  async takeSome(portOf: PortOf): Promise<void> {
    await this.#withDevice(portOf, ['north', 'meter~1'], (_, got) =>
      expect.poll(() => got, SOON).toEqual(['waiting']),
    );
    await this.#expectSharedJobs(portOf);
    await this.#readDurableStomp(portOf, 'waiting');
    await this.#readStored(portOf, [3]);
    await this.#withNative(portOf, 'north', async (north) => {
      const events = north.listen({ Channel: 'news', Group: 'workers' });
      await expect.poll(() => sendNews(portOf).then(() => events.events.length), SOON).toBeGreaterThan(0);
      events.cancel();
    });
    // A join does not wait until its claim on the group is stored, so a restart could overtake that. This change follows the claim.
    await ask(portOf, ['api', 'PATCH /api/v1/users/viewer', { grant: { read: ['marker'] } }]);
  }

  async takeRest(portOf: PortOf): Promise<void> {
    await publish(portOf, 'jobs/a', JOBS);
    await this.#withDevice(portOf, ['viewer', 'viewer'], (client) =>
      expect(client.subscribeAsync(SHARE, { qos: 1 })).rejects.toThrow('Not authorized'),
    );
    await this.#expectSharedJobs(portOf);

    await append(portOf, 1);
    await this.#withNative(portOf, 'south', async (south) => {
      // Both groups are still north's, although none of its clients is connected.
      for (const refused of [south.subscribe(GROUP), south.listen({ Channel: 'news', Group: 'workers' })])
        expect((await refused.ended).details).toContain('grant Read on polymq.group.workers');
      await ask(portOf, ['api', 'PATCH /api/v1/users/south', { grant: { read: ['polymq.group.workers'] } }]);
      await expectSequences(south.subscribe(GROUP), [4]);
    });
    await append(portOf, 1);
    await this.#withNative(portOf, 'north', (north) => expectSequences(north.subscribe(GROUP), [5]));
  }

  /** Each job reaches one of the two members. A last one for each session shows that no copy is on its way. */
  #expectSharedJobs(portOf: PortOf): Promise<void> {
    return this.#withDevice(portOf, ['north', 'north'], (north, first) =>
      this.#withDevice(portOf, ['south', 'south'], async (south, second) => {
        for (const client of [north, south]) {
          await client.subscribeAsync(SHARE, { qos: 1 });
          await client.subscribeAsync('last', { qos: 1 });
        }
        await publish(portOf, 'last', ['last']);
        await expect.poll(() => [...first, ...second].sort(), SOON).toEqual([...JOBS, 'last', 'last']);
        // The answer follows the acknowledgements.
        for (const client of [north, south]) await client.unsubscribeAsync('last');
      }),
    );
  }

  /** Reads from north's group, from south's own position, and from north's durable AMQP 1.0 subscription. */
  async #readStored(portOf: PortOf, sequences: readonly number[]): Promise<void> {
    await this.#withNative(portOf, 'north', (north) => expectSequences(north.subscribe(GROUP), sequences));
    await this.#withNative(portOf, 'south', (south) =>
      expectSequences(south.subscribe({ Channel: 'orders' }), sequences),
    );
    const client = await LinkClient.connect(portOf('amqp'), {
      ...plainLogin('north', this.passwords['north']!),
      containerId: 'reports',
    });
    const properties = { 'x-opt-kubemq-start': of.string('first') };
    const link = await client.receiver('events-store/orders', { ...DURABLE_LINK, properties });
    expect((await link.take(sequences.length)).map(({ text }) => text)).toEqual(sequences.map(() => 'order'));
    expect(await link.drain()).toEqual([]);
    await link.close();
    client.wire.stream.destroy();
  }

  async #withDevice(
    portOf: PortOf,
    [username, clientId]: readonly [User, string],
    use: (client: MqttClient, received: string[]) => Promise<unknown>,
  ): Promise<void> {
    const client = connect(mqttUrl(portOf), {
      ...MQTT_5,
      username,
      password: this.passwords[username]!,
      clientId,
      clean: false,
      properties: { sessionExpiryInterval: 86_400 },
    });
    const received: string[] = [];
    client.on('message', (_, body) => received.push(String(body)));
    await new Promise((resolve, reject) => client.once('connect', resolve).once('error', reject));
    await use(client, received).finally(() => client.endAsync());
  }

  async #withNative(portOf: PortOf, user: User, use: (client: NativeClient) => Promise<void>): Promise<void> {
    const client = nativeClient(portOf, user, this.passwords[user]!);
    await use(client).finally(() => client.close());
  }

  async #readDurableStomp(portOf: PortOf, ...bodies: string[]): Promise<void> {
    const stomp = await logInToStomp(portOf, 'north', this.passwords['north']!);
    const headers = ['destination:/topic/prices', 'id:prices', 'durable:true', 'auto-delete:false'];
    const frames = [await stomp.call('SUBSCRIBE', headers)];
    while (frames.length <= bodies.length) frames.push(await stomp.next());
    expect(frames.filter(({ command }) => command !== 'RECEIPT').map(({ body }) => String(body))).toEqual(
      bodies,
    );
    stomp.socket.destroy();
  }
}

const MQTT_5: IClientOptions = { protocolVersion: 5, reconnectPeriod: 0 };
const mqttUrl = (portOf: PortOf): string => `mqtt://127.0.0.1:${portOf('mqtt')}`;

async function publish(portOf: PortOf, topic: string, bodies: readonly string[]): Promise<void> {
  const client = await connectAsync(mqttUrl(portOf), {
    ...MQTT_5,
    username: ADMIN.name,
    password: ADMIN.password,
  });
  for (const body of bodies) await client.publishAsync(topic, body, { qos: 1 });
  await client.endAsync();
}

function nativeClient(portOf: PortOf, user: string, password: string): NativeClient {
  return new NativeClient(`127.0.0.1:${portOf('native-grpc')}`, user, { token: `${user}~${password}` });
}

async function sendNews(portOf: PortOf): Promise<void> {
  const client = nativeClient(portOf, ADMIN.name, ADMIN.password);
  await client.sendEvent({ Channel: 'news', Metadata: 'news' }).finally(() => client.close());
}

function append(portOf: PortOf, count: number): Promise<unknown> {
  const messages = Array.from({ length: count }, () => ({ body: 'order' }));
  return ask(portOf, ['api', 'POST /api/v1/logs/orders/events', { messages }]);
}

async function expectSequences(subscription: Subscription, sequences: readonly number[]): Promise<void> {
  expect(await Promise.race([subscription.has(sequences.length), subscription.ended])).toMatchObject(
    sequences.map((one) => ({ Sequence: String(one) })),
  );
  subscription.cancel();
  await subscription.ended;
}

async function logInToStomp(portOf: PortOf, user: string, password: string): Promise<RawStomp> {
  const stomp = await RawStomp.open(portOf('stomp'));
  stomp.send('CONNECT', ['accept-version:1.2', 'host:/', `login:${user}`, `passcode:${password}`]);
  expect((await stomp.next()).command).toBe('CONNECTED');
  return stomp;
}
