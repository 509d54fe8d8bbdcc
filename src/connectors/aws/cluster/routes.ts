import { ON_CONTROLLER, type RoutingTarget } from '../../../core/ports/placement.js';
import type { Service } from '../errors.js';
import { optionalInteger, optionalText } from '../requests/input.js';
import { FIFO_SUFFIX } from '../names.js';
import type { Call } from '../operation.js';
import { queueOf } from '../sqs/queues/queue-registry.js';
import { AwsError } from '../wire/error.js';

/** Where a request must run in a cluster. */
export interface Route {
  readonly target: RoutingTarget;
  /** A long poll is cancelled when its client disconnects or this node drains. */
  readonly isLongPoll: boolean;
}

/** Returns undefined if the request can run on any node. */
type Rule = (call: Call) => Route | undefined;

const CONTROLLER: Route = { target: ON_CONTROLLER, isLongPoll: false };
const anywhere: Rule = () => undefined;

/** These operations only read the registry, which every node has. */
const READS = /^(Get|List)/;

/** Any other operation that is not a read runs on the controller's leader, where its checks and its changes are atomic. */
const RULES: Readonly<Record<Service, ReadonlyMap<string, Rule>>> = {
  sqs: new Map([
    ['ChangeMessageVisibility', settlement],
    ['ChangeMessageVisibilityBatch', settlement],
    ['DeleteMessage', settlement],
    ['DeleteMessageBatch', settlement],
    // The progress of a running task is kept in memory.
    ['ListMessageMoveTasks', () => CONTROLLER],
    ['PurgeQueue', (call) => ({ target: { queue: queueOf(call).channel }, isLongPoll: false })],
    ['ReceiveMessage', receive],
    ['SendMessage', anywhere],
    ['SendMessageBatch', anywhere],
  ]),
  sns: new Map([
    ['Publish', publication],
    ['PublishBatch', publication],
  ]),
  sts: new Map(),
};

/** Returns the route to the node that holds the operation's in-memory state, or undefined if it needs none. */
export function routeOf(service: Service, operation: string, call: Call): Route | undefined {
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
function receive(call: Call): Route | undefined {
  if (optionalText(call.input, 'ReceiveRequestAttemptId') === undefined) return undefined;
  const { fifo, channel, receiveWaitMs } = queueOf(call);
  if (!fifo) return undefined;
  return {
    target: { queue: channel },
    isLongPoll: (optionalInteger(call.input, 'WaitTimeSeconds') ?? receiveWaitMs) > 0,
  };
}

/** Settling a FIFO message invalidates the receive attempt that returned it, which only the queue's leader knows. */
function settlement(call: Call): Route | undefined {
  const { fifo, channel } = queueOf(call);
  return fifo ? { target: { queue: channel }, isLongPoll: false } : undefined;
}

/** A FIFO topic deduplicates and orders messages on the controller, where its ledger is stored. */
function publication({ input }: Call): Route | undefined {
  const isFifo = (name: string): boolean => {
    const arn = input[name];
    return typeof arn === 'string' && arn.endsWith(FIFO_SUFFIX);
  };
  return isFifo('TopicArn') || isFifo('TargetArn') ? CONTROLLER : undefined;
}
