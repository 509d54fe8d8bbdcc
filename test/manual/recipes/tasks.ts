// The pages about tasks. The steps check what the text says about each example.
import type { Step } from '../plan.ts';
import { devWith, WITH_KAFKA_TOOLS, withKit, type Recipes } from './common.ts';

const START_WITH_BLOCK = 'polymq dev --config "$FILE"';
const lacks = (channel: string, text: string): string => `! polymq search ${channel} ${text}`;

/** Sends through `sqs.orders` to its dead-letter queue. */
const deadLetters = (...bodies: string[]): string =>
  [
    ...bodies.map(
      (body) =>
        `sqs SendMessage '${JSON.stringify({ QueueUrl: 'orders', MessageBody: body, MessageAttributes: { region: { DataType: 'String', StringValue: 'eu' } } })}'`,
    ),
    `sqs ReceiveMessage '{"QueueUrl": "orders", "MaxNumberOfMessages": 10, "VisibilityTimeout": 1}'`,
    `post test/clock '{"advanceMs": 2000}'`,
  ].join('\n');

const SELECTED_DEAD_LETTERS: Step = {
  before: `polymq resources create sqs-queue parked
    polymq resources create sqs-queue orders-dlq
    polymq resources create sqs-queue orders -s deadLetter.queue=orders-dlq -s maxReceiveCount=1
    ${deadLetters('{"error":"timeout"}', 'other')}`,
  // Each command after the second needs a new dead letter.
  replace: {
    'polymq redrive sqs.orders-dlq 7-1798316931916': `${deadLetters('first', 'poison')}
      polymq redrive sqs.orders-dlq "$(polymq search sqs.orders-dlq first --json | jq -r .ref)"`,
  },
};

export const TASKS: Recipes = {
  'docs/tasks/retries.md': {
    blocks: {
      'x-delayed-retry-type': {
        within: `import { connect } from 'amqplib';
          const channel = await (await connect('amqp://localhost')).createChannel();
          BLOCK
          channel.sendToQueue('mails', Buffer.from('mail'));
          let attempts = 0;
          await channel.consume('mails', (message) => {
            if (++attempts === 2) process.exit(0);
            channel.reject(message, true);
          });`,
      },
      'polymq redrive amqp': { after: 'polymq search amqp.default.jobs resize' },
      '--field error=timeout': SELECTED_DEAD_LETTERS,
      'kafka-console-share-consumer.sh': {
        ...WITH_KAFKA_TOOLS,
        after: 'polymq search kafka.dlq.orders "not JSON"',
      },
    },
  },
  'docs/tasks/pause.md': {
    blocks: {
      'polymq pause': { after: lacks('sqs.orders', 'JSON'), prints: 'Resumed the deliveries' },
      '--state in-flight': {
        before: `polymq send sqs.orders held
          sqs ReceiveMessage '{"QueueUrl": "orders", "VisibilityTimeout": 600}'`,
        after: 'polymq search sqs.parked held',
      },
    },
  },
  'docs/tasks/order.md': {
    blocks: {
      'polymq peek': { prints: 'its message group is blocked' },
      'by-customer': {
        after: 'curl -u guest:guest localhost:15672/api/queues/%2F/orders',
        prints: '"policy":"by-customer"',
      },
    },
  },
  'docs/tasks/delays.md': {
    blocks: {
      createSchedule: { after: 'polymq resources get scheduler-schedule default:order-7' },
      '--expire 60': { after: `post test/clock '{"advanceMs": 61000}'\n${lacks('sqs.reminders', 'valid')}` },
      'sqs.later': { after: 'eventually polymq search kafka.reminders "order 8"' },
      'polymq discard': { prints: '1 message deleted' },
    },
  },
  'docs/tasks/fan-out.md': {
    blocks: {
      '--dry-run': { prints: 'amqp.default.audit' },
      "subscription('billing')": { after: 'polymq search gcp.sub.audit --attribute kind=created' },
      "createReceiver('shop'": {
        after: 'polymq search servicebus.shop/subscriptions/audit --attribute kind=created',
      },
    },
  },
  'docs/tasks/duplicates.md': {
    blocks: {
      'idempotent: true': { after: 'curl -fsS localhost:8080/api/v1/test/faults', prints: '"applied":1' },
      'mq.faults.add': withKit(
        `const invoices = await sqs.createQueue({ QueueName: 'invoices' });
        const handled = new Set();
        void (async () => {
          for (;;) {
            const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 20 });
            for (const { Body, ReceiptHandle } of Messages) {
              if (!handled.has(Body)) await sqs.sendMessage({ QueueUrl: invoices.QueueUrl, MessageBody: Body });
              handled.add(Body);
              await sqs.deleteMessage({ QueueUrl, ReceiptHandle });
            }
          }
        })();`,
      ),
    },
  },
  'docs/tasks/request-reply.md': {
    blocks: {
      'servicebus.requests': {
        after: `${START_WITH_BLOCK}
          polymq send amqp.default.requests coffee --property correlation-id=7 --property reply-to=replies
          eventually polymq search servicebus.requests --attribute correlationId=7 --attribute replyTo=replies
          polymq send servicebus.replies 3.50 --property correlationId=7
          eventually polymq search amqp.default.replies --attribute correlation-id=7`,
      },
    },
  },
  'docs/routes.md': {
    setUp: '',
    blocks: {
      '--tag region=us': { after: lacks('sqs.eu', 'order') },
      '{key-dots}': {
        within: 'BLOCK\nconnectors: { amqp: { exchanges: [{ name: devices, type: topic }] } }',
      },
    },
  },
  'docs/reference/routes.md': {
    setUp: devWith('connectors: { kafka: { topics: [orders] } }'),
    blocks: {
      crc32: {
        // The checksum is that of the body with the single byte 0, which is AA== in Base64.
        before: `polymq resources create sqs-queue encoded
          polymq resources create route restore --set from=sqs.encoded --set to=kafka.orders`,
        run: `polymq send sqs.encoded AA== --tag "polymq-encoded=$(cat "$FILE")"
          eventually polymq search kafka.orders --attribute ce:type=order`,
      },
    },
  },
  'docs/reference/configuration.md': {
    setUp: '',
    blocks: {
      disagree: {
        run: 'REST_ENABLE=true CONNECTORS_REST_ENABLE=false polymq config 2>&1 | grep -F -f "$FILE"',
      },
    },
  },
};
