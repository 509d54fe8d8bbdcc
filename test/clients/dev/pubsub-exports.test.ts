import { expect, it } from 'vitest';
import { readConfig } from '../../../src/app/read-config.ts';
import { subscriptionName, topicName } from '../gcp/clients.ts';
import { imported, written } from '../import/rig.ts';
import { DAY, PATIENT, startKit } from '../test-kit/rig.ts';

const topic = topicName('news');
const TERRAFORM = {
  'main.tf': `resource "google_pubsub_topic" "news" { name = "news" }
resource "google_pubsub_subscription" "table" {
  name  = "to-table"
  topic = google_pubsub_topic.news.id
  bigquery_config {
    table          = data.other.table.id
    write_metadata = true
  }
}
resource "google_pubsub_subscription" "bucket" {
  name  = "to-bucket"
  topic = google_pubsub_topic.news.id
  cloud_storage_config { bucket = "archive" }
}`,
};

it.each([
  ['BigQuery', { bigqueryConfig: { table: 'p.d.t' } }],
  ['Cloud Storage', { cloudStorageConfig: { bucket: 'b' } }],
  ['Bigtable', { bigtableConfig: { table: 't' } }],
])('keeps the messages of a declared %s subscription, which are no work', async (product, destination) => {
  const subscriptions = [{ name: 'export', topic: 'news', ...destination }];
  const mq = await startKit(
    { connectors: { pubSub: { topics: ['news'], subscriptions } } },
    { strict: true },
  );
  expect(mq.warnings).toEqual([
    expect.stringMatching(`Nothing is exported to ${product}.*polymq peek gcp.sub.export`),
    expect.stringContaining('CONNECTORS_PUB_SUB_ACCEPT_EXPORTS=true'),
  ]);
  await mq.advance(40 * DAY);
  const { publisher, subscriber } = mq.gcp();
  await publisher.publish({ topic, messages: [{ data: Buffer.from('x') }] });
  await mq.waitForMessage({ channel: 'gcp.sub.export', body: 'x', ...PATIENT });
  await mq.waitUntilIdle(PATIENT);
  const [pulled] = await subscriber.pull({ subscription: subscriptionName('export'), maxMessages: 1 });
  expect(pulled.receivedMessages).toHaveLength(1);
});

it('creates and changes an export through the API, and warns once', async () => {
  const mq = await startKit({ connectors: { pubSub: { topics: ['news'] } } });
  const { subscriber } = mq.gcp();
  const subscription = { name: subscriptionName('export'), topic, bigqueryConfig: { table: 'p.d.t' } };
  for (const conflict of [
    { cloudStorageConfig: { bucket: 'b' } },
    { pushConfig: { pushEndpoint: 'https://app.invalid/' } },
    { enableExactlyOnceDelivery: true },
  ])
    await expect(subscriber.createSubscription({ ...subscription, ...conflict })).rejects.toThrow(
      'INVALID_ARGUMENT',
    );
  expect((await subscriber.createSubscription(subscription))[0]).toMatchObject(subscription);
  await subscriber.updateSubscription({ subscription, updateMask: { paths: ['labels', 'bigquery_config'] } });
  expect(mq.warnings.filter((text) => text.includes('Nothing is exported'))).toHaveLength(1);
});

it('refuses an export while the setting is off', async () => {
  const mq = await startKit({ connectors: { pubSub: { topics: ['news'], acceptExports: false } } });
  const subscription = { name: subscriptionName('export'), topic, bigqueryConfig: { table: 'p.d.t' } };
  await expect(mq.gcp().subscriber.createSubscription(subscription)).rejects.toThrow('ACCEPT_EXPORTS=true');
});

it('converts the exports of Terraform', async () => {
  const { connectors, error } = await imported(TERRAFORM);
  expect(connectors.pubSub.subscriptions).toEqual([
    { name: 'to-table', project: 'polymq', topic: 'news', bigqueryConfig: {} },
    { name: 'to-bucket', project: 'polymq', topic: 'news', cloudStorageConfig: { bucket: 'archive' } },
  ]);
  expect(error).toContain('nothing is exported');
});

it.each([
  ['dev', 2],
  ['serve', 0],
])('imports them at a start of %s only if they can be created', async (profile, count) => {
  const imports = { files: [written(TERRAFORM)], parameters: new Map(), environment: {} };
  const { config } = await readConfig({
    flags: new Map(),
    environment: { POLYMQ_PROFILE: profile },
    imports,
  });
  expect(config.connectors.pubSub.subscriptions).toHaveLength(count);
});
