import { arnOf } from '../../../../test/support/uniform-clients/aws.ts';
import type { Client } from '../../../../test/support/uniform-clients/client.ts';
import { eventBridge } from '../../../../test/support/uniform-clients/eventbridge.ts';
import { sns } from '../../../../test/support/uniform-clients/sns.ts';
import { sqs } from '../../../../test/support/uniform-clients/sqs.ts';
import { SqsConnection } from '../../../client/sqs.ts';
import type { Scene } from '../../case.ts';
import { inParallel, open, times } from '../../clients.ts';
import { costly } from './costly.ts';

/** Returns their ARNs. */
async function createQueues(scene: Scene, prefix: string, count: number): Promise<string[]> {
  const client = await open(scene, sqs);
  const names = times(count, (index) => `${prefix}-${index}`);
  scene.defer(() => inParallel(count, 20, (index) => client.remove(names[index]!)));
  await inParallel(count, 20, (index) => client.create(names[index]!));
  return names.map((name) => arnOf('sqs', name));
}

async function createTopic(
  scene: Scene,
  Name: string,
  queues: number,
  Attributes?: Record<string, string>,
): Promise<Client> {
  const client = await open(scene, sns);
  const arns = await createQueues(scene, Name, queues);
  const { TopicArn } = await client.sns.createTopic({ Name });
  scene.defer(() => client.sns.deleteTopic({ TopicArn }));
  await inParallel(queues, 20, (index) =>
    client.sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: arns[index], Attributes }),
  );
  await scene.step('publish');
  return client;
}

export const COSTLY_AWS = costly('aws', {
  async 'fan-out'(scene) {
    const client = await createTopic(scene, 'wide', scene.size(3000, 10));
    await client.send(
      'wide',
      times(10, (index) => ({ body: `m${index}` })),
    );
  },
  async filters(scene) {
    const client = await createTopic(scene, 'filtered', scene.size(20, 2), {
      FilterPolicyScope: 'MessageBody',
      FilterPolicy: JSON.stringify({ values: [{ suffix: 'x' }] }),
    });
    const body = JSON.stringify({ values: times(scene.size(25_000, 100), String) });
    await scene.repeat(scene.size(20, 2), () => client.send('filtered', [{ body }]));
  },
  async escapes(scene) {
    const client = await open(scene, sqs);
    await client.create('escapes');
    scene.defer(() => client.remove('escapes'));
    // The SDK no longer speaks the query protocol, whose answers are XML.
    const query = async (input: Record<string, string>): Promise<void> => {
      const connection = await SqsConnection.open(scene.port('aws'));
      scene.defer(() => connection.close());
      await connection.callSns(
        { Version: '2012-11-05', QueueUrl: client.urlOf('escapes'), ...input },
        'MessageId',
      );
    };
    const MessageBody = '<'.repeat(scene.size(2 ** 20, 1000));
    await inParallel(10, 10, () => query({ Action: 'SendMessage', MessageBody }));
    await query({ Action: 'ReceiveMessage', MaxNumberOfMessages: '10' });
  },
});

export const COSTLY_EVENTBRIDGE = costly('eventbridge', {
  async 'fan-out'(scene) {
    const { events } = await open(scene, eventBridge);
    const EventBusName = 'wide';
    const Targets = (await createQueues(scene, 'target', 5)).map((Arn, index) => ({
      Id: `t${index}`,
      Arn,
    }));
    await events.createEventBus({ Name: EventBusName });
    scene.defer(() => events.deleteEventBus({ Name: EventBusName }));
    await inParallel(scene.size(2000, 5), 10, async (index) => {
      await events.putRule({
        EventBusName,
        Name: `r${index}`,
        EventPattern: '{"source":[{"wildcard":"*i*"}]}',
      });
      await events.putTargets({ EventBusName, Rule: `r${index}`, Targets });
    });
    await scene.step('put events');
    const Entries = times(10, () => ({ EventBusName, Source: 'wide', DetailType: 't', Detail: '{}' }));
    const answer = await events.putEvents({ Entries });
    if (answer.FailedEntryCount !== 0) throw new Error(`PutEvents failed: ${JSON.stringify(answer)}`);
  },
});
