import { DeleteQueueCommand } from '@aws-sdk/client-sqs';
import { afterEach, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.js';
import { bodies, pass, Queues, startAwsServer, type AwsServer } from './aws-server.js';

let server: AwsServer;
afterEach(() => server.stop());

it.each([
  ['', {}, {}],
  ['.fifo', { FifoQueue: 'true', ContentBasedDeduplication: 'true' }, { MessageGroupId: 'g' }],
])(
  'a deleted dead-letter queue dead%s gets its dead letters once it is created again',
  async (suffix, type, group) => {
    const clock = new ManualClock();
    server = await startAwsServer({ clock });
    const queues = new Queues(server);
    await queues.create(type, 'dead');
    const deadLetterTargetArn = `arn:aws:sqs:kubemq:000000000000:dead${suffix}`;
    await queues.create(
      { ...type, RedrivePolicy: JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 1 }) },
      'q',
    );
    await server.sqs.send(new DeleteQueueCommand({ QueueUrl: `dead${suffix}` }));
    await queues.send(`q${suffix}`, 'kept', group);
    await queues.receive(`q${suffix}`, { VisibilityTimeout: 1 });
    await pass(clock, 61_000);
    await queues.create(type, 'dead');
    expect(bodies(await queues.receive(`dead${suffix}`))).toEqual(['kept']);
  },
);
