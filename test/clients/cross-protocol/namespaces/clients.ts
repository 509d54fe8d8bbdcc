import { SNSClient } from '@aws-sdk/client-sns';
import {
  ChangeMessageVisibilityCommand,
  GetQueueAttributesCommand,
  ListQueuesCommand,
  SQSClient,
  type Message,
} from '@aws-sdk/client-sqs';
import { onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../../src/app/start.ts';
import { Queues } from '../../aws/aws-server.ts';
import { Topics } from '../../aws/sns-rig.ts';
import { connectClients, type Clients } from '../../gcp/clients.ts';
import { urlOf } from '../../../support/broker/server.ts';

/** The AWS SDK in one region and with one access key, for the running test. */
export class AwsUser {
  readonly sqs: SQSClient;
  readonly sns: SNSClient;
  readonly queues: Queues;
  readonly topics: Topics;

  constructor(running: RunningBroker, region: string, accessKeyId = 'test') {
    const credentials = { accessKeyId, secretAccessKey: 'secret' };
    const options = { endpoint: urlOf(running, 'aws'), region, credentials };
    this.sqs = new SQSClient(options);
    this.sns = new SNSClient(options);
    this.queues = new Queues(this);
    this.topics = new Topics(this);
    onTestFinished(() => {
      this.sqs.destroy();
      this.sns.destroy();
    });
  }

  async attributesOf(QueueUrl: string): Promise<Record<string, string | undefined>> {
    const command = new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['All'] });
    return (await this.sqs.send(command)).Attributes ?? {};
  }

  async arnOf(url: string): Promise<string> {
    return (await this.attributesOf(url))['QueueArn'] ?? '';
  }

  async list(QueueNamePrefix?: string): Promise<readonly string[]> {
    return (await this.sqs.send(new ListQueuesCommand({ QueueNamePrefix }))).QueueUrls ?? [];
  }

  /** Waits for a message and makes it visible again. */
  async reject(QueueUrl: string): Promise<Message | undefined> {
    const [message] = await this.queues.receive(QueueUrl, { WaitTimeSeconds: 20, VisibilityTimeout: 600 });
    const input = { QueueUrl, ReceiptHandle: message?.ReceiptHandle, VisibilityTimeout: 0 };
    await this.sqs.send(new ChangeMessageVisibilityCommand(input));
    return message;
  }

  /** Waits for messages and returns their bodies. */
  async bodies(url: string): Promise<readonly string[]> {
    return (await this.queues.receive(url, { WaitTimeSeconds: 20 })).map(({ Body }) => Body ?? '');
  }
}

/** Google's clients, for the running test. */
export function pubSubClients(running: RunningBroker): Clients {
  const clients = connectClients(running.address('gcp').port);
  onTestFinished(() => clients.close());
  return clients;
}

export function redriveTo(deadLetterTargetArn: string): { RedrivePolicy: string } {
  return { RedrivePolicy: JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 1 }) };
}
