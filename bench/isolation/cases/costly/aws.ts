import { Aws } from '../../../soak/aws-client.js';
import type { Scene } from '../../case.js';
import { inParallel, times } from '../../clients.js';
import { costly } from './costly.js';

async function createQueues({ defer }: Scene, aws: Aws, prefix: string, count: number): Promise<string[]> {
  const urls: string[] = [];
  const arns: string[] = [];
  defer(() => inParallel(urls.length, 20, (index) => aws.sqs('DeleteQueue', { QueueUrl: urls[index] })));
  await inParallel(count, 20, async (index) => {
    const url = await aws.createQueue(`${prefix}-${index}`);
    urls.push(url);
    arns.push(await aws.arnOf(url));
  });
  return arns;
}

async function createTopic(scene: Scene, Name: string, queues: number, attributes = {}): Promise<string> {
  const aws = new Aws(scene.port('aws'));
  const arns = await createQueues(scene, aws, Name, queues);
  const TopicArn = await aws.sns({ Action: 'CreateTopic', Name }, 'TopicArn');
  scene.defer(() => aws.sns({ Action: 'DeleteTopic', TopicArn }, 'RequestId'));
  await inParallel(queues, 20, (index) =>
    aws.sns(
      { Action: 'Subscribe', TopicArn, Protocol: 'sqs', Endpoint: arns[index] ?? '', ...attributes },
      'SubscriptionArn',
    ),
  );
  await scene.step('publish');
  return TopicArn;
}

export const COSTLY_AWS = costly('aws', {
  async 'fan-out'(scene) {
    const TopicArn = await createTopic(scene, 'wide', scene.size(3000, 10));
    const entries = times(10, (index) =>
      ['Id', 'Message'].map(
        (field) => [`PublishBatchRequestEntries.member.${index + 1}.${field}`, `m${index}`] as const,
      ),
    );
    await new Aws(scene.port('aws')).sns(
      { Action: 'PublishBatch', TopicArn, ...Object.fromEntries(entries.flat()) },
      'MessageId',
    );
  },
  async filters(scene) {
    const TopicArn = await createTopic(scene, 'filtered', scene.size(20, 2), {
      'Attributes.entry.1.key': 'FilterPolicyScope',
      'Attributes.entry.1.value': 'MessageBody',
      'Attributes.entry.2.key': 'FilterPolicy',
      'Attributes.entry.2.value': JSON.stringify({ values: [{ suffix: 'x' }] }),
    });
    const Message = JSON.stringify({ values: times(scene.size(25_000, 100), String) });
    const aws = new Aws(scene.port('aws'));
    await scene.repeat(scene.size(20, 2), () =>
      aws.sns({ Action: 'Publish', TopicArn, Message }, 'MessageId'),
    );
  },
  async escapes({ port, size, defer }) {
    const aws = new Aws(port('aws'));
    const QueueUrl = await aws.createQueue('escapes');
    defer(() => aws.sqs('DeleteQueue', { QueueUrl }));
    const MessageBody = '<'.repeat(size(2 ** 20, 1000));
    const Version = '2012-11-05';
    await inParallel(10, 10, () =>
      aws.sns({ Action: 'SendMessage', Version, QueueUrl, MessageBody }, 'MessageId'),
    );
    await aws.sns({ Action: 'ReceiveMessage', Version, QueueUrl, MaxNumberOfMessages: '10' }, 'MessageId');
  },
});

export const COSTLY_EVENTBRIDGE = costly('eventbridge', {
  async 'fan-out'(scene) {
    const aws = new Aws(scene.port('aws'));
    const EventBusName = 'wide';
    const Targets = (await createQueues(scene, aws, 'target', 5)).map((Arn, index) => ({
      Id: `t${index}`,
      Arn,
    }));
    await aws.events('CreateEventBus', { Name: EventBusName });
    scene.defer(() => aws.events('DeleteEventBus', { Name: EventBusName }));
    await inParallel(scene.size(2000, 5), 10, async (index) => {
      await aws.events('PutRule', {
        EventBusName,
        Name: `r${index}`,
        EventPattern: '{"source":[{"wildcard":"*i*"}]}',
      });
      await aws.events('PutTargets', { EventBusName, Rule: `r${index}`, Targets });
    });
    await scene.step('put events');
    const Entries = times(10, () => ({ EventBusName, Source: 'wide', DetailType: 't', Detail: '{}' }));
    const answer = await aws.events<{ FailedEntryCount: number }>('PutEvents', { Entries });
    if (answer.FailedEntryCount > 0) throw new Error(`PutEvents failed: ${JSON.stringify(answer)}`);
  },
});
