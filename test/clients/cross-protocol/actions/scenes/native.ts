/* The scenes of MQTT, native channels, aliases and routes. */
import { mqtt, mqttShared } from '../../../../support/uniform-clients/mqtt.ts';
import { eventsStore, native } from '../../../../support/uniform-clients/native.ts';
import { filled, HELD, made, make, NAMED, store, type Scenes } from './stage.ts';

export const NATIVE_SCENES: Scenes = {
  'mqtt-session': [
    {
      title: 'whose client is connected',
      setUp: filled(mqtt, 1, '$'),
      deletion: [`This deletes MQTT session '$' with ${HELD}.`, 'It has 1 consumer.'],
      purge: [`This deletes ${HELD} from MQTT session '$'.`],
    },
    {
      title: 'that is the last member of a shared subscription',
      setUp: filled(mqttShared, 0, '$-keeper'),
      deletion: [
        "This deletes MQTT session '$-keeper' with 3 messages.",
        "It also deletes MQTT shared subscription '$'.",
      ],
    },
  ],
  'mqtt-shared-subscription': [
    {
      title: 'with a member',
      setUp: filled(mqttShared, 0, '$/$'),
      purge: ["This deletes 3 messages from MQTT shared subscription '$'."],
    },
    {
      title: 'without members',
      async setUp(stage) {
        const id = await make(stage, [['mqtt-shared-subscription', { name: '$', filter: '$' }]]);
        await (await stage.connect(mqttShared)).send(stage.name, [{ body: 'm' }]);
        return id;
      },
      deletion: ["This deletes MQTT shared subscription '$' with 1 message."],
    },
  ],
  'mqtt-retained': [
    {
      title: 'on a topic',
      setUp: made('mqtt-retained', ['mqtt-retained', { name: '$', payload: 'on' }]),
      deletion: ["This deletes MQTT retained message '$'."],
    },
  ],
  // Messages can only be published to it.
  'mqtt-topic': [],
  'native-queue': [
    {
      title: 'with an alias',
      setUp: filled(native, 1, '$', ['alias', { alias: '$-too', channel: '$' }]),
      deletion: [
        `This deletes queue '$' with ${HELD}.`,
        "Alias '$-too' will have a target that does not exist.",
      ],
      purge: [`This deletes ${HELD} from queue '$'.`],
    },
  ],
  'native-log': [
    {
      title: 'with events',
      setUp: filled(eventsStore, 0, '$'),
      deletion: ["This deletes log '$' with 3 records."],
    },
  ],
  'stray-queue': [
    {
      title: 'with messages',
      async setUp(stage) {
        await store(stage, `sqs.${stage.name}`, 2);
        return `sqs.${stage.name}`;
      },
      deletion: ["This deletes stray queue 'sqs.$' with 2 messages."],
      purge: ["This deletes 2 messages from stray queue 'sqs.$'."],
    },
  ],
  alias: [
    {
      title: 'of a queue with messages',
      setUp: filled(native, 0, '$-too', ['alias', { alias: '$-too', channel: '$' }]),
      deletion: ["This deletes alias '$-too'."],
    },
  ],
  route: [
    {
      title: 'with copies and dead letters',
      async setUp(stage) {
        const id = await make(stage, [
          ['sns-topic', NAMED],
          ['sqs-queue', NAMED],
          ['route', { name: '$', from: 'sns.$', to: 'sqs.$', paused: true }],
        ]);
        await stage.api.call('POST', `resources/sns-topic/${stage.name}/publish`, { body: 'm' });
        await store(stage, `routes.${stage.name}.dead-letters`, 2);
        return id;
      },
      deletion: [
        "This deletes route '$' with 3 messages.",
        "It also deletes queue 'routes.$.dead-letters'.",
        "SQS queue '$' will get no more messages from it.",
      ],
    },
  ],
};
