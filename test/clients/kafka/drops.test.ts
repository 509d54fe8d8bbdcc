import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { expect, it, onTestFinished } from 'vitest';
import { metricsOf, useServer } from '../../support/broker/server.ts';
import { AdminApi, pathOf } from '../../support/protocol-helpers/admin-api.ts';

const server = useServer({ connectors: ['kafka', 'gcp'], alone: true });

it("counts deleted records and those of a deleted topic, but not a deleted Pub/Sub topic's", async () => {
  const kafka = new Kafka({
    brokers: [`127.0.0.1:${server().address('kafka').port}`],
    logLevel: logLevel.NOTHING,
  });
  const admin = kafka.admin();
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  onTestFinished(() => admin.disconnect());
  onTestFinished(() => producer.disconnect());
  await producer.connect();
  await producer.send({
    topic: 'orders',
    messages: ['1', '2', '3', '4', '5'].map((value) => ({ value, partition: 0 })),
  });
  await admin.fetchTopicOffsets('orders');
  await admin.deleteTopicRecords({ topic: 'orders', partitions: [{ partition: 0, offset: '2' }] });
  await admin.deleteTopics({ topics: ['orders'] });

  const api = new AdminApi(server());
  await api.create('pubsub-topic', { name: 'events' });
  await api.create('pubsub-subscription', { name: 'audit', topic: 'events' });
  await api.call('POST', `${pathOf('pubsub-topic', 'events')}/publish`, { body: 'kept' });
  await api.call('DELETE', pathOf('pubsub-topic', 'events'));

  expect((await metricsOf(server())).match(/^polymq_messages_dropped_total.* [1-9]\d*$/gm)).toEqual([
    'polymq_messages_dropped_total{reason="purged"} 2',
    'polymq_messages_dropped_total{reason="deleted"} 3',
  ]);
});
