import { Scheduler } from '@aws-sdk/client-scheduler';
import { afterAll, beforeEach } from 'vitest';
import { startHostedBroker } from '../../../../src/app/testing/hosted-broker.ts';
import { clientsAt, startReceiver } from '../../eventbridge/rig.ts';

export const RoleArn = 'arn:aws:iam::000000000000:role/r';
export const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];

const OPEN = { Statement: [{ Effect: 'Allow', Principal: '*', Action: 'sqs:SendMessage' }] };

export type Rig = Awaited<ReturnType<typeof useBroker>>;

/** A test broker with real clients, the queues `jobs` and `dead`, and the functions `work` and `busy`. It is reset before each test. */
export async function useBroker(strict: boolean, aws: object = {}, points: readonly string[] = []) {
  const receiver = await startReceiver();
  const warnings: string[] = [];
  const config = {
    functions: [
      { name: 'work', url: `${receiver.url}/work` },
      // An Invoke API, for which the status 429 means that the function has not run.
      { name: 'busy', endpoint: receiver.url },
    ],
    connectors: {
      aws: {
        webhookAllow: '127.0.0.1',
        queues: [{ name: 'jobs', attributes: { Policy: OPEN } }, 'dead'],
        ...aws,
      },
    },
    strict: { points },
  };
  const {
    ports,
    env,
    methods: mq,
  } = await startHostedBroker({ strict, protocols: ['sqs', 'sns'], config }, (warning) =>
    warnings.push(warning),
  );
  const clients = clientsAt(ports['aws']!);
  const endpoint = `http://127.0.0.1:${ports['aws']}`;
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
  const scheduler = new Scheduler({ endpoint, region: 'us-east-1', credentials, maxAttempts: 1 });
  beforeEach(async () => {
    await mq.reset({});
    warnings.length = 0;
    Object.assign(receiver, { status: 200, requests: [] });
  });
  afterAll(async () => {
    clients.close();
    scheduler.destroy();
    await mq.stop();
    receiver.close();
  });
  return {
    ...clients,
    endpoint,
    api: env['POLYMQ_API'],
    scheduler,
    mq,
    receiver,
    warnings,
    advance: (advanceMs: number) => mq.advance({ advanceMs }),
    /** The messages that are ready, and the delayed ones. */
    counts: async (queue: string) => {
      const QueueUrl = `${endpoint}/000000000000/${queue}`;
      const { Attributes = {} } = await clients.sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['All'] });
      return [
        Number(Attributes.ApproximateNumberOfMessages),
        Number(Attributes.ApproximateNumberOfMessagesDelayed),
      ];
    },
  };
}
