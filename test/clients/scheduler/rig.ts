import { Scheduler, type CreateScheduleCommandInput, type Target } from '@aws-sdk/client-scheduler';
import { SQS, type Message } from '@aws-sdk/client-sqs';

export const ACCOUNT = 'us-east-1:000000000000';
export const queueArn = (name: string): string => `arn:aws:sqs:${ACCOUNT}:${name}`;
export const SCHEDULED_TIME = '<aws.scheduler.scheduled-time>';

/** Amazon's clients for Scheduler and SQS on a port of this machine. */
export class SchedulerClients {
  readonly scheduler: Scheduler;
  readonly sqs: SQS;

  constructor(port: number, accessKeyId = 'test', region = 'us-east-1') {
    const credentials = { accessKeyId, secretAccessKey: 'secret' };
    const options = { endpoint: `http://127.0.0.1:${port}`, region, credentials, maxAttempts: 1 };
    this.scheduler = new Scheduler(options);
    this.sqs = new SQS({ ...options, useQueueUrlAsEndpoint: false });
  }

  /** Receives and deletes all messages of a queue. */
  async take(QueueUrl: string): Promise<Message[]> {
    const all: Message[] = [];
    for (;;) {
      const { Messages = [] } = await this.sqs.receiveMessage({
        QueueUrl,
        MaxNumberOfMessages: 10,
        MessageAttributeNames: ['All'],
      });
      if (Messages.length === 0) return all;
      all.push(...Messages);
      const Entries = Messages.map(({ ReceiptHandle }, i) => ({ Id: String(i), ReceiptHandle }));
      await this.sqs.deleteMessageBatch({ QueueUrl, Entries });
    }
  }

  async bodies(queue = 'jobs'): Promise<string[]> {
    return (await this.take(queue)).map(({ Body = '' }) => Body);
  }

  close(): void {
    this.scheduler.destroy();
    this.sqs.destroy();
  }
}

/** A schedule that sends its name and its scheduled time to the queue `jobs`. */
export function schedule(
  Name: string,
  ScheduleExpression: string,
  target: Partial<Target> = {},
  more: Partial<CreateScheduleCommandInput> = {},
): CreateScheduleCommandInput {
  const RoleArn = 'arn:aws:iam::000000000000:role/r';
  const Target = { Arn: queueArn('jobs'), RoleArn, Input: `${Name} ${SCHEDULED_TIME}`, ...target };
  return { Name, ScheduleExpression, FlexibleTimeWindow: { Mode: 'OFF' }, Target, ...more };
}

export const at = (time: number): string => `at(${new Date(time).toISOString().slice(0, 19)})`;
