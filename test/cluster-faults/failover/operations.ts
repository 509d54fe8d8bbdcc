/* For each table of operations that the product declares: the cases, and why the other operations have none. */
import { AMQP_CASES, RABBITMQ_LINK_CASES, STOMP_CASES } from './cases/amqp.ts';
import { EVENTBRIDGE_CASES, SNS_CASES, SQS_CASES } from './cases/aws.ts';
import { SHARE_CASES } from './cases/kafka-share.ts';
import { KAFKA_CASES } from './cases/kafka.ts';
import { KUBEMQ_LINK_CASES, NATIVE_CASES } from './cases/native.ts';
import { PUBSUB_CASES } from './cases/pubsub.ts';
import { SERVICE_BUS_CASES } from './cases/service-bus.ts';
import type { Case } from './trial.ts';

interface Coverage {
  readonly cases: readonly Case[];
  /** By reason: the operations, between commas. `*` stands for any text. */
  readonly without: Readonly<Record<string, string>>;
}

const NO_MESSAGE = 'It reads or changes definitions, or the state of its connection';
const none = (reason: string): Coverage => ({ cases: [], without: { [reason]: '*' } });

/** By the names in test/rights. */
export const COVERAGE: Readonly<Record<string, Coverage>> = {
  SQS: {
    cases: SQS_CASES,
    without: {
      [NO_MESSAGE]:
        'List*, *QueueAttributes, *Permission, CreateQueue, DeleteQueue, TagQueue, UntagQueue, *MoveTask',
    },
  },
  SNS: {
    cases: SNS_CASES,
    without: {
      [NO_MESSAGE]: `List*, *Attributes, *Policy, *Permission, *Resource, CreateTopic, DeleteTopic, Subscribe, Unsubscribe,
        ConfirmSubscription, *PlatformApplication, *Endpoint, *PhoneNumber*, GetSMSSandboxAccountStatus`,
    },
  },
  EventBridge: {
    cases: EVENTBRIDGE_CASES,
    without: {
      [NO_MESSAGE]: `List*, *EventBus, *Rule, *Targets, *Permission, *Resource, *Archive, *Replay, *Connection, *ApiDestination,
        TestEventPattern`,
    },
  },
  'Pub/Sub over gRPC': {
    cases: PUBSUB_CASES,
    without: {
      [NO_MESSAGE]:
        'List*, Validate*, Test*, *Topic, *Subscription, *Snapshot, *Schema*, *IamPolicy, ModifyPushConfig',
    },
  },
  'AMQP 0-9-1': {
    cases: AMQP_CASES,
    without: {
      [NO_MESSAGE]:
        'exchange.*, queue.declare, queue.*bind, queue.delete, *.select, access.request, channel.flow',
      'It is basic.recover without an answer': 'basic.recover-async',
    },
  },
  STOMP: { cases: STOMP_CASES, without: { [NO_MESSAGE]: 'BEGIN, DISCONNECT' } },
  "RabbitMQ's AMQP 1.0": {
    cases: RABBITMQ_LINK_CASES,
    without: { 'It is a request to the management node': '* /*' },
  },
  "KubeMQ's AMQP 1.0": { cases: KUBEMQ_LINK_CASES, without: {} },
  'Service Bus': {
    cases: SERVICE_BUS_CASES,
    without: { [NO_MESSAGE]: 'GET *, PUT *, DELETE *, *-rule, enumerate-rules, management, put-token' },
  },
  Kafka: {
    cases: [...KAFKA_CASES, ...SHARE_CASES],
    without: {
      [NO_MESSAGE]: `ApiVersions, Sasl*, *Describe*, *Alter*, Create*, ListPartitionReassignments, ListConfigResources, ListGroups,
        ListTransactions, DeleteTopics, DeleteAcls, DeleteGroups, OffsetDelete, OffsetForLeaderEpoch`,
      'It is for administrators': 'DeleteRecords, DeleteShareGroupOffsets, WriteTxnMarkers, ElectLeaders',
      'Clients ignore its errors': 'LeaveGroup',
      'Polymq refuses it': '*DelegationToken, *RaftVoter, Unregister*, UpdateFeatures',
    },
  },
  'the native API': {
    cases: NATIVE_CASES,
    without: {
      [NO_MESSAGE]: 'QueuesInfo, *-channel, list-channels',
      'Commands and queries are not stored, and have no leader':
        'SendRequest, SendResponse, SubscribeToRequests',
      'It has the handler of SendEventsStream': 'SendEventsStreamConfirmed',
    },
  },
  'Pub/Sub over REST': none('It has the handlers and the routing of gRPC'),
  CloudEvents: none('It has the handlers and the routing of the native API'),
  MQTT: none("Its connections end with the controller's leader"),
  Scheduler: none(NO_MESSAGE),
  'the schema registry': none(NO_MESSAGE),
  'STS and the routes under /_aws': none('It is for administrators'),
  "RabbitMQ's management API": none('It is for administrators'),
  'the admin API': none('It is for administrators'),
};
