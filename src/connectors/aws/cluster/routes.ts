import { ON_CONTROLLER, type RoutingTarget } from '../../../core/ports/placement.ts';
import type { Service } from '../shared/errors.ts';
import { optionalInteger, optionalText } from '../shared/calls/input.ts';
import { FIFO_SUFFIX, ledgerChannel } from '../shared/names.ts';
import type { Call } from '../shared/calls/operation.ts';
import { queueOf } from '../sqs/queues/queue-registry.ts';
import { AwsError } from '../wire/error.ts';
import { keyOf } from '../shared/namespaces.ts';
import { queueOfArn, readMoveTaskHandle } from '../sqs/redrive/move-task-handle.ts';
import { resourceKeyOf, topicOf } from '../sns/arn.ts';
import type { TopicContext } from '../sns/topics/topic-registry.ts';
import type { ChannelName } from '../../../core/channel-name.ts';

/** Where a request must run in a cluster. */
export interface Route {
  readonly target: RoutingTarget;
  /** A long poll is cancelled when its client disconnects or this node drains. */
  readonly isLongPoll?: boolean;
  /** Running it twice is harmless, so it is repeated if its leader fails. */
  readonly isRepeatable?: boolean;
  /** The queue on whose leases it acts. */
  readonly leasesOf?: ChannelName;
}

/** Returns undefined if the request can run on any node. */
type Rule = (call: Call<TopicContext>) => Route | undefined;

const CONTROLLER: Route = { target: ON_CONTROLLER };
const anywhere: Rule = () => undefined;

/** These operations only read the registry, which every node has. */
const READS = /^(Get|List)/;

/** Any other operation that is not a read runs on the controller's leader, where its checks and its changes are atomic. */
const RULES: Readonly<Record<Service, ReadonlyMap<string, Rule>>> = {
  sqs: new Map([
    ['CancelMessageMoveTask', cancellation],
    ['ChangeMessageVisibility', settlement],
    ['ChangeMessageVisibilityBatch', settlement],
    ['CreateQueue', creation(hasQueue)],
    ['DeleteMessage', settlement],
    ['DeleteMessageBatch', settlement],
    ['ListMessageMoveTasks', moveTask],
    ['PurgeQueue', (call) => ({ target: { queue: queueOf(call).channel }, isRepeatable: true })],
    ['ReceiveMessage', receive],
    ['SendMessage', anywhere],
    ['SendMessageBatch', anywhere],
    ['StartMessageMoveTask', moveTask],
  ]),
  sns: new Map([
    ['CreateTopic', creation(hasTopic)],
    ['Publish', publication],
    ['PublishBatch', publication],
    ['Subscribe', creation(hasSubscription)],
  ]),
  sts: new Map(),
};

/** Returns the route to the node that holds the operation's in-memory state, or undefined if it needs none. */
export function routeOf(service: Service, operation: string, call: Call<TopicContext>): Route | undefined {
  const rule = RULES[service].get(operation);
  if (rule === undefined) return READS.test(operation) ? undefined : CONTROLLER;
  try {
    return rule(call);
  } catch (error) {
    // The operation will reject the request too, and it knows which of several errors to report.
    if (error instanceof AwsError) return undefined;
    throw error;
  }
}

/** Receive attempts are kept by the leader of their queue. */
function receive(call: Call<TopicContext>): Route | undefined {
  if (optionalText(call.input, 'ReceiveRequestAttemptId') === undefined) return undefined;
  const { fifo, channel, receiveWaitMs } = queueOf(call);
  if (!fifo) return undefined;
  return {
    target: { queue: channel },
    isRepeatable: true,
    isLongPoll: (optionalInteger(call.input, 'WaitTimeSeconds') ?? receiveWaitMs) > 0,
  };
}

/** Settling a FIFO message invalidates the receive attempt that returned it, which only the queue's leader knows. */
function settlement(call: Call<TopicContext>): Route | undefined {
  const { fifo, channel } = queueOf(call);
  return fifo ? { target: { queue: channel }, isRepeatable: true, leasesOf: channel } : undefined;
}

/** A FIFO topic deduplicates and orders messages where its ledger is stored. */
function publication(call: Call<TopicContext>): Route | undefined {
  const field = ['TopicArn', 'TargetArn'].find((name) => {
    const arn = call.input[name];
    return typeof arn === 'string' && arn.endsWith(FIFO_SUFFIX);
  });
  if (field === undefined) return undefined;
  const queue = ledgerChannel(topicOf(call, { TopicArn: call.input[field] }).name);
  return { target: { queue }, isRepeatable: true };
}

/** The progress of a running task is kept in memory. */
function moveTask(call: Call<TopicContext>): Route {
  const { channel } = queueOfArn(call, 'SourceArn', optionalText(call.input, 'SourceArn') ?? '');
  return { target: { queue: channel } };
}

function cancellation(call: Call<TopicContext>): Route | undefined {
  const { config, queues } = call.services;
  const queue = queues.find(readMoveTaskHandle(config, optionalText(call.input, 'TaskHandle') ?? '').source);
  return queue && { target: { queue: queue.channel } };
}

/** Many clients create a resource before each use. If it exists, that is only a read. */
function creation(exists: (call: Call<TopicContext>) => boolean): Rule {
  return (call) => (exists(call) ? undefined : CONTROLLER);
}

function hasQueue({ services: { config, queues }, input }: Call<TopicContext>): boolean {
  return queues.find(keyOf(config, optionalText(input, 'QueueName') ?? '')) !== undefined;
}

function hasTopic({ services: { config, topics }, input }: Call<TopicContext>): boolean {
  const topic = topics.find(keyOf(config, optionalText(input, 'Name') ?? ''));
  return topic !== undefined && topic.record.isImplied !== true;
}

function hasSubscription(call: Call<TopicContext>): boolean {
  const { services, input } = call;
  for (const { confirmed, record } of services.topics.subscriptionsOf(resourceKeyOf(call, input, 'TopicArn')))
    if (confirmed && record.protocol === input['Protocol'] && record.endpoint === input['Endpoint'])
      return true;
  return false;
}
