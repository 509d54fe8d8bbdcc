import { dirname } from 'node:path';
import amqplib from 'amqplib';
import { describe, expect, it } from 'vitest';
import { urlOf } from '../../support/broker/server.ts';
import { ROOT, settle, startSite, TEAM, withTeam, type Site } from './edits.ts';
import { amqp, useSite } from './rig.ts';

const MANAGED = { CONNECTORS_AMQP_MANAGEMENT_ENABLE: 'true', CONNECTORS_AMQP_MANAGEMENT_PORT: '0' };
const definitions = (file: object) => amqp({ inlineDefinitions: [file] });
const all = { configure: '.*', write: '.*', read: '.*' };
const boss = { name: 'boss', password: 'secret', tags: 'administrator' };

async function exported(site: Site): Promise<Record<string, { name?: string }[]>> {
  const headers = { authorization: `Basic ${btoa('boss:secret')}` };
  const url = `${urlOf(site.running(), 'amqp-management')}/api/definitions`;
  return (await (await fetch(url, { headers })).json()) as Record<string, object[]>;
}

async function logsIn(site: Site, login: string): Promise<boolean> {
  const url = `amqp://${login}@127.0.0.1:${site.running().address('amqp').port}`;
  const connection = await amqplib.connect(url).catch(() => undefined);
  await connection?.close();
  return connection !== undefined;
}

describe('declared AMQP queues, exchanges and bindings', () => {
  it('name the field that needs a replacement, and ignore other spellings', async () => {
    const site = await startSite();
    const channel = await site.channel();
    await channel.assertQueue('jobs', { arguments: { 'x-max-length': { '!': 'long', value: 5 } } });
    const file = (args: object, more = {}) => amqp({ queues: [{ name: 'jobs', arguments: args, ...more }] });
    await settle(site, file({ 'x-max-length': 5, 'x-queue-type': 'classic' }));
    await settle(
      site,
      definitions({ queues: [{ vhost: '/', name: 'jobs', arguments: { 'x-max-length': 5 } }] }),
    );
    const quorum = { vhosts: [{ name: '/', default_queue_type: 'quorum' }] };
    for (const [content, field] of [
      [file({ 'x-max-length': 6 }), 'arguments.x-max-length'],
      [file({ 'x-max-length': 5 }, { autoDelete: true }), 'autoDelete'],
      [
        amqp({ ...file({ 'x-max-length': 5 }).connectors.amqp, inlineDefinitions: [quorum] }),
        'arguments.x-queue-type',
      ],
    ] as const)
      expect(await site.plan('shop.yaml', content)).toMatchObject({
        code: 5,
        out: expect.stringContaining(`${field} can be`),
      });
    await settle(site, file({ 'x-max-length': 6 }), '--prune');
    await channel.assertQueue('jobs', { arguments: { 'x-max-length': 6 } });
  });

  it('tell bindings apart, and leave built-in exchanges alone', async () => {
    const site = await startSite();
    const bound = { source: 'amq.headers', destination: 'jobs' };
    const bindings = [
      { ...bound, routingKey: 'a' },
      { ...bound, arguments: { kind: 'b' } },
    ];
    const out = await settle(
      site,
      amqp({ exchanges: [{ name: 'amq.headers', type: 'headers' }], queues: ['jobs'], bindings }),
    );
    expect(out).toMatch(/to jobs with a.*to jobs with \{"kind":"b"\}/s);
    expect((await site.apply('shop.yaml', amqp({ exchanges: ['amq.topic'] }))).error).toContain('built in');
    expect(await settle(site, {}, '--prune')).not.toContain('AMQP exchange');
    await (await site.channel()).checkExchange('amq.headers');
  });

  it('may end by use, and come back with the next apply', async () => {
    const site = await startSite();
    const file = amqp({
      exchanges: [{ name: 'news', durable: false }],
      queues: [{ name: 'brief', durable: false, autoDelete: true }],
      bindings: [{ source: 'news', destination: 'brief' }],
    });
    await settle(site, file);
    const channel = await site.channel();
    await channel.cancel((await channel.consume('brief', () => undefined)).consumerTag);
    await expect.poll(() => site.ids('amqp-queue')).toEqual([]);
    expect(await site.problems()).toEqual([]);
    await settle(site, file);
    expect(await site.ids('amqp-binding')).toHaveLength(1);
    await settle(site, {}, '--prune');
    expect([await site.ids('amqp-queue'), await site.ids('amqp-exchange')]).toEqual([[], []]);
  });

  it('keep an exchange for which delayed messages wait', async () => {
    const site = await startSite();
    await settle(
      site,
      amqp({
        exchanges: [{ name: 'later', type: 'x-delayed-message', arguments: { 'x-delayed-type': 'direct' } }],
      }),
    );
    const channel = await site.channel();
    channel.publish('later', 'key', Buffer.from('a'), { headers: { 'x-delay': 3_600_000 } });
    await channel.waitForConfirms();
    await site.start([site.write('shop.yaml', {})]);
    expect(await site.problems()).toEqual(['no-longer-declared later']);
    await settle(site, {}, '--prune');
    expect(await site.ids('amqp-exchange')).toEqual([]);
  });

  it('need their alternate exchange, except in definitions, which RabbitMQ would load', async () => {
    const site = await startSite();
    const exchanges = [
      { vhost: '/', name: 'shop', type: 'direct', arguments: { 'alternate-exchange': 'typo' } },
    ];
    expect((await site.apply('shop.yaml', amqp({ exchanges }))).error).toContain("'typo', which is neither");
    await settle(site, definitions({ exchanges }));
  });
});

describe("RabbitMQ's definitions", () => {
  const vhost = 'shop';
  const base = { users: [boss], permissions: [{ user: 'boss', vhost: '/', ...all }] };
  const full = (n: number) => ({
    vhosts: [{ name: vhost, ...(n === 1 && { description: 'first' }) }],
    users: [boss, { name: 'ann', password: `secret${n}`, tags: '', limits: { 'max-channels': n } }],
    permissions: [...base.permissions, { user: 'ann', vhost: '/', ...all, write: `^${n}` }],
    topic_permissions: [{ user: 'ann', vhost, exchange: 'amq.topic', write: `^${n}`, read: '' }],
    policies: [{ vhost, name: 'short', pattern: '.*', definition: { 'max-length': n } }],
    parameters: [
      {
        vhost,
        component: 'operator_policy',
        name: 'cap',
        value: { pattern: '.*', definition: { 'message-ttl': n } },
      },
      { vhost, component: 'vhost-limits', name: 'limits', value: { 'max-queues': 10 * n } },
      {
        vhost,
        component: 'shovel',
        name: 'move',
        value: {
          'src-uri': 'amqp:///shop',
          'src-queue': 'a',
          'dest-uri': 'amqp:///shop',
          'dest-queue': 'b',
          'src-prefetch-count': n,
        },
      },
    ],
    global_parameters: [{ name: 'owner', value: { n } }],
    exchanges: [{ vhost, name: 'events', type: 'fanout' }],
    queues: ['a', 'b'].map((name) => ({ vhost, name })),
    bindings: [{ vhost, source: 'events', destination: 'a', destination_type: 'queue', routing_key: `${n}` }],
  });

  it('are created, changed and removed entry by entry', async () => {
    const site = await startSite(MANAGED);
    await settle(site, definitions(base));
    const before = await exported(site);
    await settle(site, definitions(full(1)));
    expect(await settle(site, definitions(full(2)))).not.toContain('secret');
    const { users: _users, permissions: _permissions, parameters, vhosts, ...rest } = full(2);
    const after = await exported(site);
    expect(after).toMatchObject(rest);
    expect(after['parameters']).toEqual(
      expect.arrayContaining(
        parameters.map((one) => ({ ...one, value: expect.objectContaining(one.value) })),
      ),
    );
    expect(after['vhosts']).toMatchObject([{ name: '/' }, { ...vhosts[0], description: '' }]);
    expect(after['users']).toMatchObject([{ name: 'boss' }, { name: 'ann', limits: { 'max-channels': 2 } }]);
    expect([await logsIn(site, 'ann:secret1'), await logsIn(site, 'ann:secret2')]).toEqual([false, true]);

    expect((await site.apply('shop.yaml', definitions(base))).out).toContain('it still has queues');
    expect(await logsIn(site, 'ann:secret2')).toBe(false);
    await settle(site, definitions(base), '--prune');
    expect(await exported(site)).toEqual(before);
  });

  it('never open the broker by removing its last user', async () => {
    const site = await startSite();
    await settle(site, definitions(base));
    expect(await site.apply('shop.yaml', {})).toMatchObject({
      code: 1,
      error: expect.stringContaining('last user'),
    });
    expect(await logsIn(site, 'boss:secret')).toBe(true);
    await site.start([site.write('shop.yaml', {})]);
    expect([await logsIn(site, 'boss:secret'), await logsIn(site, 'any:one')]).toEqual([false, false]);
  });

  it('are read from each file of a folder, at a start and at a reload', async () => {
    const site = useSite();
    const exchanges = (...names: string[]) => ({
      exchanges: names.map((name) => ({ vhost, name, type: 'topic' })),
    });
    site.write('rabbit/a.json', { ...exchanges('a'), queues: [{ vhost, name: 'amq.gen-abc' }] });
    const variables = {
      CONNECTORS_AMQP_DEFINITIONS_FILE: dirname(site.write('rabbit/b.json', exchanges('b'))),
    };
    const running = await site.start([], variables);
    const own = async () => (await site.ids('amqp-exchange')).filter((id) => !id.includes('amq.'));
    expect(await own()).toEqual(['shop/a', 'shop/b']);
    expect(site.logged.filter((line) => line.includes('amq.gen-abc'))).toHaveLength(1);
    site.write('rabbit/b.json', exchanges('c'));
    running.reload();
    await expect.poll(own).toEqual(['shop/a', 'shop/c']);
    site.write('rabbit/b.json', '');
    await expect(site.start([], variables)).rejects.toThrow(
      /CONNECTORS_AMQP_DEFINITIONS_FILE.*the file is empty/,
    );
  });

  it("need the management API's rights", async () => {
    const site = await startSite(withTeam('amqp.shop.*'));
    const file = full(1);
    const { policies, exchanges, queues, bindings } = file;
    const own = { policies, exchanges, queues, bindings };
    await settle(site, definitions(own), ...TEAM);
    for (const more of [
      { vhosts: file.vhosts },
      { users: file.users },
      { permissions: file.permissions },
      { topic_permissions: file.topic_permissions },
      { global_parameters: file.global_parameters },
      ...file.parameters.map((one) => ({ parameters: [one] })),
      { policies: [{ ...policies[0], vhost: '/' }] },
    ])
      expect(
        await site.apply('shop.yaml', definitions({ ...own, ...more }), ...TEAM),
        JSON.stringify(more),
      ).toMatchObject({
        code: 1,
        error: expect.stringMatching(/denied/i),
      });
    await settle(site, definitions(file), ...ROOT);
    expect(await logsIn(site, 'ann:secret1')).toBe(true);
    await settle(site, {}, '--prune', ...ROOT);
    expect(await logsIn(site, 'ann:secret1')).toBe(false);
  });
});
