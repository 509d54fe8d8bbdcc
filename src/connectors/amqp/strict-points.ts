import { strictPoints } from '../../core/strict/points.ts';

const DOCS = 'https://www.rabbitmq.com/docs';
const RELEASE_4_3 =
  '[RabbitMQ 4.3.0](https://github.com/rabbitmq/rabbitmq-server/blob/main/release-notes/4.3.0.md)';
const QUORUM_SOURCE =
  '[`rabbit_quorum_queue.erl`](https://github.com/rabbitmq/rabbitmq-server/blob/main/deps/rabbit/src/rabbit_quorum_queue.erl)';
const FROM_4_3 = 'If `CONNECTORS_AMQP_SERVER_VERSION` is 4.3.0 or later,';
const CHOSEN_4_3 = 'If `CONNECTORS_AMQP_RABBITMQ_VERSION` is 4.3 or later,';
const sourceFile = (file: string): string =>
  `[\`${file}\`](https://github.com/rabbitmq/rabbitmq-server/blob/v4.3.5/deps/rabbit/src/${file})`;

export const AMQP_POINTS = strictPoints('RabbitMQ: AMQP 0-9-1, AMQP 1.0 and STOMP', {
  'rabbitmq-frame-max': {
    rule: '`frame_max` must be at least 8192, unless you set `CONNECTORS_AMQP_RABBITMQ4_STRICT=false`.',
    otherwise: 'It can be 4096, which amqplib asks for before version 0.10.7.',
    source: '[RabbitMQ 4.1.0](https://www.rabbitmq.com/blog/2025/04/15/rabbitmq-4.1.0-is-released)',
  },
  'rabbitmq-message-size': {
    rule: 'A message can have 16 MiB, unless you set `CONNECTORS_AMQP_MAX_MESSAGE_SIZE`.',
    otherwise: 'It can have 100 MiB.',
    source: `[\`max_message_size\`](${DOCS}/configure)`,
  },
  'rabbitmq-delivery-limit': {
    rule: `A quorum queue drops or dead-letters a message after 20 redeliveries, unless it has its own limit or you set \`CONNECTORS_AMQP_QUORUM_DELIVERY_LIMIT\`. ${FROM_4_3} a nack or a release does not count.`,
    otherwise: 'There is no limit.',
    source: `[Quorum queues](${DOCS}/quorum-queues)`,
  },
  'rabbitmq-unknown-vhost': {
    rule: "A virtual host must exist before a client connects to it. So must the one in STOMP's `host` header.",
    otherwise: "It is created. In STOMP, the server's address means the default virtual host.",
    source: `[STOMP](${DOCS}/stomp)`,
  },
  'rabbitmq-user-id': {
    rule: 'The property `user-id` must name the user who logged in.',
    otherwise: 'It is validated only when logins are checked.',
    source: `[Validated user id](${DOCS}/validated-user-id)`,
  },
  'rabbitmq-channel-flow': {
    rule: 'A client cannot pause deliveries with `channel.flow`.',
    otherwise: 'They pause.',
    source:
      '[`rabbit_channel.erl`](https://github.com/rabbitmq/rabbitmq-server/blob/main/deps/rabbit/src/rabbit_channel.erl)',
  },
  'rabbitmq-quorum-conditional-delete': {
    rule: 'A quorum queue cannot be deleted with `if-empty` or `if-unused`. The connection closes with 540.',
    otherwise: 'The conditions apply, and `if-empty` also counts unacknowledged messages.',
    source: QUORUM_SOURCE,
  },
  'rabbitmq-quorum-reject-publish-dlx': {
    rule: 'A full quorum queue with the overflow mode `reject-publish-dlx` drops its oldest messages, as with `drop-head`.',
    otherwise: 'It refuses and dead-letters new messages, as a classic queue does.',
    source: QUORUM_SOURCE,
  },
  'rabbitmq-queue-filter': {
    isWarning: true,
    rule: 'Only a receiver of a stream can have a selector or a filter. On a queue, RabbitMQ would ignore it and deliver every message.',
    otherwise: 'It applies to queues too.',
    source: `[AMQP 1.0 features](${DOCS}/amqp)`,
  },
  'rabbitmq-mirroring-policy': {
    rule: 'A policy that is set through the management API cannot have `ha-mode` or another key of mirrored queues.',
    otherwise: 'The keys have no effect.',
    source:
      '[Removed in RabbitMQ 4](https://github.com/rabbitmq/rabbitmq-server/blob/main/deps/rabbit/src/rabbit_mirror_queue_misc.erl)',
  },
  'rabbitmq-message-groups': {
    isExtension: true,
    rule: 'A queue cannot have `x-group-mode`, which RabbitMQ ignores. A policy that is set through the management API cannot have `group-mode`, which RabbitMQ refuses.',
    otherwise: 'The queue has [message groups](reference/message-groups.md).',
    source: `[Queues](${DOCS}/queues#optional-arguments)`,
  },
  'rabbitmq-password-and-hash': {
    rule: 'A user that is set through the management API cannot have both `password` and `password_hash`.',
    otherwise: 'The password is used.',
    source: 'The answer of RabbitMQ 4.2.5',
  },
  'rabbitmq-transient-queue': {
    rule: `${FROM_4_3} a queue must be durable or exclusive.`,
    otherwise: 'It can be neither.',
    source: RELEASE_4_3,
  },
  'rabbitmq-master-locator': {
    rule: `${FROM_4_3} a queue cannot have \`x-queue-master-locator\`.`,
    otherwise: 'The argument has no effect.',
    source: RELEASE_4_3,
  },
  'rabbitmq-address-v1': {
    rule: `${FROM_4_3} an AMQP 1.0 address must begin with \`/queues/\` or \`/exchanges/\`.`,
    otherwise: 'Addresses of version 1 work too.',
    source: RELEASE_4_3,
  },
  'rabbitmq-quorum-argument': {
    rule: `${CHOSEN_4_3} only a quorum queue or its consumer can have \`x-consumer-timeout\`, and only a quorum queue \`x-consumer-disconnected-timeout\` and \`x-delayed-retry-*\`. A timeout must be a whole number from 0, and a redeclaration must repeat all of these.`,
    otherwise: 'They have no effect on other queues, and a redeclaration ignores them.',
    source: sourceFile('rabbit_amqqueue.erl'),
  },
  'rabbitmq-queue-version': {
    rule: `${CHOSEN_4_3} \`x-queue-version\` cannot be 1.`,
    otherwise: 'The argument has no effect.',
    source: sourceFile('rabbit_amqqueue.erl'),
  },
  'rabbitmq-topic-wildcards': {
    rule: `${CHOSEN_4_3} the key of a binding to a topic exchange can have \`#\` twice.`,
    otherwise: 'It can have any number.',
    source: sourceFile('rabbit_exchange_type_topic.erl'),
  },
  'rabbitmq-passive-declaration': {
    rule: `${CHOSEN_4_3} a passive declaration needs the permission to configure, write or read the queue or exchange.`,
    otherwise: "It needs none of RabbitMQ's permissions.",
    source: sourceFile('rabbit_channel.erl'),
  },
  'rabbitmq-reply-unbinding': {
    rule: `${CHOSEN_4_3} \`queue.unbind\` cannot name a queue of direct reply-to.`,
    otherwise: 'It has no effect.',
    source: sourceFile('rabbit_channel.erl'),
  },
  'rabbitmq-delayed-retries': {
    isExtension: true,
    rule: 'If `CONNECTORS_AMQP_RABBITMQ_VERSION` is 4.2 or earlier, a quorum queue cannot have `x-delayed-retry-*`, which that version ignores. A policy that is set through the management API cannot have `delayed-retry-*`, which it refuses.',
    otherwise: 'The queue has [delayed retries](reference/amqp.md#delayed-retries).',
    source: RELEASE_4_3,
  },
});
