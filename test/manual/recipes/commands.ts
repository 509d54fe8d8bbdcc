// Inspecting and debugging.
import { devWith, type Recipes } from './common.ts';

const ORDER = '{"order":{"id":7},"error":"timeout"}';

export const COMMANDS: Recipes = {
  'docs/reference/command-line.md': {
    blocks: {
      'sns.steps.fifo': {
        before: 'polymq resources create pubsub-topic orders\npolymq resources create sns-topic steps.fifo',
      },
    },
  },
  'docs/reference/admin-api.md': { blocks: { 'orders/browse': { prints: 'hello' } } },
  'docs/mcp.md': {
    blocks: {
      mcpServers: {
        within: `import { Client } from '@modelcontextprotocol/client';
          import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
          const { mcpServers } = BLOCK;
          const client = new Client({ name: 'manual', version: '1' });
          await client.connect(new StdioClientTransport({ ...mcpServers.polymq, env: { ...process.env, ...mcpServers.polymq.env } }));
          console.log(JSON.stringify(await client.callTool({ name: 'list_resource_kinds', arguments: {} })));
          await client.close();`,
        file: 'assistant.mjs',
        run: 'node "$FILE"',
        prints: 'sqs-queue',
      },
    },
  },
  'docs/reference/messages.md': {
    setUp: devWith(`connectors: {
      aws: { queues: [orders, orders-dlq, parked], topics: [orders] },
      amqp: { queues: [jobs] },
      kafka: { topics: [{ name: orders, partitions: 3 }] } }`),
    blocks: {
      '[SNS envelope': {
        before: `polymq resources create sns-subscription orders -s queue=parked
          polymq send sns.orders "$(printf '{"order":"A-101","total":12}' | gzip | base64)"`,
        run: 'polymq peek sqs.parked | grep -F -f "$FILE"',
      },
      'order.bin': { before: "printf '\\x08\\x07' > order.bin" },

      'saved.jsonl': { before: 'polymq send sqs.orders-dlq saved', after: 'polymq search sqs.orders saved' },
    },
  },
  'docs/resources.md': {
    blocks: {
      '$ polymq topology': {
        before: `polymq resources create sns-topic shop
          polymq resources create sns-subscription shop -s queue=orders -s 'FilterPolicy={"kind":["new"]}'
          polymq send sqs.orders hello
          post test/clock '{"advanceMs": 61000}'`,
      },
      'kafka-group': {
        before: `polymq resources create kafka-topic orders
          cat > commit.mjs << 'EOF'
          import { Kafka } from 'kafkajs';
          const admin = new Kafka({ brokers: ['localhost:9092'] }).admin();
          await admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions: [{ partition: 0, offset: '0' }] });
          process.exit(0);\nEOF
          node commit.mjs`,
      },
      'connections close': {
        before: `node -e "require('amqplib').connect('amqp://localhost').then(() => console.log('open'))" > client &
          await_text open client`,
      },
    },
  },
  'docs/tracing.md': {
    setUp: devWith(`connectors: { aws: {
      queues: [eu-audit, billing-dead, { name: billing, deadLetter: { queue: billing-dead, maxReceiveCount: 1 } }],
      topics: [{ name: orders, subscriptions: [{ queue: eu-audit, attributes: { FilterPolicy: { region: [eu] } } }, billing] }] } }`),
    blocks: {
      'lease-expired': {
        before: `polymq send sns.orders '{"order":"A-101","total":19.9}' --tag region=us --client-id shop
          KEY=billing sqs ReceiveMessage '{"QueueUrl": "billing", "VisibilityTimeout": 1}'
          post test/clock '{"advanceMs": 2000}' '{"advanceMs": 31000}'`,
      },
      '--problems': {
        before: `polymq send sqs.orders '{"order":{"id":"A-100"}}' --tag correlation-id=req-77`,
      },
      '--state in-flight': {
        before: `polymq resources create sqs-queue orders-dlq
          polymq send sqs.orders-dlq '${ORDER}' --tag region=eu
          sqs ReceiveMessage '{"QueueUrl": "orders", "VisibilityTimeout": 3600}'`,
      },
      '--partition 2': {
        before: `polymq resources create kafka-topic orders --set partitions=3
          seq -f refund-%g 41 | polymq send kafka.orders --lines --property partition=2`,
      },
      'connections list': {
        before: `sqs ReceiveMessage '{"QueueUrl": "eu-audit", "WaitTimeSeconds": 20}' &
          eventually sh -c 'polymq connections list --json | grep aws-'`,
        replace: { 'aws-17': '"$(polymq connections list --json | jq -r .id)"' },
      },
      'sqs.ordres': {
        before: `post test/reset '{"keepResources": true}'\nsqs SendMessage '{"QueueUrl": "ordres", "MessageBody": "A-101"}' || true`,
      },
      '--sample-rate': { before: 'polymq serve --all' },
    },
  },
};
