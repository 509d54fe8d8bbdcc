import { Agent } from 'node:http';
import { ServiceBusAdministrationClient } from '@azure/service-bus';
import { describe, expect, it } from 'vitest';
import { linksOfBoth, startRig, testEdits, testFixedFields, testRemovals, type Rig } from './rig.ts';

/** What the administration client reads, without the port in URLs. */
async function ask({ port }: Rig, call: (admin: ServiceBusAdministrationClient) => Promise<unknown>) {
  const admin = new ServiceBusAdministrationClient(
    `Endpoint=sb://127.0.0.1:${port};UseDevelopmentEmulator=true;SharedAccessKeyName=any;SharedAccessKey=none`,
    { agent: new Agent() },
  );
  const text = JSON.stringify(await call(admin), (key, value: unknown) =>
    key === '_response' ? undefined : value,
  );
  return JSON.parse(text.replaceAll(`:${port}/`, '/')) as unknown;
}

const common = {
  status: 'SendDisabled',
  defaultMessageTimeToLive: 'P1D',
  autoDeleteOnIdle: 'P2D',
  enableBatchedOperations: false,
  userMetadata: 'shop',
};
const sending = {
  duplicateDetectionHistoryTimeWindow: 'PT1M',
  maxSizeInMegabytes: 2_048,
  maxMessageSizeInKilobytes: 512,
  enableExpress: true,
};
const receiving = {
  lockDuration: 'PT30S',
  maxDeliveryCount: 3,
  deadLetteringOnMessageExpiration: true,
  forwardTo: 'next',
  forwardDeadLetteredMessagesTo: 'failed',
};
const targets = ['next', 'failed'];
const audit = { topic: 'events', name: 'audit' };
const withAudit = (fields: object) => ({
  queues: targets,
  topics: ['events'],
  subscriptions: [{ ...audit, ...fields }],
});

describe('the declared kinds of Service Bus', () => {
  testEdits('service-bus', [
    {
      title: 'a queue',
      full: { queues: [{ name: 'jobs', ...common, ...sending, ...receiving }, ...targets] },
      bare: { queues: ['jobs', ...targets] },
      read: async (rig) => [
        await ask(rig, (admin) => admin.getQueue('jobs')),
        rig.broker.queueStats('servicebus.jobs' as never)?.settings,
      ],
    },
    {
      title: 'a topic',
      full: { topics: [{ name: 'events', ...common, ...sending, supportOrdering: false }] },
      bare: { topics: ['events'] },
      read: (rig) => ask(rig, (admin) => admin.getTopic('events')),
    },
    {
      title: 'a subscription with its rules',
      full: withAudit({
        ...common,
        ...receiving,
        status: 'ReceiveDisabled',
        deadLetteringOnFilterEvaluationExceptions: false,
        rules: [
          { name: 'total', sqlFilter: 'total > 100', action: "SET priority = 'high'" },
          { name: 'refunds', correlationFilter: { label: 'refund', properties: { shop: 7 } } },
        ],
      }),
      bare: withAudit({}),
      read: (rig) =>
        ask(rig, async (admin) => [
          await admin.getSubscription('events', 'audit'),
          await Array.fromAsync(admin.listRules('events', 'audit')),
        ]),
    },
  ]);

  testFixedFields('service-bus', [
    [['requiresSession'], withAudit({ requiresSession: true }), withAudit({ maxDeliveryCount: 2 })],
    [
      ['requiresDuplicateDetection', 'enablePartitioning'],
      { queues: ['jobs'] },
      { queues: [{ name: 'jobs', requiresDuplicateDetection: true, enablePartitioning: true }] },
    ],
  ]);

  testRemovals('service-bus', [
    ['servicebus-queue', { queues: ['jobs'] }, { isStore: true, channels: 3 }],
    ['servicebus-topic', { topics: ['events'] }, { isStore: false, channels: 1 }],
    ['servicebus-subscription', withAudit({}), { isStore: false, channels: 3 }],
  ]);

  it('keeps a topic that has a subscription', async () => {
    const rig = await startRig('service-bus');
    await rig.apply(withAudit({}));
    await expect(rig.remove('servicebus-topic', 'events', true)).rejects.toThrow(
      'it still has subscriptions',
    );
  });

  it('gives one state to all spellings of a target and of a duration', async () => {
    const short = withAudit({
      forwardTo: 'next',
      forwardDeadLetteredMessagesTo: 'events',
      lockDuration: 'PT2M',
    });
    const long = withAudit({
      forwardTo: 'sb://shop.servicebus.windows.net/Next',
      forwardDeadLetteredMessagesTo: 'https://localhost/events',
      lockDuration: 'PT120S',
      maxDeliveryCount: 10,
      rules: [{ name: '$Default' }],
    });
    expect(await linksOfBoth('service-bus', short, long)).toEqual([
      'servicebus-subscription > source servicebus-topic events',
      'servicebus-subscription > target servicebus-queue next',
      'servicebus-subscription > dead-letter servicebus-topic events',
    ]);
  });

  it('refuses a topic that has the name of a queue', async () => {
    const rig = await startRig('service-bus');
    await expect(rig.apply({ queues: ['jobs'], topics: ['jobs'] })).rejects.toThrow('already exists');
  });
});
