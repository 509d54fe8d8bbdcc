import { connectAsync } from 'mqtt';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startServer } from '../../support/broker/server.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { AUTHENTICATION, SOON, User, type Running } from './teams.ts';

const folder = temporaryFolder();
let running: Running;
const root = new User(() => running);
const TEAMS = ['shop', 'payroll'];
const BODIES = ['a', 'b', 'c', 'd'];
const MESSAGES = { messages: BODIES.map((body) => ({ body })) };

async function start(isolateUsers?: false): Promise<void> {
  const read = ['news*', 'mqtt.news/#', 'polymq.group.common'];
  const teams = TEAMS.map((name) => ({ name, password: `${name}-secret`, read }));
  running = await startServer({
    folder: folder.path,
    connectors: ['mqtt', 'native'],
    config: {
      authentication: { ...AUTHENTICATION, users: [...AUTHENTICATION.users, ...teams] },
      authorization: { isolateUsers },
    },
  });
}

async function restart(isolateUsers?: false): Promise<void> {
  await running.stop();
  await start(isolateUsers);
}

async function device(username: string, clientId: string) {
  const client = await connectAsync(`mqtt://127.0.0.1:${running.address('mqtt').port}`, {
    username,
    password: `${username}-secret`,
    clientId,
    clean: false,
    reconnectPeriod: 0,
  });
  onTestFinished(() => void client.end(true));
  const got: string[] = [];
  return { client: client.on('message', (_, payload) => got.push(String(payload))), got };
}

function native(user: string): NativeClient {
  const client = new NativeClient(`127.0.0.1:${running.address('native-grpc').port}`, user, {
    token: `${user}~${user}-secret`,
  });
  onTestFinished(() => client.close());
  return client;
}

async function sharesOf(topic: string): Promise<string[]> {
  const { resources } = await root.api<{ resources: { id: string }[] }>(
    'GET resources?kind=mqtt-shared-subscription',
  );
  return resources.map(({ id }) => id).filter((id) => id.endsWith(topic));
}

beforeAll(() => start());
afterAll(async () => {
  await running.stop();
  folder.remove();
});

describe('the groups of isolated users', { timeout: 120_000 }, () => {
  it('give each team all messages of an MQTT shared subscription, also after a restart', async () => {
    const filter = '$share/workers/news/own';
    const connect = () => Promise.all([...TEAMS, 'payroll'].map((user, i) => device(user, `worker${i}`)));
    for (const { client } of await connect()) {
      await client.subscribeAsync(filter, { qos: 1 });
      await client.endAsync();
    }
    expect(await sharesOf('news/own')).toEqual(['workers~payroll/news/own', 'workers~shop/news/own']);
    await restart();
    const members = await connect();
    const { client: sender } = await device('root', 'sender');
    for (const body of BODIES) await sender.publishAsync('news/own', body, { qos: 1 });
    await expect.poll(() => members[0]!.got, SOON).toEqual(BODIES);
    await expect.poll(() => [...members[1]!.got, ...members[2]!.got].sort(), SOON).toEqual(BODIES);
    for (const { client } of members) await client.unsubscribeAsync(filter);
    await expect.poll(() => sharesOf('news/own'), SOON).toEqual([]);
  });

  it("are shared only with a right to the group's name", async () => {
    await root.api('POST resources/mqtt-shared-subscription', { name: 'kept', filter: 'news/all' });
    for (const user of TEAMS) {
      const { client } = await device(user, user);
      await client.subscribeAsync('$share/common/news/all');
      await expect(client.subscribeAsync('$share/kept/news/all')).rejects.toThrow('Subscribe error');
    }
    expect(await sharesOf('news/all')).toEqual(['common/news/all', 'kept/news/all']);
  });

  it('give each team every event and every request', async () => {
    const group = { Channel: 'news', Group: 'workers' };
    const listeners = TEAMS.map((user) => native(user).listen(group));
    const responders = TEAMS.map((user) => native(user).serve(group));
    const sender = native('root');
    // Nothing confirms a subscription, so this repeats until one message has reached both teams.
    let sent = 0;
    const reachesBoth = async () => {
      const Metadata = String(++sent);
      await sender.call('SendEvent', { ClientID: 'root', Channel: 'news', Metadata });
      await sender.ask({ Channel: 'news', Metadata, Timeout: 100 }).catch(() => undefined);
      return [listeners, responders].map((both) => {
        const all = both.flatMap(({ events }) => events.map((one) => one.Metadata));
        return new Set(all).size < all.length;
      });
    };
    await expect.poll(reachesBoth, SOON).toEqual([true, true]);
    for (const one of [...listeners, ...responders]) one.cancel();
  });

  it('have their own positions, which begin where the shared group has stopped', async () => {
    const read = async (user: string) => {
      const subscription = native(user).subscribe({ Channel: 'news-log', Group: 'workers' });
      await expect.poll(() => subscription.events.length, SOON).toBeGreaterThanOrEqual(BODIES.length);
      subscription.cancel();
      return subscription.events.map(({ Sequence }) => Number(Sequence));
    };
    await restart(false);
    await root.api('POST resources/native-log', { name: 'news-log' });
    await root.api('POST logs/news-log/events', MESSAGES);
    expect(await read('payroll')).toEqual([1, 2, 3, 4]);
    await restart();
    await root.api('POST logs/news-log/events', MESSAGES);
    for (const user of TEAMS) expect(await read(user)).toEqual([5, 6, 7, 8]);
  });
});
