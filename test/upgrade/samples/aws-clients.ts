import type { SQS } from '@aws-sdk/client-sqs';
import type { PortOf } from '../../support/stored-samples/contents.ts';

export function awsSettings(portOf: PortOf) {
  const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
  return { endpoint: `http://127.0.0.1:${portOf('aws')}`, region: 'us-east-1', credentials };
}

/** Resolves with the queue's ARN. */
export async function createQueue(sqs: SQS, QueueName: string, Attributes = {}): Promise<string> {
  const { QueueUrl } = await sqs.createQueue({ QueueName, Attributes });
  return (await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['QueueArn'] })).Attributes!['QueueArn']!;
}
