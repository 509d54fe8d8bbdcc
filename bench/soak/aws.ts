import { bodyText } from '../client/body.js';
import { Aws, BATCH } from './aws-client.js';
import type { Load } from './load.js';
import type { Outcome } from './tracker.js';

const FIFO_BATCH = 5;
/** A FIFO message group gets this many batches and is never used again, like the group of an order. */
const BATCHES_PER_GROUP = 4;

/** SQS standard and FIFO queues, an SNS topic with a queue, a dead-letter queue and temporary queues. */
export async function addAws(load: Load, port: number): Promise<void> {
  const aws = new Aws(port);
  const consume = (name: string, url: string, process: (body: string) => Outcome): void =>
    load.consume(name, () => aws.poll(url, process));

  const standard = load.flow('sqs');
  const deadUrl = await aws.createQueue('soak-dead');
  const redrive = { deadLetterTargetArn: await aws.arnOf(deadUrl), maxReceiveCount: 3 };
  const standardUrl = await aws.createQueue('soak', { RedrivePolicy: JSON.stringify(redrive) });
  load.every('sqs', 20, () => standard.send(BATCH, (bodies) => aws.send(standardUrl, bodies)));
  consume('sqs', standardUrl, (body) => standard.process(body, true));
  consume('sqs dead letters', deadUrl, (body) => {
    standard.receiveDeadLetter(body);
    return 'ack';
  });

  const fifo = load.flow('fifo');
  const fifoUrl = await aws.createQueue('soak.fifo', {
    FifoQueue: 'true',
    ContentBasedDeduplication: 'true',
  });
  load.every('fifo', 10, (turn) =>
    fifo.send(FIFO_BATCH, (bodies) =>
      aws.send(fifoUrl, bodies, `group-${Math.floor(turn / BATCHES_PER_GROUP)}`),
    ),
  );
  consume('fifo', fifoUrl, (body) => fifo.process(body));

  const sns = load.flow('sns');
  const subscribedUrl = await aws.createQueue('soak-subscribed');
  const TopicArn = await aws.sns({ Action: 'CreateTopic', Name: 'soak' }, 'TopicArn');
  const Endpoint = await aws.arnOf(subscribedUrl);
  await aws.sns({ Action: 'Subscribe', TopicArn, Protocol: 'sqs', Endpoint }, 'SubscriptionArn');
  load.every('sns', 20, () =>
    sns.send(1, ([Message = '']) => aws.sns({ Action: 'Publish', TopicArn, Message }, 'MessageId')),
  );
  consume('sns', subscribedUrl, (body) => sns.process((JSON.parse(body) as { Message: string }).Message));

  load.every('temporary SQS queue', 0.5, async (turn) => {
    const url = await aws.createQueue(`soak-temporary-${turn}`);
    await aws.send(url, [bodyText()]);
    await aws.poll(url, () => 'ack');
    await aws.sqs('DeleteQueue', { QueueUrl: url });
  });
}
