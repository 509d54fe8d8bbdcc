import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import type { Life, Rig } from './rig.ts';

const arnOf = (queue: string) => `arn:aws:sqs:us-east-1:000000000000:${queue}`;

function withClients(life: (sqs: SQS, sns: SNS, name: string, rig: Rig) => Promise<void>): Life {
  return async (rig, name) => {
    const credentials = { accessKeyId: name, secretAccessKey: 'secret' };
    const options = { endpoint: rig.url('aws'), region: 'us-east-1', credentials };
    const [sqs, sns] = [new SQS(options), new SNS(options)];
    await life(sqs, sns, name, rig);
    sqs.destroy();
    sns.destroy();
  };
}

export const AWS_LIVES: Record<string, Life> = {
  sqs: withClients(async (sqs, _sns, name) => {
    const dead = await sqs.createQueue({ QueueName: `${name}-dead` });
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: arnOf(`${name}-dead`), maxReceiveCount: 1 });
    const { QueueUrl } = await sqs.createQueue({
      QueueName: name,
      Attributes: { RedrivePolicy },
      tags: { name },
    });
    await sqs.sendMessage({ QueueUrl, MessageBody: name, MessageGroupId: name });
    await sqs.receiveMessage({ QueueUrl, VisibilityTimeout: 0 });
    await sqs.receiveMessage({ QueueUrl });
    await sqs.startMessageMoveTask({ SourceArn: arnOf(`${name}-dead`) });
    await sqs.purgeQueue({ QueueUrl });
    await sqs.sendMessage({ QueueUrl, MessageBody: name, DelaySeconds: 900 });
    await sqs.deleteQueue({ QueueUrl });
    await sqs.deleteQueue({ QueueUrl: dead.QueueUrl });
  }),

  fifo: withClients(async (sqs, sns, name) => {
    const { QueueUrl } = await sqs.createQueue({
      QueueName: `${name}.fifo`,
      Attributes: { FifoQueue: 'true' },
    });
    const Attributes = { FifoTopic: 'true', ArchivePolicy: '{"MessageRetentionPeriod":"30"}' };
    const { TopicArn } = await sns.createTopic({ Name: `${name}.fifo`, Attributes });
    await sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: arnOf(`${name}.fifo`) });
    await sns.publish({ TopicArn, Message: name, MessageGroupId: name, MessageDeduplicationId: name });
    await sqs.receiveMessage({ QueueUrl, ReceiveRequestAttemptId: name, VisibilityTimeout: 3600 });
    await sns.setTopicAttributes({ TopicArn, AttributeName: 'ArchivePolicy', AttributeValue: '{}' });
    await sns.deleteTopic({ TopicArn });
    await sqs.deleteQueue({ QueueUrl });
  }),

  sns: withClients(async (sqs, sns, name, rig) => {
    const { QueueUrl } = await sqs.createQueue({ QueueName: name });
    const { TopicArn } = await sns.createTopic({ Name: name });
    const { SubscriptionArn } = await sns.subscribe({
      TopicArn,
      Protocol: 'sqs',
      Endpoint: arnOf(name),
      Attributes: { FilterPolicy: JSON.stringify({ [name]: [{ prefix: name }] }) },
    });
    const hook = rig.endpoint(name);
    await sns.subscribe({ TopicArn, Protocol: 'http', Endpoint: hook.url });
    await sns.confirmSubscription({
      TopicArn,
      Token: (JSON.parse(await hook.next()) as { Token: string }).Token,
    });
    const unconfirmed = rig.endpoint(`${name}-unconfirmed`);
    await sns.subscribe({ TopicArn, Protocol: 'http', Endpoint: unconfirmed.url });
    await unconfirmed.next();
    const MessageAttributes = { [name]: { DataType: 'String', StringValue: name } };
    await sns.publish({ TopicArn, Message: name, MessageAttributes });
    await hook.next();
    await sns.unsubscribe({ SubscriptionArn });
    await sns.deleteTopic({ TopicArn });
    await sqs.deleteQueue({ QueueUrl });
  }),

  platform: withClients(async (_sqs, sns, name) => {
    const application = { Name: name, Platform: 'GCM', Attributes: { PlatformCredential: name } };
    const { PlatformApplicationArn } = await sns.createPlatformApplication(application);
    await sns.createPlatformEndpoint({ PlatformApplicationArn, Token: name });
    await sns.deletePlatformApplication({ PlatformApplicationArn });
  }),
};
