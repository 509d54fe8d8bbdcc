/* The options that could be changed, and that no flow changes over a backlog. `fields/left-out.ts` has those that never affect a message. */
import { fields } from '../../conversations/talk.ts';

export const UNCHANGED: Readonly<Record<string, readonly string[]>> = {
  'A change is refused': [
    'sqs-queue attributes.FifoQueue',
    'sns-topic attributes.FifoTopic',
    ...fields('servicebus-', 'queue topic').map((kind) => `${kind} enablePartitioning`),
  ],
  'No message waits in its resource, or behind it': [
    'scheduler-schedule',
    'mqtt-retained',
    'eventbridge-rule schedule',
    'amqp-policy definition.alternate-exchange',
  ],
  'It only decides which new messages are taken, and in what form': [
    'eventbridge-archive pattern',
    'pubsub-topic schemaSettings',
  ],
  'Its values remove or skip messages, which the shapes of the model check': [
    'eventbridge-archive retentionDays',
    ...fields('route ', 'filter.body encode'),
  ],
  'It begins a replay, which is a way of its own': ['sns-subscription attributes.ReplayPolicy'],
  'It needs a broker with logins': ['mqtt-session user'],
  'It only times the members of a consumer group': fields(
    'kafka-group configs.consumer.',
    'heartbeat.interval.ms session.timeout.ms',
  ),
  'It gives the shovel other ends, and the backlog stays in the old source': fields(
    'amqp-shovel value.',
    'src-uri src-queue src-queue-args src-exchange src-exchange-key dest-uri dest-queue-args dest-exchange dest-exchange-key',
  ),
};
