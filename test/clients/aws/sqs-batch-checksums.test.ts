import { hash } from 'node:crypto';
import { SendMessageBatchCommand } from '@aws-sdk/client-sqs';
import { expect, it, onTestFinished } from 'vitest';
import { Queues, startAwsServer } from './aws-server.ts';

it('entries after a failed one have the checksums of their own bodies', async () => {
  const server = await startAwsServer();
  onTestFinished(() => server.stop());
  const QueueUrl = await new Queues(server).create({});
  const Entries = ['a', 'b', 'c'].map((Id) => ({ Id, MessageBody: Id, DelaySeconds: Id === 'a' ? 901 : 0 }));
  const { Successful } = await server.sqs.send(new SendMessageBatchCommand({ QueueUrl, Entries }));
  expect(Successful).toMatchObject(['b', 'c'].map((Id) => ({ Id, MD5OfMessageBody: hash('md5', Id) })));
});
