import { connectAsync } from 'mqtt';
import { describe, expect, it, onTestFinished } from 'vitest';
import { urlOf } from '../../support/broker/server.ts';
import { settle, startSite, type Site } from './edits.ts';
import { useSite } from './rig.ts';

const mqtt = (lists: object) => ({ connectors: { mqtt: lists } });
const session = (...filters: string[]) => ({
  name: 'archiver',
  subscriptions: filters.map((filter) => ({ filter })),
});

async function connect(site: Site, clientId?: string) {
  const options = clientId === undefined ? {} : { clientId, clean: false };
  const client = await connectAsync(`mqtt://127.0.0.1:${site.running().address('mqtt').port}`, {
    ...options,
    reconnectPeriod: 0,
  });
  onTestFinished(() => client.endAsync(true));
  const got: string[] = [];
  client.on('message', (topic, payload) => got.push(`${topic} ${payload.toString()}`));
  return { client, got };
}

/** What a new subscriber to all topics gets. */
async function retainedOf(site: Site): Promise<string[]> {
  const { client, got } = await connect(site);
  await client.subscribeAsync('config/#', { qos: 1 });
  await client.publishAsync('config/end', 'end', { qos: 1 });
  await expect.poll(() => got.at(-1)).toBe('config/end end');
  await client.endAsync();
  return got.slice(0, -1).sort();
}

describe('declared MQTT sessions', () => {
  it("lose the subscriptions that leave the file, and keep their client's", async () => {
    const site = await startSite();
    await settle(site, mqtt({ sessions: [{ ...session('a', 'b'), expirySeconds: 3600 }] }));
    const { client, got } = await connect(site, 'archiver');
    await client.subscribeAsync({ own: { qos: 1 }, b: { qos: 2 } });
    expect(await site.problems()).toEqual([]);
    await settle(site, mqtt({ sessions: [session('b', 'c')] }));
    for (const topic of ['a', 'b', 'c', 'own']) await client.publishAsync(topic, 'x', { qos: 1 });
    await expect.poll(() => got).toEqual(['b x', 'c x', 'own x']);
    await client.unsubscribeAsync('c');
    expect(await site.problems()).toEqual(['not-as-declared archiver']);
    await site.apply('shop.yaml', {});
    expect([await site.problems(), client.connected]).toEqual([['no-longer-declared archiver'], true]);
  });

  it.each([
    ['mqtt-session', { sessions: [session('jobs')] }],
    ['mqtt-session', { sessions: [session('$share/workers/jobs')] }],
    ['mqtt-shared-subscription', { sharedSubscriptions: [{ name: 'workers', filter: 'jobs' }] }],
  ])('remove an %s only while it is empty: %j', async (kind, lists) => {
    const site = await startSite();
    await settle(site, mqtt(lists));
    await settle(site, {});
    expect(await site.ids(kind)).toEqual([]);
    await settle(site, mqtt(lists));
    const { client } = await connect(site);
    await client.publishAsync('jobs', 'x', { qos: 1 });
    await client.endAsync();
    await site.start([site.write('shop.yaml', {})]);
    expect(await site.ids(kind)).toHaveLength(1);
    await settle(site, {}, '--prune');
    expect(await site.ids(kind)).toEqual([]);
  });

  it('keep a subscription whose removal would end a group that has messages', async () => {
    const site = await startSite();
    await settle(site, mqtt({ sessions: [session('$share/workers/jobs')] }));
    await (await connect(site)).client.publishAsync('jobs', 'x', { qos: 1 });
    expect((await site.apply('shop.yaml', mqtt({ sessions: [session()] }))).error).toContain('has messages');
    await settle(
      site,
      mqtt({ sessions: [session()], sharedSubscriptions: [{ name: 'workers', filter: 'jobs' }] }),
    );
    const { client, got } = await connect(site);
    await client.subscribeAsync('$share/workers/jobs', { qos: 1 });
    await expect.poll(() => got).toEqual(['jobs x']);
  });
});

describe('declared retained messages', () => {
  const file = (payloads: Record<string, string>) =>
    mqtt({
      retained: Object.entries(payloads).map(([name, payload]) => ({ name: `config/${name}`, payload })),
    });

  it("change with the file, and otherwise leave a client's value alone", async () => {
    const site = await startSite();
    const { client } = await connect(site);
    const set = (name: string, payload: string) =>
      client.publishAsync(`config/${name}`, payload, { qos: 1, retain: true });
    await set('a', 'earlier');
    await settle(site, file({ a: '1', b: '1', c: '1' }));
    await set('b', 'later');
    await set('c', '');
    expect(await site.problems()).toEqual([]);
    await settle(site, file({ a: '1', b: '1', c: '1' }));
    expect(await retainedOf(site)).toEqual(['config/a earlier', 'config/b later', 'config/c 1']);
    await settle(site, file({ a: '2', b: '1', c: '2' }));
    expect(await retainedOf(site)).toEqual(['config/a 2', 'config/b later', 'config/c 2']);
    await settle(site, {});
    expect(await retainedOf(site)).toEqual(['config/b later']);
  });

  it("come back after a test's reset, whatever their size", async () => {
    const site = useSite();
    const large = 'x'.repeat(1_100_000);
    const running = await site.start([site.write('shop.yaml', file({ a: large, b: '1' }))], {
      TEST_API_ENABLE: 'true',
    });
    expect((await fetch(`${urlOf(running, 'api')}/api/v1/test/reset`, { method: 'POST' })).ok).toBe(true);
    expect((await retainedOf(site)).map(({ length }) => length - 'config/a '.length)).toEqual([
      large.length,
      1,
    ]);
  });
});
