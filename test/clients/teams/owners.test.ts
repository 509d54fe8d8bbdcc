import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { silentLog, type Log } from '../../../src/base/log.ts';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { startServer } from '../../support/broker/server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { confirm, Hook } from '../aws/sns-rig.ts';
import {
  arnOf,
  AUTHENTICATION,
  SCHEDULE,
  scheduleTarget,
  SOON,
  startHook,
  User,
  type Running,
} from './teams.ts';

const folder = temporaryFolder();
let running: Running;
const root = new User(() => running);
let names = 0;
let handler: Hook;
const warn = vi.fn();
const log: Log = { ...silentLog, warn, child: () => log };

async function start(isolateUsers?: false): Promise<void> {
  running = await startServer({
    folder: folder.path,
    log,
    connectors: ['aws', 'gcp'],
    config: {
      authentication: AUTHENTICATION,
      authorization: { isolateUsers },
      trace: { enable: true },
      connectors: { pubSub: { pushAllowHttp: true } },
      functions: [{ name: 'f', url: handler.url }],
    },
  });
}

beforeAll(async () => {
  handler = await Hook.start();
  await start();
});
afterAll(async () => {
  await running.stop();
  await handler.stop();
  folder.remove();
});

/** Something that a user has set up to deliver. */
interface Deliverer {
  /** Its path below `resources/`. */
  readonly resource: string;
  /** Returns the message's id. */
  send(): Promise<string | undefined>;
  readonly delivered: () => number | Promise<number | undefined>;
  /** Sets the same destination again. */
  repeat(user: User): Promise<unknown>;
}

async function rule(user: User, Name: string, Arn: string): Promise<Omit<Deliverer, 'delivered'>> {
  const repeat = (one: User) =>
    one.events.putTargets({ EventBusName: Name, Rule: Name, Targets: [{ Id: 't', Arn }] });
  await root.events.createEventBus({ Name });
  await user.events.putRule({ EventBusName: Name, Name, EventPattern: '{"source":["s"]}' });
  await repeat(user);
  const Entries = [{ EventBusName: Name, Source: 's', DetailType: 't', Detail: '{}' }];
  const send = async () => (await root.events.putEvents({ Entries })).Entries![0]!.EventId;
  return { resource: `eventbridge-rule/${Name}:${Name}`, send, repeat };
}

function subscriptionPath(arn = ''): string {
  return `sns-subscription/${arn.split(':').slice(5).join(':')}`;
}

const KINDS = {
  async 'a push subscription'(user, name) {
    const hook = await startHook();
    const pushConfig = { pushEndpoint: hook.url };
    await root.pubsub(`PUT topics/${name}`, {});
    await user.pubsub(`PUT subscriptions/${name}`, { topic: `projects/p/topics/${name}`, pushConfig });
    const publish = () => root.pubsub(`POST topics/${name}:publish`, { messages: [{ data: 'eA==' }] });
    return {
      resource: `pubsub-subscription/${name}`,
      send: async () => ((await publish()) as { messageIds: string[] }).messageIds[0],
      delivered: () => hook.posts.length,
      repeat: (one) => one.pubsub(`POST subscriptions/${name}:modifyPushConfig`, { pushConfig }),
    };
  },
  async 'an SNS HTTP subscription'(user, Name) {
    const hook = await startHook();
    const { TopicArn } = await root.sns.createTopic({ Name });
    const repeat = (one: User) =>
      one.sns.subscribe({ TopicArn, Protocol: 'http', Endpoint: hook.url, ReturnSubscriptionArn: true });
    const { SubscriptionArn } = await repeat(user);
    await confirm(hook);
    return {
      resource: subscriptionPath(SubscriptionArn),
      send: async () => (await root.sns.publish({ TopicArn, Message: 'x' })).MessageId,
      delivered: () => hook.posts.length - 1,
      repeat,
    };
  },
  async 'an SNS function subscription'(user, Name) {
    const { TopicArn } = await root.sns.createTopic({ Name });
    const repeat = (one: User) =>
      one.sns.subscribe({ TopicArn, Protocol: 'lambda', Endpoint: arnOf('lambda', 'function:f') });
    const { SubscriptionArn } = await repeat(user);
    return {
      resource: subscriptionPath(SubscriptionArn),
      send: async () => (await root.sns.publish({ TopicArn, Message: 'x' })).MessageId,
      delivered: () => handler.posts.filter(({ body }) => body.includes(SubscriptionArn!)).length,
      repeat,
    };
  },
  async 'a rule'(user, name) {
    await root.sqs.createQueue({ QueueName: name });
    return { ...(await rule(user, name, arnOf('sqs', name))), delivered: () => root.depthOf(name) };
  },
  async 'an API destination'(user, Name) {
    const hook = await startHook();
    const { ConnectionArn } = await user.events.createConnection({
      Name,
      AuthorizationType: 'BASIC',
      AuthParameters: { BasicAuthParameters: { Username: 'u', Password: 'p' } },
    });
    const destination = { Name, ConnectionArn, HttpMethod: 'POST', InvocationEndpoint: hook.url } as const;
    const { ApiDestinationArn } = await user.events.createApiDestination(destination);
    return {
      ...(await rule(root, Name, ApiDestinationArn!)),
      resource: `eventbridge-destination/${Name}`,
      delivered: () => hook.posts.length,
      repeat: (one) => one.events.updateApiDestination(destination),
    };
  },
} satisfies Record<string, (user: User, name: string) => Promise<Deliverer>>;

/** The user has every right to the resources that have its name. */
function addUser(name: string): Promise<User> {
  return root.add(name, { read: [`*.${name}*`], write: [`*.${name}*`], manage: [`*.${name}*`] });
}

function detailOf(resource: string): Promise<Json<'ResourceDetail'>> {
  return root.api(`GET resources/${resource}`);
}

async function removeUser(name: string, resource: string): Promise<void> {
  await root.api(`DELETE users/${name}`);
  await expect
    .poll(async () => (await detailOf(resource)).waiting, SOON)
    .toContain(`Its owner ${name} was removed`);
}

async function traceOf(id: string | undefined): Promise<string> {
  return JSON.stringify(await root.api(`GET trace?messageId=${id!}`));
}

async function expectHeld(name: string, deliverer: Deliverer): Promise<string | undefined> {
  const id = await deliverer.send();
  await expect
    .poll(() => traceOf(id), SOON)
    .toMatch(new RegExp(`is paused: .*owner ${name} (may not|was removed)`));
  expect(await deliverer.delivered()).toBe(0);
  return id;
}

/** Sets one up, removes its owner, and sends a message. */
async function paused(create: (user: User, name: string) => Promise<Deliverer>) {
  const name = `team${++names}`;
  const deliverer = await create(await addUser(name), name);
  // While it delivers, repeating it does not change the owner.
  await deliverer.repeat(root);
  await removeUser(name, deliverer.resource);
  return { name, deliverer, id: await expectHeld(name, deliverer) };
}

describe("what delivers on a user's behalf", { timeout: 120_000 }, () => {
  it.each(Object.entries(KINDS))('%s says why it waits, and can be taken over', async (_, create) => {
    const { name, deliverer } = await paused(create);
    expect(JSON.stringify((await detailOf(deliverer.resource)).problems)).toContain(
      `owner ${name} was removed`,
    );
    expect(JSON.stringify(await root.api('GET topology'))).toContain(`owner ${name} was removed`);
    const { deliveries } = await root.api<Json<'UserDeliveries'>>(`GET users/${name}/deliveries`);
    expect(deliveries.filter((one) => one.paused).map(({ kind, id }) => `${kind}/${id}`)).toContain(
      deliverer.resource,
    );
    await deliverer.repeat(root);
    await expect.poll(() => deliverer.delivered(), SOON).toBe(1);
    expect((await detailOf(deliverer.resource)).waiting).toBeUndefined();
    expect(warn.mock.calls.filter((call) => JSON.stringify(call).includes(`owner ${name} `))).toHaveLength(1);
  });

  it('stays paused after a restart and for a new user of the name, until that one takes it over', async () => {
    const all = [];
    for (const create of Object.values(KINDS)) all.push(await paused(create));
    await running.stop();
    await start();
    for (const { name, deliverer } of all) {
      await expectHeld(name, deliverer);
      const namesake = await addUser(name);
      await expectHeld(name, deliverer);
      await deliverer.repeat(namesake);
      await expect.poll(() => deliverer.delivered(), SOON).toBe(3);
    }
  });

  it.each(Object.entries(KINDS))('%s waits for as long as a right is revoked', async (_, create) => {
    const name = `team${++names}`;
    const deliverer: Deliverer = await create(await addUser(name), name);
    const own = [`*.${name}*`];
    await root.api(`PATCH users/${name}`, { revoke: { read: own, write: own, manage: own } });
    await expectHeld(name, deliverer);
    await root.api(`PATCH users/${name}`, { grant: { read: own, write: own, manage: own } });
    await expect.poll(() => deliverer.delivered(), SOON).toBe(1);
  });

  it.each(Object.entries(KINDS))(
    '%s outlives a revoked right if isolation is turned off',
    async (_, create) => {
      await running.stop();
      await start(false);
      const name = `team${++names}`;
      const deliverer: Deliverer = await create(await addUser(name), name);
      const own = [`*.${name}*`];
      await root.api(`PATCH users/${name}`, { revoke: { read: own, write: own, manage: own } });
      expect((await detailOf(deliverer.resource)).waiting).toBeUndefined();
      await deliverer.send();
      await expect.poll(() => deliverer.delivered(), SOON).toBe(1);
    },
  );

  it('pauses a push whose isolated owner may no longer read the topic, whatever else is changed', async () => {
    await running.stop();
    await start();
    const deliverer = await KINDS['a push subscription'](await addUser('narrow'), 'narrow');
    await root.api('PATCH users/narrow', {
      revoke: { read: ['*.narrow*'] },
      grant: { read: ['gcp.sub.narrow'] },
    });
    const { definition } = await root.api<Json<'ResourceDetail'>>(`PATCH resources/${deliverer.resource}`, {
      labels: { a: 'b' },
    });
    await expectHeld('narrow', deliverer);
    await root.api(`PATCH resources/${deliverer.resource}`, { pushConfig: definition['pushConfig'] });
    await expect.poll(() => deliverer.delivered(), SOON).toBe(1);
  });

  it("lets other rules pass a paused one, and keeps a removed target's events from it", async () => {
    const { name, deliverer, id } = await paused((user, rule) => KINDS['a rule'](user, rule));
    const EventBusName = name;
    await root.sqs.createQueue({ QueueName: 'bystander' });
    await root.events.putRule({ EventBusName, Name: 'other', EventPattern: '{"source":["s"]}' });
    const { TopicArn } = await root.sns.createTopic({ Name: 'bystander' });
    await root.sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: arnOf('sqs', 'bystander') });
    await root.events.putTargets({ EventBusName, Rule: 'other', Targets: [{ Id: 't', Arn: TopicArn }] });
    // These are more than the attempts that run at once.
    const Entries = Array.from({ length: 10 }, () => ({
      EventBusName,
      Source: 's',
      DetailType: 't',
      Detail: '{}',
    }));
    for (let i = 0; i < 15; i++) await root.events.putEvents({ Entries });
    await expect.poll(() => root.depthOf('bystander'), SOON).toBe(150);
    await root.events.removeTargets({ EventBusName, Rule: name, Ids: ['t'] });
    await expect.poll(() => traceOf(id), SOON).toContain('the target was removed');
    expect(await deliverer.delivered()).toBe(0);
  });

  it.each([
    ['keeps', 'sqs.keeps', 1],
    ['loses', '*.loses', 0],
  ])(
    "dead-letters a removed target's events only if its owner %s the right to",
    async (name, revoked, count) => {
      await running.stop();
      await start();
      const dead = `${name}-dead`;
      const [Arn, DeadLetterConfig] = [arnOf('sqs', name), { Arn: arnOf('sqs', dead) }];
      for (const QueueName of [name, dead]) await root.sqs.createQueue({ QueueName });
      const rights = [`eventbridge.${name}`, `sqs.${dead}`];
      const user = await root.add(name, {
        read: [revoked, ...(count === 1 ? rights : [])],
        write: [revoked, ...rights],
      });
      const { send } = await rule(user, name, Arn);
      const ofRule = { EventBusName: name, Rule: name };
      await user.events.putTargets({
        ...ofRule,
        Targets: [{ Id: 't', Arn, DeadLetterConfig, RetryPolicy: { MaximumRetryAttempts: 0 } }],
      });
      await root.api(`PATCH users/${name}`, { revoke: { read: [revoked], write: [revoked] } });
      const id = await send();
      await expect.poll(() => traceOf(id), SOON).toContain('is paused');
      await root.events.removeTargets({ ...ofRule, Ids: ['t'] });
      await expect.poll(() => traceOf(id), SOON).toContain('the target was removed');
      await expect.poll(() => root.depthOf(dead), SOON).toBe(count);
      expect(await root.depthOf(name)).toBe(0);
    },
  );
});

describe("timed work on a user's behalf", { timeout: 120_000 }, () => {
  const advance = (ms: number) => root.api('POST test/clock', { advanceMs: ms });
  const DAY_MS = 86_400_000;

  beforeAll(async () => {
    await running.stop();
    running = await startServer({
      alone: true,
      connectors: ['aws'],
      config: {
        authentication: AUTHENTICATION,
        testApi: { enable: true },
      },
    });
  });

  it('fires a one-time schedule late, once it has been taken over', async () => {
    const user = await addUser('timed');
    await user.sqs.createQueue({ QueueName: 'timed' });
    await user.scheduler.createScheduleGroup({ Name: 'timed' });
    const schedule = {
      ...SCHEDULE,
      Name: 'once',
      GroupName: 'timed',
      ScheduleExpression: `at(${new Date(Date.now() + DAY_MS).toISOString().slice(0, 19)})`,
      ActionAfterCompletion: 'DELETE',
      Target: scheduleTarget(arnOf('sqs', 'timed')),
    } as const;
    await user.scheduler.createSchedule(schedule);
    await removeUser('timed', 'scheduler-schedule/timed:once');
    await advance(2 * DAY_MS);
    expect(await root.depthOf('timed')).toBe(0);
    await root.scheduler.updateSchedule(schedule);
    await expect.poll(() => root.depthOf('timed'), SOON).toBe(1);
  });

  it('fires a scheduled rule when the right returns', async () => {
    const rights = { read: ['eventbridge.default'], write: ['sqs.daily'] };
    const user = await root.add('daily', rights);
    await root.sqs.createQueue({ QueueName: 'daily' });
    await user.events.putRule({ Name: 'daily', ScheduleExpression: 'rate(1 day)' });
    await user.events.putTargets({ Rule: 'daily', Targets: [{ Id: 't', Arn: arnOf('sqs', 'daily') }] });
    await root.api('PATCH users/daily', { revoke: rights });
    await advance(DAY_MS);
    expect(await root.depthOf('daily')).toBe(0);
    await root.api('PATCH users/daily', { grant: rights });
    await expect.poll(() => root.depthOf('daily'), SOON).toBe(1);
  });

  it('pauses a move task', async () => {
    const { sqs } = await addUser('mover');
    const SourceArn = arnOf('sqs', 'mover-dead');
    const { QueueUrl } = await sqs.createQueue({ QueueName: 'mover-dead' });
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: SourceArn, maxReceiveCount: 1 });
    await sqs.createQueue({ QueueName: 'mover', Attributes: { RedrivePolicy } });
    const Entries = Array.from({ length: 10 }, (_, i) => ({ Id: `m${i}`, MessageBody: 'x' }));
    for (let i = 0; i < 10; i++) await sqs.sendMessageBatch({ QueueUrl, Entries });
    await sqs.startMessageMoveTask({
      SourceArn,
      DestinationArn: arnOf('sqs', 'mover'),
      MaxNumberOfMessagesPerSecond: 1,
    });
    const rights = { read: ['*.mover*'], write: ['*.mover*'] };
    await root.api('PATCH users/mover', { revoke: rights });
    await advance(200_000);
    expect((await root.sqs.listMessageMoveTasks({ SourceArn })).Results).toMatchObject([
      { Status: 'RUNNING', FailureReason: expect.stringContaining('owner mover may not') },
    ]);
    expect(await root.depthOf('mover')).toBeLessThan(100);
    await root.api('PATCH users/mover', { grant: rights });
    await expect.poll(() => advance(50_000).then(() => root.depthOf('mover')), SOON).toBe(100);
  });

  it('returns no dead letter to a queue that the owner of the move task may not write to', async () => {
    const { sqs } = await root.add('back', { read: ['sqs.back*'], write: ['sqs.back*', 'sqs.last'] });
    const admin = root.sqs;
    const SourceArn = arnOf('sqs', 'back');
    const task = async () => (await admin.listMessageMoveTasks({ SourceArn })).Results![0];
    await admin.createQueue({ QueueName: 'back' });
    const Attributes = {
      RedrivePolicy: JSON.stringify({ deadLetterTargetArn: SourceArn, maxReceiveCount: 1 }),
    };
    for (let i = 0; i < 50; i++) await admin.createQueue({ QueueName: `back${i}`, Attributes });
    const { QueueUrl } = await admin.createQueue({ QueueName: 'last', Attributes });
    const Entries = Array.from({ length: 10 }, (_, i) => ({ Id: `m${i}`, MessageBody: 'x' }));
    for (let i = 0; i < 10; i++) await admin.sendMessageBatch({ QueueUrl, Entries });
    const receive = () => admin.receiveMessage({ QueueUrl, MaxNumberOfMessages: 10, VisibilityTimeout: 0 });
    await expect.poll(() => receive().then(() => root.depthOf('back')), SOON).toBe(100);

    await sqs.startMessageMoveTask({ SourceArn, MaxNumberOfMessagesPerSecond: 1 });
    await root.api('PATCH users/back', { revoke: { write: ['sqs.last'] } });
    expect(await task()).toMatchObject({
      Status: 'RUNNING',
      FailureReason: expect.stringContaining('sqs.last'),
    });
    await admin.setQueueAttributes({ QueueUrl, Attributes: { RedrivePolicy: '' } });
    await expect
      .poll(() => advance(2000).then(task), SOON)
      .toMatchObject({ Status: 'FAILED', FailureReason: expect.stringContaining('sqs.last') });
  });

  it('pauses the replay of an SNS archive', async () => {
    const { sqs, sns } = await addUser('archived');
    const Name = 'archived.fifo';
    await sqs.createQueue({ QueueName: Name, Attributes: { FifoQueue: 'true' } });
    const { TopicArn } = await sns.createTopic({
      Name,
      Attributes: { FifoTopic: 'true', ArchivePolicy: '{"MessageRetentionPeriod":"30"}' },
    });
    const { BeginningArchiveTime: StartingPoint } = (await sns.getTopicAttributes({ TopicArn })).Attributes!;
    const EndingPoint = new Date(Date.parse(StartingPoint!) + DAY_MS).toISOString();
    const ReplayPolicy = JSON.stringify({ PointType: 'Timestamp', StartingPoint, EndingPoint });
    const asked = { TopicArn, Protocol: 'sqs', Endpoint: arnOf('sqs', Name) };
    const { SubscriptionArn } = await sns.subscribe({ ...asked, Attributes: { ReplayPolicy } });
    await removeUser('archived', subscriptionPath(SubscriptionArn));
    await root.sns.publish({ TopicArn, Message: 'x', MessageGroupId: 'g', MessageDeduplicationId: 'd' });
    await advance(5000);
    expect(await root.depthOf(Name)).toBe(0);
    await root.sns.subscribe(asked);
    await expect.poll(() => root.depthOf(Name), SOON).toBe(1);
  });

  it('pauses an EventBridge replay', async () => {
    await KINDS['a rule'](root, 'again');
    await root.events.createArchive({
      ArchiveName: 'again',
      EventSourceArn: arnOf('events', 'event-bus/again'),
    });
    await root.events.putEvents({
      Entries: [{ EventBusName: 'again', Source: 's', DetailType: 't', Detail: '{}' }],
    });
    await (
      await addUser('again')
    ).events.startReplay({
      ReplayName: 'first',
      EventSourceArn: arnOf('events', 'archive/again'),
      EventStartTime: new Date(0),
      EventEndTime: new Date(Date.now() + 100 * DAY_MS),
      Destination: { Arn: arnOf('events', 'event-bus/again') },
    });
    await expect.poll(() => root.depthOf('again'), SOON).toBe(2);
    await root.api('PATCH users/again', { revoke: { write: ['*.again*'] } });
    // A short replay ends before its owner can be removed, so a copy of it is stored as unfinished.
    const { kind, value } = running.broker.registry.get<object>('aws.event-replay', 'first')!;
    await running.broker.change([
      { do: 'put', kind, key: 'second', value: { ...value, state: 'RUNNING', cursor: undefined } },
    ]);
    await advance(1000);
    expect(await root.events.describeReplay({ ReplayName: 'second' })).toMatchObject({
      State: 'RUNNING',
      StateReason: expect.stringContaining('owner again may not'),
    });
    await root.api('PATCH users/again', { grant: { write: ['*.again*'] } });
    await expect.poll(() => root.depthOf('again'), SOON).toBe(3);
  });
});
