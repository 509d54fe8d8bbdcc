import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { queueArn } from '../../clients/aws/sns-rig.ts';
import { AwsClients, EVENTUALLY, startHandler } from '../../clients/aws/trigger-rig.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { spawnBroker } from '../../support/broker/process.ts';
import { startServer } from '../../support/broker/server.ts';

function storeFolder(): string {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  return folder.path;
}

async function start(folder: string, config: object) {
  const running = await startServer({ connectors: ['aws'], alone: true, folder, config });
  onTestFinished(() => running.stop(0));
  return { running, aws: new AwsClients(running.address('aws').port) };
}

describe('triggers on a disk store', () => {
  it('lose nothing when the broker is killed during an invocation and a batching window', async () => {
    const folder = storeFolder();
    const silent = await startHandler();
    const triggers = [
      { queue: 'orders', url: silent.url, batchSize: 2, maximumBatchingWindowInSeconds: 300 },
    ];
    const broker = await spawnBroker({ folder, environment: { TRIGGERS: JSON.stringify(triggers) } });
    onTestFinished(async () => {
      await broker.kill();
    });
    const { queues } = new AwsClients(broker.port('aws'));
    const url = await queues.create({ VisibilityTimeout: '1' }, 'orders');
    for (const body of ['a', 'b', 'c']) await queues.send(url, body);
    await silent.next();
    await broker.kill('SIGKILL');

    const handler = await startHandler(0, (call) => call.reply());
    const { aws } = await start(folder, { triggers: [{ queue: 'orders', url: handler.url, timeout: 600 }] });
    const seen = (): Set<string> => new Set(handler.calls.flatMap(({ bodies }) => bodies));
    await vi.waitFor(() => expect(seen()).toEqual(new Set(['a', 'b', 'c'])), EVENTUALLY);
    await aws.untilCounts(url, 0, 0);
  });

  it('finish a running invocation at a graceful stop, and requeue a waiting batch uncounted', async () => {
    const folder = storeFolder();
    const handler = await startHandler();
    const trigger = { queue: 'orders', url: handler.url, batchSize: 2, maximumBatchingWindowInSeconds: 300 };
    const { running, aws } = await start(folder, { triggers: [trigger] });
    const url = await aws.queues.create({ VisibilityTimeout: '600' }, 'orders');
    for (const body of ['a', 'b', 'c']) await aws.queues.send(url, body);
    const call = await handler.next();
    await aws.untilCounts(url, 0, 3);
    const [channel] = running.broker.queues('sqs.');
    const stopped = running.stop(60_000);
    await vi.waitUntil(() => channel && running.broker.queueStats(channel)?.ready === 1, EVENTUALLY);
    call.reply();
    await stopped;

    const after = await start(folder, {});
    await after.aws.untilCounts(url, 1, 0);
    expect(await after.aws.queues.receive(url)).toMatchObject([
      { Body: 'c', Attributes: { ApproximateReceiveCount: '1' } },
    ]);
  });

  it('get a FIFO dead letter with its message id as deduplication id after a restart', async () => {
    const folder = storeFolder();
    const { running, aws } = await start(folder, {});
    const dead = await aws.queues.create({ FifoQueue: 'true' }, 'dead');
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: queueArn('dead.fifo'), maxReceiveCount: 1 });
    const url = await aws.queues.create({ FifoQueue: 'true', RedrivePolicy }, 'orders');
    const { MessageId } = await aws.queues.send(url, 'a', {
      MessageGroupId: 'g',
      MessageDeduplicationId: 'own',
    });
    await aws.queues.receive(url, { VisibilityTimeout: 0 });
    await aws.untilCounts(dead, 1, 0);
    await running.stop(0);

    const handler = await startHandler(0, (call) => call.reply());
    await start(folder, { triggers: [{ queue: 'dead.fifo', url: handler.url }] });
    expect((await handler.next()).records).toMatchObject([
      { attributes: { MessageDeduplicationId: MessageId } },
    ]);
  });

  it('count an invocation that the stop of the broker cuts off', async () => {
    const folder = storeFolder();
    const silent = await startHandler();
    const { running, aws } = await start(folder, { triggers: [{ queue: 'orders', url: silent.url }] });
    const url = await aws.queues.create({ VisibilityTimeout: '600' }, 'orders');
    await aws.queues.send(url, 'a');
    await silent.next();
    await running.stop(0);

    const after = await start(folder, {});
    expect(await after.aws.queues.receive(url)).toMatchObject([
      { Body: 'a', Attributes: { ApproximateReceiveCount: '2' } },
    ]);
  });
});
