// The pages about tasks. The steps check what the text says about each example.
import { devWith, withKit, type Recipes } from './common.js';

const START_WITH_BLOCK = 'polymq dev --config "$FILE"';
const lacks = (channel: string, text: string): string => `! polymq search ${channel} ${text}`;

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
      'polymq redrive': { after: 'polymq search amqp.default.jobs resize' },
    },
  },
  'docs/tasks/order.md': {
    blocks: {
      'polymq peek': { prints: 'its message group is blocked' },
      '--tag customer=ann': {
        after: `polymq send amqp.default.orders 'ann paid' --tag customer=ann
          post queues/amqp.default.orders/receive '{"leaseMs": 60000}'
          polymq peek amqp.default.orders`,
        prints: "group 'ann' is blocked",
      },
    },
  },
  'docs/tasks/delays.md': {
    blocks: {
      scheduleMessages: { before: 'polymq resources create servicebus-queue reminders' },
      'sqs.later': { after: 'eventually polymq search kafka.reminders "order 8"' },
      'polymq discard': { prints: '1 message deleted' },
    },
  },
  'docs/tasks/fan-out.md': {
    blocks: {
      FilterPolicy: {
        after: [
          START_WITH_BLOCK,
          'for topic in sns gcp servicebus; do for kind in created paid; do polymq send $topic.shop $kind --tag kind=$kind; done; done',
          ...['sqs.', 'gcp.sub.', 'servicebus.shop/subscriptions/'].flatMap((prefix) => [
            `polymq search ${prefix}audit created`,
            `polymq search ${prefix}billing paid`,
            lacks(`${prefix}billing`, 'created'),
          ]),
        ].join('\n'),
      },
      '--dry-run': { before: 'node block.mjs', prints: 'sqs.billing' },
    },
  },
  'docs/tasks/duplicates.md': {
    blocks: {
      requiresDuplicateDetection: { after: '[ "$(polymq peek servicebus.payments --json | wc -l)" = 1 ]' },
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
