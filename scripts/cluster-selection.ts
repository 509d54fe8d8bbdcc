// The test files of `npm run test:cluster -- --short`: the delivery rules, resources and access rules of every
// protocol. Fuzzers, load tests and tests that fill a limit are left to the whole run. A new protocol adds its files here.

function files(folder: string, names: readonly string[]): string[] {
  return names.map((name) => `test/${folder}/${name}.test.ts`);
}

/** These run through the node that leads no partition. */
export const SHORT_RUN = [
  ...files('cross', [
    'admin/delete-if-empty',
    'any-to-any',
    'problems/timer',
    'resources',
    'resources-amqp',
    'resources-aws',
    'resources-pubsub',
    'namespaces/aws',
    'namespaces/pubsub',
  ]),
  ...files('interop/amqp', [
    'acknowledgements',
    'completeness',
    'delayed-exchange',
    'delivery-order',
    'dialect',
    'policies',
    'rabbitmq-version',
    'streams',
    'transactions',
  ]),
  ...files('interop/aws', [
    'move-tasks',
    'query-protocol',
    'redelivery',
    'sns-fifo',
    'sns-sdk',
    'sns-webhooks',
    'sqs-fifo-dead-letters',
    'sqs-parity',
    'sqs-sdk',
    'triggers',
  ]),
  ...files('interop/gcp', [
    'exactly-once',
    'lifecycle',
    'messages',
    'push',
    'resources',
    'rest',
    'schemas',
    'streaming-pull',
  ]),
  ...files('interop/kafka', ['groups', 'records', 'schema-registry/api']),
  ...files('interop/mqtt', ['exchange']),
  ...files('interop/native', [
    'cloud-events',
    'downstream',
    'events-store',
    'kubemq-js',
    'live-events',
    'queues',
    'requests',
    'rest',
    'stream-queue-message',
  ]),
  ...files('interop/service-bus', ['administration', 'messaging', 'routing']),
  ...files('interop/stomp', ['stomp']),
  ...files('interop/messages', ['messages']),
  ...files('interop/security', [
    'access-amqp',
    'access-api',
    'access-aws',
    'access-native',
    'access-pubsub',
    'users',
  ]),
  ...files('interop/teams', ['groups', 'owners', 'shared-resources']),
  ...files('system/clients/security', ['tls']),
];

/** What CI runs of them, with `--sample`: the deliveries of every protocol, declared resources and users. */
export const SAMPLE_RUN = [
  ...files('cross', ['resources']),
  ...files('interop/aws', ['sns-fifo', 'sqs-sdk']),
  ...files('interop/gcp', ['exactly-once', 'streaming-pull']),
  ...files('interop/kafka', ['records']),
  ...files('interop/mqtt', ['exchange']),
  ...files('interop/native', ['events-store', 'queues']),
  ...files('interop/service-bus', ['messaging']),
  ...files('interop/security', ['users']),
];

/** These run through a load balancer, so that a producer and its consumer are on different nodes, and with AMQP's queues spread. */
export const SAMPLE_BALANCED_RUN = [
  ...files('cross', ['any-to-any']),
  ...files('interop/amqp', ['management-clients']),
  ...files('interop/amqp10', ['selectors']),
  ...files('interop/stomp', ['stomp']),
];

/** With `--short`, RabbitMQ's recorded answers and the clients in other languages do so too. */
export const SHORT_BALANCED_RUN = [
  ...SAMPLE_BALANCED_RUN,
  ...files('interop/amqp', ['dialect', 'management-stats', 'others-bugs', 'policies', 'transactions']),
  ...files('system/clients', ['amqp/clients', 'amqp10/clients', 'stomp/clients']),
];
