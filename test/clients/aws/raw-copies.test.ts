import { CreateTopicCommand, PublishCommand, SubscribeCommand } from '@aws-sdk/client-sns';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { bodies, Queues, startAwsServer, type AwsServer } from './aws-server.ts';

let server: AwsServer;
let queues: Queues;
let TopicArn: string | undefined;
beforeEach(async () => {
  server = await startAwsServer();
  queues = new Queues(server);
  await queues.create({ MaximumMessageSize: '1024' }, 'q');
  ({ TopicArn } = await server.sns.send(new CreateTopicCommand({ Name: 't' })));
  const Endpoint = 'arn:aws:sqs:kubemq:000000000000:q';
  await server.sns.send(
    new SubscribeCommand({ TopicArn, Protocol: 'sqs', Endpoint, Attributes: { RawMessageDelivery: 'true' } }),
  );
});
afterEach(() => server.stop());

it('a raw message with characters that SQS does not allow arrives as base64', async () => {
  await server.sns.send(new PublishCommand({ TopicArn, Message: 'a\u0001b' }));
  expect(await queues.receive('q', { MessageAttributeNames: ['All'] })).toMatchObject([
    { Body: btoa('a\u0001b'), MessageAttributes: { 'polymq.encoding': { StringValue: 'base64' } } },
  ]);
});

it("the attributes of a raw message count towards its queue's size limit", async () => {
  for (const chars of [3000, 900]) {
    const MessageAttributes = { a: { DataType: 'String', StringValue: 'x'.repeat(chars) } };
    await server.sns.send(new PublishCommand({ TopicArn, Message: String(chars), MessageAttributes }));
  }
  expect(bodies(await queues.receive('q'))).toEqual(['900']);
});
