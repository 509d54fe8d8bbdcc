import { gzipSync } from 'node:zlib';
import { ServiceBusClient } from '@azure/service-bus';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { manageEntity } from '../../bench/client/service-bus.ts';
import { runAtOnce, Slice } from '../../src/base/slices.ts';
import { buildBatch } from '../../src/connectors/kafka/wire/batch/build.ts';
import { BATCH_HEADER_BYTES } from '../../src/connectors/kafka/wire/batch/header.ts';
import { ErrorCode } from '../../src/connectors/kafka/wire/errors.ts';
import { useServer } from '../support/broker/server.ts';
import { KafkaWireClient } from '../support/protocol-helpers/kafka-wire.ts';
import { emulatorConnectionString } from '../support/protocol-helpers/service-bus.ts';
import { shortenSlices } from '../support/core/short-slices.ts';
import { withPayload } from '../support/kafka/batches.ts';

describe('a send that takes several turns', () => {
  const server = useServer({ connectors: ['kafka', 'service-bus'] });

  async function createTopic(name: string, subscriptions: readonly string[]) {
    const { port } = server().address('service-bus');
    await manageEntity(port, 'PUT', name, { kind: 'Topic' });
    for (const one of subscriptions)
      await manageEntity(port, 'PUT', `${name}/subscriptions/${one}`, { kind: 'Subscription' });
    const client = new ServiceBusClient(emulatorConnectionString(port), { retryOptions: { maxRetries: 0 } });
    onTestFinished(() => client.close());
    const sender = client.createSender(name);
    await sender.createMessageBatch();
    const peek = async (subscription: string) =>
      (await client.createReceiver(name, subscription).peekMessages(1000)).map(({ body }): unknown => body);
    return { port, sender, peek };
  }

  it("is not overtaken by a Kafka producer's later requests, and is still checked", async () => {
    const client = await KafkaWireClient.connect(server().address('kafka').port);
    onTestFinished(() => client.close());
    await client.call('CreateTopics', 5, { topics: [{ name: 't', numPartitions: 1, replicationFactor: 1 }] });
    const small = buildBatch([{}]);
    const plain = buildBatch([{ value: Buffer.alloc(3 * 2 ** 20) }, {}]);
    const large = withPayload(plain, 'gzip', gzipSync(plain.subarray(BATCH_HEADER_BYTES)));
    const cutOff = withPayload(plain, 'gzip', gzipSync(plain.subarray(BATCH_HEADER_BYTES, -1)));
    const produce = async (...batches: Buffer[]) => {
      const topicData = [{ name: 't', partitionData: batches.map((records) => ({ index: 0, records })) }];
      const { responses } = await client.call('Produce', 9, { acks: -1, topicData });
      return responses[0]?.partitionResponses.map(({ errorCode, baseOffset }) => errorCode || baseOffset);
    };
    shortenSlices(2);
    const answers = [
      produce(small, small, small, small),
      produce(large, small),
      produce(cutOff),
      produce(small),
    ];
    expect(await Promise.all(answers)).toEqual([[0, 1, 2, 3], [4, 6], [ErrorCode.INVALID_RECORD], [7]]);
  });

  it('is not overtaken by a later send to its Service Bus topic', async () => {
    const { sender, peek } = await createTopic(
      'ordered',
      Array.from({ length: 12 }, (_, index) => `s${index}`),
    );
    // Their copies need several journal entries.
    const bodies = Array.from({ length: 900 }, (_, index) => `m${index}`);
    shortenSlices(2);
    await Promise.all([
      sender.sendMessages(bodies.map((body) => ({ body }))),
      sender.sendMessages([{ body: 'last' }]),
    ]);
    expect(await peek('s9')).toEqual([...bodies, 'last']);
  });

  it('reaches the other Service Bus subscriptions if one is deleted meanwhile', async () => {
    const { port, sender, peek } = await createTopic('shrinking', ['a', 'b']);
    const run = vi.spyOn(Slice.prototype, 'run').mockImplementationOnce(async (steps) => {
      steps.next();
      await manageEntity(port, 'DELETE', 'shrinking/subscriptions/a');
      return runAtOnce(steps);
    });
    await sender.sendMessages({ body: 'kept' });
    expect(run).toHaveBeenCalled();
    expect(await peek('b')).toEqual(['kept']);
  });
});
