import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { urlOf } from '../../support/broker/server.ts';
import { amqp, aws, useSite } from './rig.ts';

const shop = (routingKey: string, more: object = {}) =>
  amqp({
    exchanges: [{ name: 'shop', type: 'topic' }],
    queues: ['outside'],
    bindings: [{ source: 'shop', destination: 'outside', routingKey }],
    ...more,
  });
const limited = (length: number) => ({
  queues: [{ name: 'outside', arguments: { 'x-max-length': length } }],
});

async function started() {
  const site = useSite();
  await site.start();
  return site;
}

describe('plan and apply', () => {
  it('shows the steps without doing them, does them, and then finds none', async () => {
    const site = await started();
    expect(await site.plan('shop.yaml', shop('#'))).toMatchObject({
      code: 5,
      out: expect.stringMatching(/^\+ create AMQP exchange 'shop'\n.*Plan: 3 to create\.\n$/s),
    });
    expect(await site.ids('amqp-queue')).toEqual([]);
    expect(await site.apply('shop.yaml', shop('#'))).toMatchObject({
      code: 0,
      out: expect.stringContaining('Applied: 3 created.'),
    });
    expect(await site.plan('shop.yaml', shop('#'))).toEqual({
      code: 0,
      out: 'Plan: no changes.\n',
      error: '',
    });
  });

  it('narrows a binding while its publishers run, and loses nothing that both keys match', async () => {
    const site = await started();
    await site.apply('shop.yaml', shop('#'));
    const channel = await site.channel();
    const state = { sent: 0, isApplied: false };
    const applying = site.apply('shop.yaml', shop('partner.*')).finally(() => (state.isApplied = true));
    for (; !state.isApplied; state.sent++) {
      channel.publish('shop', 'partner.order', Buffer.from('x'));
      await channel.waitForConfirms();
    }
    expect((await applying).out).toContain('Applied: 1 created, 1 removed.');
    channel.publish('shop', 'salary.paid', Buffer.from('private'));
    await channel.waitForConfirms();
    expect((await channel.checkQueue('outside')).messageCount).toBe(state.sent);
  });

  it('returns a field that has left the file to its default, and shows both values', async () => {
    const site = await started();
    await site.apply(
      'shop.yaml',
      aws({ queues: [{ name: 'jobs', attributes: { DelaySeconds: 60 }, tags: { team: 'a' } }] }),
    );
    const { out } = await site.apply('shop.yaml', aws({ queues: ['jobs'] }));
    expect(out).toContain('attributes.DelaySeconds: "60" → "0"');
    expect(out).toContain('tags.team: "a" → not set');
    expect(await site.get('resources/sqs-queue/jobs')).toMatchObject({
      definition: { attributes: { DelaySeconds: '0' } },
    });
  });

  it('keeps a queue that has left the file until --prune, and counts its messages first', async () => {
    const site = await started();
    await site.apply('shop.yaml', aws({ queues: ['jobs', 'idle'] }));
    await site.cli('send', 'sqs.jobs', 'work');
    const kept = await site.apply('shop.yaml', {});
    expect(kept).toMatchObject({
      code: 0,
      out: expect.stringMatching(/'jobs' is no longer declared.*would remove it, with 1 message\./),
    });
    expect(await site.problems()).toEqual(['no-longer-declared idle', 'no-longer-declared jobs']);
    expect((await site.plan('shop.yaml', {})).code).toBe(0);
    expect(await site.plan('shop.yaml', {}, '--prune')).toMatchObject({
      code: 5,
      out: expect.stringContaining("- remove SQS queue 'jobs', which deletes 1 message"),
    });
    expect(await site.ids('sqs-queue')).toEqual(['idle', 'jobs']);
    await site.apply('shop.yaml', {}, '--prune');
    expect([await site.ids('sqs-queue'), await site.problems()]).toEqual([[], []]);
  });

  it('replaces a resource only with --prune, and gives it its bindings again', async () => {
    const site = await started();
    await site.apply('shop.yaml', shop('#', limited(5)));
    await site.cli('send', 'amqp.default.outside', 'work');
    const edited = { ...shop('#', limited(6)), aliases: [{ alias: 'second', channel: 'jobs' }] };
    expect(await site.apply('shop.yaml', edited)).toMatchObject({
      code: 5,
      out: expect.stringMatching(/created alias 'second'.*would replace it, with 1 message/s),
    });
    expect(await site.problems()).toEqual(['needs-replacement outside']);
    expect(await site.apply('shop.yaml', edited, '--prune')).toMatchObject({ code: 0 });
    const channel = await site.channel();
    channel.publish('shop', 'any', Buffer.from('x'));
    await channel.waitForConfirms();
    expect(await channel.assertQueue('outside', { arguments: { 'x-max-length': 6 } })).toMatchObject({
      messageCount: 1,
    });
    expect((await site.plan('shop.yaml', edited)).out).toBe('Plan: no changes.\n');
  });

  it("leaves what a client's binding needs, even with --prune", async () => {
    const site = await started();
    await site.apply('shop.yaml', shop('#'));
    const channel = await site.channel();
    await channel.assertQueue('mine', { exclusive: true });
    await channel.bindQueue('mine', 'shop', '#');
    const fanout = shop('#', { exchanges: [{ name: 'shop', type: 'fanout' }] });
    expect(await site.apply('shop.yaml', fanout, '--prune')).toMatchObject({
      code: 5,
      out: expect.stringMatching(/which would cut off AMQP binding 'shop to mine/),
    });
    expect((await site.apply('shop.yaml', {}, '--prune')).out).toMatch(
      /'shop' is no longer declared.*'shop to mine.* still refers to it\.\n/,
    );
    channel.publish('shop', 'any', Buffer.from('x'));
    await channel.waitForConfirms();
    expect((await channel.checkQueue('mine')).messageCount).toBe(1);
  });

  it('takes the tags from a schedule group that only a schedule still names', async () => {
    const site = await started();
    const schedules = [
      { name: 's', group: 'g', expression: 'rate(1 hour)', target: { queue: 'jobs', input: 'x' } },
    ];
    await site.apply(
      'shop.yaml',
      aws({ queues: ['jobs'], schedules, scheduleGroups: [{ name: 'g', tags: { team: 'a' } }] }),
    );
    expect((await site.apply('shop.yaml', aws({ queues: ['jobs'], schedules }))).out).toContain(
      'tags.team: "a" → not set',
    );
    expect((await site.plan('shop.yaml', aws({ queues: ['jobs'], schedules }))).code).toBe(0);
  });

  it('removes queues that dead-letter to each other', async () => {
    const site = await started();
    const queue = (name: string, other: string) => ({
      name,
      deadLetter: { queue: other, maxReceiveCount: 2 },
    });
    await site.apply('shop.yaml', aws({ queues: [queue('a', 'b'), queue('b', 'a')] }));
    expect((await site.apply('shop.yaml', {}, '--prune')).out).toContain('Applied: 2 removed.');
  });

  it.each([
    ['an SNS subscription', aws({ topics: [{ name: 'sales', subscriptions: [{ queue: 'typo' }] }] })],
    [
      'a dead-letter exchange',
      amqp({ queues: [{ name: 'jobs', arguments: { 'x-dead-letter-exchange': 'typo' } }] }),
    ],
    ["a route's target", { ...aws({ queues: ['jobs'] }), routes: [{ from: 'sqs.jobs', to: 'sqs.typo' }] }],
  ])('changes nothing if %s refers to something missing', async (_what, file) => {
    const site = await started();
    const { code, error } = await site.apply('shop.yaml', {
      ...file,
      aliases: [{ alias: 'a', channel: 'b' }],
    });
    expect([code, error]).toEqual([
      1,
      expect.stringMatching(
        /shop\.yaml: .*'typo', which is neither declared nor present.*Nothing was changed/s,
      ),
    ]);
    expect(await site.ids('alias')).toEqual([]);
  });

  it.each(['eventbridge.default', 'amqp.default.amq.topic', 'mqtt.sensors/+', 'not-yet-used'])(
    'takes %s as the source of a route',
    async (from) => {
      const site = await started();
      const file = { ...aws({ queues: ['out'] }), routes: [{ from, to: 'sqs.out' }] };
      expect(await site.apply('shop.yaml', file)).toMatchObject({ code: 0, error: '' });
      expect((await site.plan('shop.yaml', file)).out).toBe('Plan: no changes.\n');
    },
  );

  it('refuses two different declarations of one resource', async () => {
    const site = await started();
    const file = aws({ queues: ['jobs', { name: 'jobs', attributes: { DelaySeconds: 5 } }] });
    expect((await site.apply('shop.yaml', file)).error).toContain(
      'also declared at shop.yaml: connectors.aws.queues[0] (jobs)',
    );
  });

  it('stops a removed route, and keeps what waits for a route until it is delivered', async () => {
    const site = await started();
    const resources = aws({ queues: ['orders', 'old'], topics: ['news'] });
    const routes = [
      { from: 'sqs.orders', to: 'sqs.old' },
      { name: 'copy', from: 'sns.news', to: 'sqs.old', paused: true },
    ];
    await site.apply('shop.yaml', { ...resources, routes });
    await site.cli('send', 'sns.news', 'waiting');
    expect((await site.apply('shop.yaml', resources)).out).toMatch(
      /route 'copy' is no longer declared, and stays because it holds messages/,
    );
    expect(await site.ids('route')).toEqual(['copy']);
    await site.cli('resources', 'update', 'route', 'copy', '--set', 'paused=false');
    expect((await site.apply('shop.yaml', resources)).out).toContain("- removed route 'copy'");
    expect(await site.get('queues/sqs.old')).toMatchObject({ ready: 1 });
  });

  it('keeps an API destination to which an event is still to be delivered', async () => {
    const site = useSite();
    await site.start([], { CONNECTORS_AWS_WEBHOOK_ALLOW: 'loopback' });
    const server = createServer((_request, response) => response.writeHead(503).end()).listen(0, '127.0.0.1');
    await once(server, 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    const file = (name: string) =>
      aws({
        buses: [
          {
            name: 'b',
            rules: [{ name: 'r', pattern: { source: ['shop'] }, targets: [{ apiDestination: name }] }],
          },
        ],
        apiDestinations: [name, 'unused'].slice(0, name === 'crm' ? 2 : 1).map((one) => ({
          name: one,
          url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
          auth: { apiKey: { name: 'x-key', value: 'key' } },
        })),
      });
    await site.apply('shop.yaml', file('crm'));
    const requested = once(server, 'request');
    await fetch(urlOf(site.running(), 'aws'), {
      method: 'POST',
      headers: { 'x-amz-target': 'AWSEvents.PutEvents', 'content-type': 'application/x-amz-json-1.1' },
      body: JSON.stringify({
        Entries: [{ EventBusName: 'b', Source: 'shop', DetailType: 't', Detail: '{}' }],
      }),
    });
    await requested;
    const { out } = await site.plan('shop.yaml', file('crm2'));
    expect(out).toMatch(/API destination 'crm' is no longer declared.*with 1 message/);
    expect(out).toContain("- remove API destination 'unused'");
  });

  it('binds to a declared queue that is kept only in memory', async () => {
    const site = await started();
    const transient = { queues: [{ name: 'outside', durable: false }] };
    await site.apply('shop.yaml', shop('a', transient));
    expect((await site.plan('shop.yaml', shop('b', transient))).out).toContain(
      'Plan: 1 to create, 1 to remove.',
    );
  });

  it('takes the files of other tools, and says which settings it leaves out', async () => {
    const site = await started();
    const terraform = (delay: number) =>
      `resource "aws_sqs_queue" "a" {\n name = "jobs"\n delay_seconds = ${delay}\n}\n`;
    expect((await site.apply('infra/main.tf', terraform(1))).out).toContain("created SQS queue 'jobs'");
    expect((await site.plan('infra/main.tf', terraform(2))).out).toContain(
      'attributes.DelaySeconds: "1" → "2"',
    );
    expect((await site.plan('ports.yaml', aws({ port: 1234 }))).error).toContain(
      "broker's own configuration can change them: connectors.aws.port",
    );
    expect(await site.apply('shop.yaml', '')).toMatchObject({
      code: 2,
      error: expect.stringContaining('empty'),
    });
  });

  it('leaves alone what an imported file only refers to, and what its import may have skipped', async () => {
    const site = await started();
    await site.cli('resources', 'create', 'sqs-queue', 'client', '--set', 'attributes.VisibilityTimeout=120');
    const terraform = (filter: string) =>
      `resource "aws_sns_topic" "t" {\n name = "news"\n}\nresource "aws_sns_topic_subscription" "s" {\n topic_arn = aws_sns_topic.t.arn\n protocol = "sqs"\n` +
      ` endpoint = "arn:aws:sqs:kubemq:000000000000:client"\n filter_policy = ${filter}\n}\n`;
    expect((await site.apply('main.tf', terraform('jsonencode({ a = ["b"] })'))).out).toContain(
      'Applied: 2 created.',
    );
    const unknown = terraform('data.external.x.result.policy');
    expect((await site.apply('main.tf', unknown)).out).toMatch(
      /what the import has skipped.*Applied: no changes/s,
    );
    expect((await site.apply('main.tf', unknown, '--strict-points', 'import-skipped')).code).toBe(2);
    expect((await site.apply('main.tf', unknown, '--strict-points', 'import-skiped')).code).toBe(2);
    await site.apply('main.tf', unknown, '--prune');
    expect(await site.ids('sns-subscription')).toEqual([]);
    expect(await site.get('resources/sqs-queue/client')).toMatchObject({
      definition: { attributes: { VisibilityTimeout: '120' } },
    });
  });

  it('lets a renamed route keep its place in its log', async () => {
    const site = await started();
    const file = (name: string, paused: boolean) => ({
      connectors: { kafka: { topics: ['orders'] }, aws: { queues: ['out'] } },
      routes: [{ name, from: 'kafka.orders', to: 'sqs.out', paused }],
    });
    await site.apply('shop.yaml', file('first', true));
    await site.cli('send', 'kafka.orders', 'unread');
    expect((await site.apply('shop.yaml', file('second', false))).out).toContain('Applied: 1 changed.');
    await expect.poll(() => site.get('queues/sqs.out')).toMatchObject({ ready: 1 });
  });

  it('refuses the resources of a protocol that is off', async () => {
    const site = useSite();
    await site.start([], { CONNECTORS_AWS_ENABLE: 'false' });
    expect(await site.apply('shop.yaml', aws({ queues: ['jobs'] }))).toMatchObject({
      code: 1,
      error: expect.stringContaining('Set connectors.aws.enable there'),
    });
  });
});

describe('several files', () => {
  const topics = (...names: readonly (string | object)[]) => aws({ topics: names });

  it("leave each other's resources and those of clients alone, and may share one", async () => {
    const site = await started();
    await site.cli('resources', 'create', 'sns-topic', 'by-hand');
    await site.apply('a.yaml', topics('a', 'shared'));
    expect((await site.apply('b.yaml', topics('b', 'shared'))).out).toContain(
      'Applied: 1 created, 1 adopted.',
    );
    expect((await site.apply('b.yaml', topics('b', { name: 'shared', tags: { a: 'b' } }))).error).toContain(
      'also declared by a.yaml',
    );
    await site.apply('a.yaml', {}, '--prune');
    expect(await site.ids('sns-topic')).toEqual(['b', 'by-hand', 'shared']);
    await site.apply('b.yaml', {});
    expect(await site.ids('sns-topic')).toEqual(['by-hand']);
  });

  it('of one name are not taken for each other', async () => {
    const site = await started();
    await site.apply('team-a/deploy/polymq.yaml', topics('a'));
    expect(await site.apply('team-b/deploy/polymq.yaml', topics('b'))).toMatchObject({
      code: 1,
      error: expect.stringContaining('--name'),
    });
    await site.apply('team-b/deploy/polymq.yaml', topics('b'), '--name', 'team-b');
    expect((await site.apply('checkout/polymq.yaml', topics('a', 'c'))).code).toBe(0);
    expect(await site.ids('sns-topic')).toEqual(['a', 'b', 'c']);
  });
});

describe('rights', () => {
  const users = [
    { name: 'root', password: 'long-enough', admin: true },
    {
      name: 'ann',
      password: 'long-enough',
      manage: ['sqs.ann-*', 'sns.ann-*'],
      read: ['sqs.ann-*', 'sqs.shown'],
      write: ['sqs.ann-*'],
    },
  ];
  const [ROOT, ANN] = ['root~long-enough', 'ann~long-enough'];
  const secured = async () => {
    const site = useSite();
    await site.start([], { AUTHENTICATION_ENABLE: 'true', AUTHENTICATION_USERS: JSON.stringify(users) });
    return site;
  };

  it("are the caller's, a refused step changes nothing, and the audit log has both", async () => {
    const site = await secured();
    const refused = await site.apply('ann.yaml', aws({ queues: ['ann-jobs', 'bob-jobs'] }), '--token', ANN);
    expect(refused).toMatchObject({ code: 1, error: expect.stringContaining('queues[1] (bob-jobs)') });
    expect(await site.ids('sqs-queue', ROOT)).toEqual([]);
    expect((await site.apply('ann.yaml', aws({ queues: ['ann-jobs'] }), '--token', ANN)).code).toBe(0);
    const { out } = await site.cli('audit', '--token', ROOT);
    for (const entry of [
      /denied.*ann.*sqs\.bob-jobs/,
      /ann.*create sqs-queue ann-jobs/,
      /ann.*apply ann\.yaml/,
    ])
      expect(out).toMatch(entry);
  });

  it('pass to the next caller for a route whose owner was removed', async () => {
    const site = await secured();
    const added = await site.cli(
      'users',
      'add',
      'bob',
      '--read',
      '*',
      '--write',
      '*',
      '--manage',
      '*',
      '--json',
      '--token',
      ROOT,
    );
    const [, token = ''] = /"token":"([^"]+)"/.exec(added.out) ?? [];
    const file = { ...aws({ queues: ['in', 'out'] }), routes: [{ from: 'sqs.in', to: 'sqs.out' }] };
    expect((await site.apply('shop.yaml', file, '--token', token)).code).toBe(0);
    await site.cli('users', 'remove', 'bob', '--token', ROOT);
    expect((await site.apply('shop.yaml', file, '--token', ROOT)).out).toContain(
      'owner: "a user who was removed" → not set',
    );
    await site.cli('send', 'sqs.in', 'x', '--token', ROOT);
    await expect.poll(() => site.get('queues/sqs.out', ROOT)).toMatchObject({ ready: 1 });
  });

  it("keep a user from reading, adopting or removing another's resources", async () => {
    const site = await secured();
    const hidden = { name: 'hidden', tags: { secret: 'classified' } };
    await site.apply(
      'root.yaml',
      aws({ queues: [hidden, 'shown'], topics: ['private-topic'] }),
      '--token',
      ROOT,
    );
    const attempts = [
      await site.plan('ann.yaml', aws({ queues: ['hidden'] }), '--token', ANN),
      await site.apply('ann.yaml', aws({ queues: ['shown'] }), '--token', ANN),
      await site.apply('root.yaml', {}, '--token', ANN, '--prune'),
    ];
    expect(attempts.map(({ code }) => code)).toEqual([1, 1, 1]);
    expect(JSON.stringify(attempts)).not.toMatch(/classified|private-topic/);
    await site.cli('resources', 'delete', 'sns-topic', 'private-topic', '--yes', '--token', ROOT);
    expect([await site.problems(ANN), await site.problems(ROOT)]).toEqual([
      [],
      ['not-as-declared private-topic'],
    ]);
  });
});
