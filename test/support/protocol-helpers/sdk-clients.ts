import { SNSClient } from '@aws-sdk/client-sns';
import { SQSClient } from '@aws-sdk/client-sqs';
import type { protos } from '@google-cloud/pubsub';
import type { RunningBroker } from '../../../src/app/start.ts';
import { Queues } from '../../clients/aws/aws-server.ts';
import { queueArn, Topics } from '../../clients/aws/sns-rig.ts';
import { connectClients, PROJECT, type Clients } from '../../clients/gcp/clients.ts';
import { urlOf } from '../broker/server.ts';

/** The official AWS and Google clients, connected to one running broker. */
export class SdkClients {
  readonly sqs: SQSClient;
  readonly sns: SNSClient;
  readonly queues: Queues;
  readonly topics: Topics;
  readonly gcp: Clients;

  constructor(running: RunningBroker, accessKeyId = 'test') {
    const credentials = { accessKeyId, secretAccessKey: 'secret' };
    const options = { endpoint: urlOf(running, 'aws'), region: 'us-east-1', credentials };
    this.sqs = new SQSClient(options);
    this.sns = new SNSClient(options);
    this.queues = new Queues(this);
    this.topics = new Topics(this);
    this.gcp = connectClients(running.address('gcp').port);
  }

  /** Creates an SNS topic and a subscribed queue named `{name}-inbox`. Returns the queue's URL. */
  async snsTopic(
    name: string,
    { fifo = false, subscription = {} }: { fifo?: boolean; subscription?: Record<string, string> } = {},
  ): Promise<string> {
    const topic = await this.topics.create(fifo ? { FifoTopic: 'true' } : {}, name);
    const url = await this.queues.create(fifo ? { FifoQueue: 'true' } : {}, `${name}-inbox`);
    await this.topics.subscribe(topic, queueArn(`${name}-inbox${fifo ? '.fifo' : ''}`), subscription);
    return url;
  }

  /** Creates a Pub/Sub topic and a subscription named `{name}-inbox`. */
  async pubSubTopic(name: string, options: protos.google.pubsub.v1.ISubscription = {}): Promise<void> {
    const topic = `projects/${PROJECT}/topics/${name}`;
    await this.gcp.publisher.createTopic({ name: topic });
    await this.gcp.subscriber.createSubscription({ ...options, name: inboxOf(name), topic });
  }

  /** The messages that wait in the subscription made by `pubSubTopic`. */
  async pull(name: string): Promise<readonly { data: string; attributes: unknown; orderingKey: unknown }[]> {
    const request = { subscription: inboxOf(name), maxMessages: 100, returnImmediately: true };
    const [{ receivedMessages }] = await this.gcp.subscriber.pull(request);
    return (receivedMessages ?? []).map(({ message }) => ({
      data: Buffer.from(message?.data ?? '').toString(),
      attributes: message?.attributes,
      orderingKey: message?.orderingKey,
    }));
  }

  async close(): Promise<void> {
    this.sqs.destroy();
    this.sns.destroy();
    await this.gcp.close();
  }
}

function inboxOf(topic: string): string {
  return `projects/${PROJECT}/subscriptions/${topic}-inbox`;
}
