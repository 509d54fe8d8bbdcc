// The test files of `npm run test:cluster -- --short`: the delivery rules, resources and access rules of every
// protocol. Fuzzers, load tests and tests that fill a limit are left to the whole run. A new protocol adds its files here.

function files(folder: string, names: readonly string[]): string[] {
  return names.map((name) => `test/${folder}/${name}.test.ts`);
}

/** These run through the node that leads no partition. */
export const SHORT_RUN = [
  ...files('clients/cross-protocol', [
    'actions/dry-runs',
    'actions/removals',
    'admin/delete-if-empty',
    'any-to-any',
    'pauses',
    'problems/timer',
    'resources',
    'resources-amqp',
    'resources-aws',
    'resources-pubsub',
    'namespaces/aws',
    'namespaces/pubsub',
  ]),
  ...files('clients/amqp', [
    'acknowledgements',
    'delayed-exchange',
    'delivery-order',
    'dialect',
    'fan-out-users-and-counts',
    'policies',
    'rabbitmq-version',
    'streams',
    'transactions',
  ]),
  ...files('clients/aws', [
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
  ...files('clients/gcp', [
    'exactly-once',
    'lifecycle',
    'messages',
    'push',
    'resources',
    'rest',
    'schemas',
    'streaming-pull',
  ]),
  ...files('clients/kafka', ['groups', 'records', 'schema-registry/api']),
  ...files('clients/mqtt', ['exchange']),
  ...files('clients/native', [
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
  ...files('clients/service-bus', ['administration', 'messaging', 'routing']),
  ...files('clients/stomp', ['stomp']),
  ...files('clients/messages', ['messages']),
  ...files('clients/security', [
    'imported-guest',
    'access-amqp',
    'access-api',
    'access-aws',
    'access-native',
    'access-pubsub',
    'users',
  ]),
  ...files('clients/teams', ['groups', 'owners', 'shared-resources']),
  ...files('system/other-languages/security', ['tls']),
];

/** What CI runs of them, with `--sample`: the deliveries of every protocol, declared resources and users. */
export const SAMPLE_RUN = [
  ...files('clients/cross-protocol', ['resources']),
  ...files('clients/aws', ['sns-fifo', 'sqs-sdk']),
  ...files('clients/gcp', ['exactly-once']),
  ...files('clients/kafka', ['records']),
  ...files('clients/mqtt', ['exchange']),
  ...files('clients/native', ['queues']),
  ...files('clients/service-bus', ['messaging']),
  ...files('clients/security', ['users']),
];

/** These run through a load balancer, so that a producer and its consumer are on different nodes, and with AMQP's queues spread. */
export const SAMPLE_BALANCED_RUN = [
  ...files('clients/cross-protocol', ['any-to-any']),
  ...files('clients/amqp', ['management-clients']),
  ...files('clients/amqp10', ['selectors']),
  ...files('clients/stomp', ['stomp']),
];

/** With `--short`, RabbitMQ's recorded answers and the clients in other languages do so too. */
export const SHORT_BALANCED_RUN = [
  ...SAMPLE_BALANCED_RUN,
  ...files('clients/amqp', ['dialect', 'management-stats', 'policies', 'reported-elsewhere', 'transactions']),
  ...files('system/other-languages', ['amqp/clients', 'amqp10/clients', 'stomp/clients']),
];
