/* Each kind of resource, through the admin API. */
import { api, create, httpApi } from '../http.ts';
import { guarded, until, type Sample, type Step } from '../sample.ts';
import { A, B, ends } from './amqp.ts';
import { committed } from './kafka.ts';

interface Kind {
  readonly toCreate: string;
  readonly toSee: string;
  /** To change or delete it, if that differs from creating it. */
  readonly toChange?: string;
  readonly definition: object;
  readonly change?: object | undefined;
  readonly setUp?: readonly Step[];
  /** Waits for what the resource does by itself once it exists, which would be taken for the work of a request. */
  readonly started?: readonly Step[];
}

/** A kind whose resource is one channel. */
function channel(name: string, change?: object, fields: object = {}): Kind {
  return { toCreate: `manage ${name}`, toSee: `any ${name}`, definition: { name: '$a', ...fields }, change };
}

const tags = { tags: { x: 'y' } };
const description = { description: 'x' };
const parent = (kind: string) => create(kind, { name: '$a' });
const sqsQueue = create('sqs-queue', { name: '$b' });
const SUBSCRIPTION = 'servicebus.$shared/subscriptions/$b';
const ARCHIVE = 'eventbridge-archive.$a EventsStore';
const DESTINATION = 'eventbridge.~api-destination.$a';
const stray = httpApi('native-rest', '/')('POST queue/send', {
  Channel: 'sqs.$a',
  ClientID: 'c',
  Body: '$secret64',
});
const sharedTopic = create('servicebus-topic', { name: '$shared' });
const subscription = { topic: '$shared', name: '$b' };

const KINDS: Readonly<Record<string, Kind>> = {
  'sqs-queue': channel('sqs.$a', tags),
  'sns-topic': channel('sns.$a', tags),
  'eventbridge-bus': channel('eventbridge.$a', tags),
  'scheduler-group': channel('scheduler.$a', tags),
  'pubsub-topic': channel('gcp.$a', { labels: { x: 'y' } }),
  'amqp-queue': channel(A),
  'amqp-exchange': channel(A),
  'kafka-topic': channel('kafka.$a', { partitions: 5 }),
  'servicebus-queue': channel('servicebus.$a', { userMetadata: 'x' }),
  'servicebus-topic': channel('servicebus.$a', { userMetadata: 'x' }),
  'native-queue': { ...channel('$a'), toCreate: 'write|manage $a', toChange: 'manage $a' },
  'native-log': {
    ...channel('$a EventsStore'),
    toCreate: 'write|manage $a EventsStore',
    toChange: 'manage $a EventsStore',
  },
  'mqtt-session': channel('mqtt.~session.$a', { expirySeconds: 600 }),
  'mqtt-shared-subscription': {
    ...channel('mqtt.~share.$a~$b', undefined, { filter: '$b' }),
    toCreate: 'manage mqtt.~share.$a~$b, read mqtt.$b',
    toChange: 'manage mqtt.~share.$a~$b',
  },
  'mqtt-retained': {
    toCreate: 'write mqtt.$a',
    toSee: 'read mqtt.$a',
    toChange: 'read+write mqtt.$a',
    definition: { name: '$a', payload: '$secret' },
    change: { payload: 'x' },
  },
  'eventbridge-archive': {
    toCreate: 'manage+read eventbridge.$a',
    toSee: `any ${ARCHIVE}`,
    toChange: `manage eventbridge.$a, any ${ARCHIVE}`,
    definition: { name: '$a', bus: '$a' },
    change: description,
    setUp: [parent('eventbridge-bus')],
  },
  'eventbridge-destination': {
    toCreate: `manage ${DESTINATION}, manage+write eventbridge.~connection.$a`,
    toSee: `any ${DESTINATION}`,
    toChange: `manage ${DESTINATION}, manage eventbridge.~connection.$a`,
    definition: { name: '$a', url: '$hook', auth: { apiKey: { name: 'key', value: '$secret' } } },
  },
  'eventbridge-rule': {
    toCreate: 'read eventbridge.$a, write sqs.$b',
    toSee: 'any eventbridge.$a',
    definition: { bus: '$a', name: '$c', pattern: { source: ['s'] }, targets: [{ queue: '$b' }] },
    change: description,
    setUp: [parent('eventbridge-bus'), sqsQueue],
  },
  'scheduler-schedule': {
    toCreate: 'manage scheduler.$a, write sqs.$b',
    toSee: 'any scheduler.$a',
    toChange: 'manage scheduler.$a',
    definition: { group: '$a', name: '$c', expression: 'at(2199-01-01T00:00:00)', target: { queue: '$b' } },
    setUp: [parent('scheduler-group'), sqsQueue],
  },
  'sns-subscription': {
    toCreate: 'read sns.$a',
    toSee: 'any sns.$a',
    toChange: 'any sns.$a',
    definition: { topic: '$a', function: 'f' },
    setUp: [parent('sns-topic')],
  },
  'pubsub-subscription': {
    toCreate: 'read gcp.$a, manage gcp.sub.$b',
    toSee: 'any gcp.sub.$b',
    toChange: 'manage gcp.sub.$b',
    definition: { topic: '$a', name: '$b' },
    change: { labels: { x: 'y' } },
    setUp: [parent('pubsub-topic')],
  },
  'servicebus-subscription': {
    toCreate: `read servicebus.$shared, manage ${SUBSCRIPTION}`,
    toSee: `any ${SUBSCRIPTION}`,
    toChange: `manage ${SUBSCRIPTION}`,
    definition: subscription,
    setUp: [sharedTopic],
  },
  'servicebus-rule': {
    toCreate: `read servicebus.$shared, manage ${SUBSCRIPTION}`,
    toSee: `any ${SUBSCRIPTION}`,
    definition: { topic: '$shared', subscription: '$b', name: 'r' },
    setUp: [sharedTopic, create('servicebus-subscription', subscription)],
  },
  'amqp-binding': {
    toCreate: `write ${A}, read ${B}`,
    toSee: `any ${A}, any ${B}`,
    definition: { source: '$b', destination: '$a' },
    setUp: ends,
  },
  'amqp-shovel': {
    toCreate: 'all amqp',
    toSee: 'all amqp',
    definition: {
      name: '$a',
      value: { 'src-uri': 'amqp://', 'src-queue': '$a', 'dest-uri': 'amqp://', 'dest-queue': '$b' },
    },
    setUp: [parent('amqp-queue'), create('amqp-queue', { name: '$b' })],
    started: [until(/"consumers":1/, api(`GET queues/${A}`))],
  },
  alias: {
    toCreate: 'all $a, all $b',
    toSee: 'any $a Queues|EventsStore',
    toChange: 'all $a',
    definition: { alias: '$b', channel: '$a' },
    setUp: [parent('native-queue')],
  },
  route: {
    toCreate: 'read $a, write $b',
    toSee: 'any $a Queues|EventsStore, any $b Queues|EventsStore',
    definition: { name: '$c', from: '$a', to: '$b', paused: true },
    change: { keepTypes: true },
    setUp: [parent('native-queue'), create('native-queue', { name: '$b' })],
  },
};

export const RESOURCE_SAMPLES: readonly Sample[] = [
  ...Object.entries(KINDS).flatMap(
    ([kind, { toCreate, toSee, toChange = toCreate, definition, change, setUp = [], started = [] }]) => {
      const make = create(kind, definition);
      const onIt = (needs: string, method: string, body?: object) =>
        guarded(needs, api(`${method} resources/${kind}/$%id`, body), ...setUp, make, ...started);
      const tried = (action: string, more: object = {}) =>
        guarded(
          toChange,
          api('POST dry-runs', { action, kind, id: '$id', ...more }),
          ...setUp,
          make,
          ...started,
        );
      return [
        guarded(toCreate, api('POST dry-runs', { action: 'create', kind, definition }), ...setUp),
        tried('delete'),
        guarded(toCreate, make, ...setUp),
        onIt(toSee, 'GET'),
        onIt(toChange, 'DELETE'),
        ...(change === undefined
          ? []
          : [onIt(toChange, 'PATCH', change), tried('update', { definition: change })]),
      ];
    },
  ),
  guarded(
    'read sns.$a, write sqs.$b',
    create('sns-subscription', { topic: '$a', queue: '$b' }),
    parent('sns-topic'),
    sqsQueue,
  ),
  guarded(
    'any sns.$shared',
    api('DELETE resources/sns-subscription/$%id'),
    create('sns-topic', { name: '$shared' }),
    create('sns-subscription', { topic: '$shared', function: 'f' }),
  ),
  // The admin API cannot create these.
  guarded('any sqs.$a', api('GET resources/stray-queue/sqs.$a'), stray),
  guarded('manage sqs.$a', api('DELETE resources/stray-queue/sqs.$a'), stray),
  guarded(
    'read servicebus.$a/$deadletterqueue',
    api('POST resources/servicebus-dead-letter-queue/$a/purge', {}),
    parent('servicebus-queue'),
  ),
  guarded('any kafka.~group.$b', api('GET resources/kafka-group/$b'), ...committed),
  guarded('read kafka.~group.$b', api('DELETE resources/kafka-group/$b'), ...committed),
  guarded(
    'read kafka.~group.$b',
    api('POST dry-runs', { action: 'delete', kind: 'kafka-group', id: '$b' }),
    ...committed,
  ),
  guarded('manage sqs.$a', api('POST dry-runs', { action: 'delete', queue: 'sqs.$a' }), stray),
  guarded('read sqs.$a', api('POST dry-runs', { action: 'purge', queue: 'sqs.$a' }), stray),
  guarded(
    'read sqs.$a',
    api('POST dry-runs', { action: 'purge', kind: 'sqs-queue', id: '$a' }),
    parent('sqs-queue'),
  ),
  guarded('any mqtt.$a', api('GET resources/mqtt-topic/$a')),
  guarded('write mqtt.$a', api('POST resources/mqtt-topic/$a/publish', { body: 'x' })),
];
