import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { clusterUrl } from '../../support/cluster/test-cluster.ts';
import { confirm, Hook } from '../aws/sns-rig.ts';
import { arnOf, AUTHENTICATION, SCHEDULE, scheduleTarget, SOON, startHook, User } from './teams.ts';

const FILTER = { AttributeName: 'FilterPolicy', AttributeValue: '{"a":["b"]}' };
const QUEUE = arnOf('sqs', 'billing');
const FUNCTION = arnOf('lambda', 'function:f');

const handler = await Hook.start();
afterAll(() => handler.stop());

function isRefused(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => false,
    (error: unknown) =>
      String(error).search(/not authorized|Access denied/) >= 0 || Promise.reject(error as Error),
  );
}

describe.each([false, true])(
  'teams that share resources, with isolateUsers: %s',
  { timeout: 120_000 },
  (isolateUsers) => {
    const server = useServer({
      connectors: ['aws'],
      config: {
        authentication: AUTHENTICATION,
        authorization: { isolateUsers },
        connectors: { aws: { captureDeliveries: clusterUrl === undefined } },
        functions: [{ name: 'f', url: handler.url }],
      },
    });
    const root = new User(server);
    let owner: User;
    let colleague: User;
    let other: User;
    const linkTo = (arn = '') => `${urlOf(server(), 'aws')}/?Action=Unsubscribe&SubscriptionArn=${arn}`;
    const shown = async (user: User, kind: string) =>
      (await user.api<Json<'ResourceSearchPage'>>(`GET resources?kind=${kind}`)).resources.length > 0;

    beforeAll(async () => {
      const rightsOf = (own: string) => ({
        read: ['sns.*', 'scheduler.*', 'eventbridge.default', own],
        write: ['sns.*', own],
        manage: ['scheduler.*', own],
      });
      owner = await root.add('owner', rightsOf('sqs.billing'));
      colleague = await root.add('colleague', rightsOf('sqs.billing'));
      other = await root.add('other', rightsOf('sqs.other'));
    });

    it("leaves a queue's subscription to those who may write to the queue, or have its link", async () => {
      const { TopicArn } = await root.sns.createTopic({ Name: 'queued' });
      const { QueueUrl } = await owner.sqs.createQueue({ QueueName: 'billing' });
      const subscribe = () => owner.sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: QUEUE });
      const { SubscriptionArn } = await subscribe();
      expect(await isRefused(other.sns.unsubscribe({ SubscriptionArn }))).toBe(true);
      expect(await isRefused(other.sns.setSubscriptionAttributes({ SubscriptionArn, ...FILTER }))).toBe(true);
      for (const token of ['', '&Token=', '&Token=guess'])
        expect((await fetch(linkTo(SubscriptionArn) + token)).status).toBe(403);
      await root.sns.publish({ TopicArn, Message: 'x' });
      const { Messages } = await owner.sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 20 });
      await colleague.sns.setSubscriptionAttributes({ SubscriptionArn, ...FILTER });
      expect((await fetch(JSON.parse(Messages![0]!.Body!).UnsubscribeURL)).status).toBe(200);
      const second = await subscribe();
      expect(second.SubscriptionArn).not.toBe(SubscriptionArn);
      await colleague.sns.unsubscribe({ SubscriptionArn: second.SubscriptionArn });
    });

    it("leaves an endpoint's subscription to its owner and the topic's managers", async () => {
      const hook = await startHook();
      const { TopicArn } = await root.sns.createTopic({ Name: 'posted' });
      const asked = { TopicArn, Protocol: 'http', Endpoint: hook.url, ReturnSubscriptionArn: true };
      const { SubscriptionArn } = await owner.sns.subscribe(asked);
      await confirm(hook);
      await other.sns.subscribe(asked);
      expect(await isRefused(other.sns.unsubscribe({ SubscriptionArn }))).toBe(true);
      expect(await isRefused(other.sns.setSubscriptionAttributes({ SubscriptionArn, ...FILTER }))).toBe(true);
      expect(await isRefused(other.sns.getSubscriptionAttributes({ SubscriptionArn }))).toBe(isolateUsers);
      for (const list of [
        await other.sns.listSubscriptions({}),
        await other.sns.listSubscriptionsByTopic({ TopicArn }),
      ])
        expect(JSON.stringify(list).includes(hook.url)).toBe(!isolateUsers);
      expect([await shown(owner, 'sns-subscription'), await shown(other, 'sns-subscription')]).toEqual([
        true,
        !isolateUsers,
      ]);
      for (const user of [root, owner])
        await user.sns.setSubscriptionAttributes({ SubscriptionArn, ...FILTER });
    });

    it("accepts an earlier release's link only without isolation", async () => {
      await root.sns.createTopic({ Name: 'old' });
      const value = { topic: 'old', protocol: 'sqs', endpoint: QUEUE, createdAt: 0, attributes: {} };
      await server().broker.change([{ do: 'put', kind: 'aws.subscription', key: 'old:1', value }]);
      expect((await fetch(linkTo(arnOf('sns', 'old:1')))).status).toBe(isolateUsers ? 403 : 200);
    });

    it('guards rules', async () => {
      for (const [Name, Arn] of Object.entries({ queue: QUEUE, function: FUNCTION })) {
        const { RuleArn: ResourceARN } = await owner.events.putRule({
          Name,
          EventPattern: '{"source":["s"]}',
        });
        await owner.events.putTargets({ Rule: Name, Targets: [{ Id: 't', Arn }] });
        expect(await isRefused(colleague.events.enableRule({ Name }))).toBe(isolateUsers && Arn === FUNCTION);
        expect(await isRefused(other.events.listTargetsByRule({ Rule: Name }))).toBe(isolateUsers);
        for (const change of [
          () => other.events.disableRule({ Name }),
          () => other.events.tagResource({ ResourceARN, Tags: [{ Key: 'a', Value: 'b' }] }),
          () => other.events.removeTargets({ Rule: Name, Ids: ['t'] }),
          () => other.events.putTargets({ Rule: Name, Targets: [{ Id: 't', Arn: arnOf('sqs', 'other') }] }),
        ])
          expect(await isRefused(change())).toBe(isolateUsers || Arn === QUEUE);
      }
      const refusal = await other.events.disableRule({ Name: 'queue' }).then(() => '', String);
      expect(refusal).toContain(isolateUsers ? 'event-bus/default' : 'billing');
      expect((await other.events.listRules({})).Rules).toHaveLength(isolateUsers ? 0 : 2);
      expect(await shown(other, 'eventbridge-rule')).toBe(!isolateUsers);
      await colleague.api('DELETE resources/eventbridge-rule/default:queue');
    });

    it('deletes a queue with Manage alone', async () => {
      const { sqs } = await root.add('manager', { manage: ['sqs.managed'] });
      const { QueueUrl } = await sqs.createQueue({ QueueName: 'managed' });
      expect(await isRefused(sqs.deleteQueue({ QueueUrl }))).toBe(false);
    });

    it('guards the queues of pending deliveries', async () => {
      const hook = await startHook();
      const { TopicArn } = await root.sns.createTopic({ Name: 'pending' });
      const { SubscriptionArn } = await owner.sns.subscribe({
        TopicArn,
        Protocol: 'http',
        Endpoint: hook.url,
        ReturnSubscriptionArn: true,
      });
      await root.events.updateEventBus({ Name: 'default' });
      for (const queue of ['eventbridge.default', `sns.pending.s.${SubscriptionArn!.split(':').pop()!}`])
        expect(await isRefused(other.api(`POST queues/${queue}/purge`, {}))).toBe(isolateUsers);
    });

    it('guards schedules', async () => {
      await root.scheduler.createScheduleGroup({ Name: 'shared' });
      for (const [Name, Arn] of Object.entries({ queue: QUEUE, function: FUNCTION })) {
        const named = { Name, GroupName: 'shared' };
        const schedule = { ...SCHEDULE, ...named, State: 'DISABLED', Target: scheduleTarget(Arn) } as const;
        await owner.scheduler.createSchedule(schedule);
        await owner.scheduler.updateSchedule(schedule);
        expect(await isRefused(other.scheduler.getSchedule(named))).toBe(isolateUsers);
        const Target = scheduleTarget(arnOf('sqs', 'other'));
        expect(await isRefused(other.scheduler.updateSchedule({ ...schedule, Target }))).toBe(
          isolateUsers || Arn === QUEUE,
        );
        expect(await isRefused(other.scheduler.deleteSchedule(named))).toBe(isolateUsers || Arn === QUEUE);
      }
      expect((await other.scheduler.listSchedules({})).Schedules).toHaveLength(isolateUsers ? 0 : 1);
      expect(await shown(other, 'scheduler-schedule')).toBe(!isolateUsers);
      await colleague.scheduler.deleteSchedule({ Name: 'queue', GroupName: 'shared' });
      expect(await isRefused(other.scheduler.deleteScheduleGroup({ Name: 'shared' }))).toBe(isolateUsers);
    });

    it('guards the pending deliveries of a schedule group', async () => {
      const named = { Name: 'now', GroupName: 'pending' };
      await root.scheduler.createScheduleGroup({ Name: 'pending' });
      const ScheduleExpression = `at(${new Date().toISOString().slice(0, 19)})`;
      await owner.scheduler.createSchedule({
        ...SCHEDULE,
        ...named,
        ScheduleExpression,
        Target: scheduleTarget(FUNCTION),
      });
      await expect.poll(() => root.api('GET queues/scheduler.pending/browse'), SOON).toBeDefined();
      expect(await isRefused(other.api('GET queues/scheduler.pending/browse'))).toBe(isolateUsers);
      for (const action of ['receive', 'purge'])
        expect(await isRefused(other.api(`POST queues/scheduler.pending/${action}`, {}))).toBe(isolateUsers);
      await expect(other.api('DELETE queues/scheduler.pending?force=true')).rejects.toThrow('Cannot delete');
    });

    // A cluster captures nothing, and so has no mobile push.
    it.skipIf(clusterUrl !== undefined)('guards platform endpoints', async () => {
      const { PlatformApplicationArn } = await root.sns.createPlatformApplication({
        Name: 'a',
        Platform: 'GCM',
        Attributes: { PlatformCredential: 'c' },
      });
      const { EndpointArn } = await owner.sns.createPlatformEndpoint({ PlatformApplicationArn, Token: 't' });
      const change = { EndpointArn, Attributes: { Enabled: 'false' } };
      await owner.sns.setEndpointAttributes(change);
      expect(await isRefused(other.sns.getEndpointAttributes({ EndpointArn }))).toBe(isolateUsers);
      expect(await isRefused(other.sns.setEndpointAttributes(change))).toBe(isolateUsers);
      expect(await isRefused(other.sns.deleteEndpoint({ EndpointArn }))).toBe(isolateUsers);
    });
  },
);
