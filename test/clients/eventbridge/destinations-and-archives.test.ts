import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { busTarget, DEAD, HOUR, JOBS, PATIENT, SHOP, useBusBroker } from './bus-broker.ts';
import { arnOf } from './rig.ts';

const { events, rule, put, bodies, destination, env, mq, receiver, idle, parsed, story, api, deadLetters } =
  await useBusBroker();

describe('API destinations', () => {
  it('send the parameters of the target and the connection, and show no secret', async () => {
    const OAuthParameters = {
      AuthorizationEndpoint: `${receiver.url}/token`,
      HttpMethod: 'POST' as const,
      ClientParameters: { ClientID: 'id', ClientSecret: 'hush' },
    };
    const InvocationHttpParameters = {
      HeaderParameters: [{ Key: 'X-Both', Value: 'hush', IsValueSecret: true }],
      QueryStringParameters: [{ Key: 'q', Value: 'hush', IsValueSecret: true }],
    };
    const { ConnectionArn } = await events.createConnection({
      Name: 'c',
      AuthorizationType: 'OAUTH_CLIENT_CREDENTIALS',
      AuthParameters: { OAuthParameters, InvocationHttpParameters },
    });
    const { ApiDestinationArn: Arn } = await events.createApiDestination({
      Name: 'd',
      ConnectionArn,
      InvocationEndpoint: `${receiver.url}/o/*`,
      HttpMethod: 'PUT',
    });
    const HttpParameters = {
      PathParameterValues: ['$.detail.id'],
      HeaderParameters: { 'x-both': 'target', Host: 'elsewhere' },
    };
    await rule('a', 'r', SHOP, { Arn, HttpParameters, InputPath: '$.detail' });
    const id = await put('a', { id: 'a/b' });
    await put('a', { id: 2 });
    await idle();
    const headers = { authorization: 'Bearer token-1', 'x-both': 'hush', host: new URL(receiver.url).host };
    expect(receiver.requests).toMatchObject([
      {
        url: '/token',
        body: 'grant_type=client_credentials',
        headers: { authorization: `Basic ${btoa('id:hush')}` },
      },
      { method: 'PUT', url: '/o/a%2Fb?q=hush', body: '{"id":"a/b"}', headers },
      { url: '/o/2?q=hush', headers },
    ]);
    const shown = [
      await events.describeConnection({ Name: 'c' }),
      await events.listConnections({}),
      await mq.trace(id),
      await api('GET', 'resources?max=100'),
      await api('GET', 'topology'),
    ];
    expect(JSON.stringify(shown)).not.toContain('hush');
  });

  it('do not retry a refusal, and stop when the connection is deauthorized', async () => {
    receiver.status = 400;
    await rule('a', 'r', SHOP, { Arn: await destination('d', receiver.url), ...DEAD });
    await put('a');
    await idle();
    await events.deauthorizeConnection({ Name: 'd' });
    await put('a');
    await idle();
    expect(receiver.requests).toMatchObject([{ headers: { 'x-key': 'hush' } }]);
    expect(await deadLetters()).toMatchObject([
      { ERROR_CODE: 'ERROR_FROM_TARGET' },
      { ERROR_CODE: 'NO_RESOURCE' },
    ]);
    expect(await events.describeApiDestination({ Name: 'd' })).toMatchObject({
      ApiDestinationState: 'INACTIVE',
    });
  });

  it('cannot have an address outside the allow-list', async () => {
    await expect(destination('d', receiver.url.replace('127.0.0.1', '127.0.0.2'))).rejects.toThrow(
      'CONNECTORS_AWS_WEBHOOK_ALLOW',
    );
  });
});

describe('archives', () => {
  const EventSourceArn = arnOf('events', 'archive/all');
  const Destination = busTarget('a');

  it('replay a range of event times to the chosen rules, and do not keep the replay', async () => {
    await events.createArchive({
      ArchiveName: 'all',
      EventSourceArn: Destination.Arn,
      EventPattern: JSON.stringify(SHOP),
    });
    for (const n of [3, 1, 2]) await put('a', { n }, { Time: new Date(n * HOUR) });
    await put('a', {}, { Source: 'other', Time: new Date(2 * HOUR) });
    await rule('a', 'chosen', SHOP, JOBS);
    await rule('a', 'left', SHOP, { Arn: DEAD.DeadLetterConfig.Arn });
    const range = { EventStartTime: new Date(2 * HOUR), EventEndTime: new Date(4 * HOUR) };
    await events.startReplay({
      ReplayName: 'again',
      EventSourceArn,
      ...range,
      Destination: { ...Destination, FilterArns: [arnOf('events', 'rule/a/chosen')] },
    });
    await expect
      .poll(() => events.describeReplay({ ReplayName: 'again' }), { timeout: PATIENT.timeoutMs })
      .toMatchObject({ State: 'COMPLETED' });
    expect(await parsed('jobs')).toMatchObject(
      [3, 2].map((n) => ({ 'replay-name': 'again', detail: { n } })),
    );
    expect(await bodies('dead')).toEqual([]);
    await expect(events.cancelReplay({ ReplayName: 'again' })).rejects.toMatchObject({
      name: 'IllegalStatusException',
    });
    await events.startReplay({ ReplayName: 'whole', EventSourceArn, ...range, Destination });
    await mq.waitForMessage({ channel: 'sqs.dead', count: 2, ...PATIENT });
    expect(await events.describeArchive({ ArchiveName: 'all' })).toMatchObject({ EventCount: 3 });
  });

  it('say why they are disabled once their bus has been deleted', async () => {
    await events.createArchive({ ArchiveName: 'all', EventSourceArn: Destination.Arn });
    expect((await events.describeArchive({ ArchiveName: 'all' })).StateReason).toBeUndefined();
    await events.deleteEventBus({ Name: 'a' });
    await events.createEventBus({ Name: 'a' });
    expect(await events.describeArchive({ ArchiveName: 'all' })).toMatchObject({
      State: 'DISABLED',
      StateReason: expect.stringContaining('bus was deleted'),
    });
  });

  it('forget events after their retention, and take their rule with them', async () => {
    await events.createArchive({ ArchiveName: 'all', EventSourceArn: Destination.Arn, RetentionDays: 1 });
    await put('a');
    await mq.advance({ advanceMs: 49 * HOUR });
    expect(await events.describeArchive({ ArchiveName: 'all' })).toMatchObject({ EventCount: 0 });
    await expect(events.disableRule({ EventBusName: 'a', Name: 'Events-Archive-all' })).rejects.toMatchObject(
      { name: 'ManagedRuleException' },
    );
    await events.deleteArchive({ ArchiveName: 'all' });
    expect((await events.listRules({ EventBusName: 'a' })).Rules).toEqual([]);
  });
});

describe('the trace of an event', () => {
  it.each([10, 10_000])('names the field that did not match, with %i more characters', async (chars) => {
    await rule('a', 'big', { ...SHOP, detail: { total: [{ numeric: ['>', 100] }] } }, JOBS);
    const id = await put('a', { total: 7, text: 'x'.repeat(chars) });
    expect(await story(id)).toEqual([
      'published eventbridge.a',
      'filtered eventbridge.a rule big: detail.total [{"numeric":[">",100]}] did not match: the event has detail.total = 7',
      'dropped eventbridge.a no rule matches the event',
    ]);
  });

  it('is quoted by a wait that fails, whichever of many rules leads to the queue', async () => {
    await Promise.all(Array.from({ length: 22 }, (_, i) => rule('a', `r${i}`, { source: [`s${i}`] })));
    await rule('a', 'z', { source: ['till'] }, JOBS);
    expect(await story(await put('a'))).toContain('filtered eventbridge.a 3 more rules did not match');
    await expect(mq.waitForMessage({ channel: 'sqs.jobs', timeoutMs: 1 })).rejects.toThrow(
      'rule z: source = "till" did not match',
    );
  });

  it('says why a missing bus or a target of another service got nothing', async () => {
    const { events: lost } = await mq.trace(await put('declarde'));
    expect(lost.at(-1)).toMatchObject({ event: 'dropped', suggestion: 'eventbridge.declared' });
    await rule('a', 'r', SHOP, { Arn: arnOf('kinesis', 'stream/s') });
    expect((await story(await put('a'))).at(-1)).toMatch(/^dropped .* cannot deliver to this kind of target/);
  });
});

describe('the admin API', () => {
  it('has the declared resources, which work and survive a reset', async () => {
    await events.deleteEventBus({ Name: 'declared' });
    await mq.reset({});
    await put('declared', { total: 101 });
    await idle();
    expect(await bodies('jobs')).toHaveLength(1);
    expect(receiver.requests).toMatchObject([
      { url: '/crm', body: '{"total":101}', headers: { authorization: `Basic ${btoa('me:hush')}` } },
    ]);
    expect(await events.describeArchive({ ArchiveName: 'history' })).toMatchObject({ EventCount: 1 });
    const { edges } = await api('GET', 'topology');
    expect(edges.map(({ from, to }: Record<string, string>) => `${from} > ${to}`)).toEqual(
      expect.arrayContaining([
        'eventbridge-bus:declared > eventbridge-rule:declared:big',
        'eventbridge-rule:declared:big > sqs-queue:jobs',
        'eventbridge-rule:declared:big > eventbridge-destination:crm',
        `eventbridge-destination:crm > endpoint:${receiver.url}/crm`,
        'eventbridge-rule:declared:Events-Archive-history > eventbridge-archive:history',
      ]),
    );
    expect(await api('GET', 'resources/eventbridge-bus/declared')).toMatchObject({ subscriptions: 2 });
    const metrics = await (await fetch(`${env['POLYMQ_API']}/metrics`)).text();
    expect(metrics).toMatch(/service="events",operation="PutEvents"/);
    expect(metrics).toMatch(/^polymq_connector_events_total{connector="aws",event="bus_events"} [1-9]/m);
  });

  it('creates, changes and deletes a rule, and stores nothing of an invalid one', async () => {
    const create = (targets: unknown[]) =>
      api('POST', 'resources/eventbridge-rule', { bus: 'a', name: 'r', pattern: SHOP, targets });
    await expect(create([{ queue: 'line.fifo' }])).rejects.toThrow(/^400 .*SqsParameters/);
    await create([{ queue: 'jobs', deadLetterQueue: 'dead' }]);
    await expect(create([])).rejects.toThrow(/^409 /);
    const { definition } = await api('PATCH', 'resources/eventbridge-rule/a:r', { enabled: false });
    expect(definition).toMatchObject({
      enabled: false,
      pattern: JSON.stringify(SHOP),
      targets: [{ queue: 'jobs', deadLetterQueue: 'dead' }],
    });
    await api('DELETE', 'resources/eventbridge-rule/a:r');
    await api('DELETE', 'resources/eventbridge-destination/crm');
    expect([
      (await events.listRules({ EventBusName: 'a' })).Rules,
      (await events.listConnections({})).Connections,
    ]).toEqual([[], []]);
  });

  it('and other protocols put events on a bus', async () => {
    await rule('a', 'r', { source: ['shop', 'polymq'] }, JOBS);
    await api('POST', 'queues/eventbridge.a/publish', { body: '{"n":1}', properties: { Source: 'shop' } });
    const connection = await connect(env['AMQP_URL']!);
    onTestFinished(() => connection.close());
    await api('POST', 'aliases', { alias: 'amqp.default.inbox', channel: 'eventbridge.a' });
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue('inbox');
    channel.sendToQueue('inbox', Buffer.from('plain'));
    await channel.waitForConfirms();
    await api('POST', 'queues/eventbridge.a/publish', { body: 'tagged', attributes: { colour: 'red' } });
    await idle();
    expect(await parsed('jobs')).toMatchObject([
      { source: 'shop', detail: { n: 1 } },
      { source: 'polymq', detail: { body: 'plain' } },
      { attributes: { colour: 'red' }, detail: { body: 'tagged' } },
    ]);
  });
});
