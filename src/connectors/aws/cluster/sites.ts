import type { Site } from '../../../core/ports/placement.js';
import type { Service } from '../errors.js';
import { optionalInteger, optionalText } from '../input.js';
import { FIFO_SUFFIX } from '../names.js';
import type { Call } from '../operation.js';
import { queueOf } from '../sqs/queue-registry.js';
import { AwsFault } from '../wire/fault.js';

/** Where a request has to run. */
export interface Route {
  readonly site: Site;
  /** It is a long poll: it ends when its client leaves. */
  readonly waits: boolean;
}

/** Undefined: wherever it arrives. */
type Rule = (call: Call) => Route | undefined;

const HOME: Route = { site: 'home', waits: false };
const anywhere: Rule = () => undefined;

/** What these names begin with only reads the registry, which every node has. */
const READS = /^(Get|List)/;

/** An operation that is not here and is no read runs at home, where what it checks and what it changes cannot be apart. */
const RULES: Readonly<Record<Service, ReadonlyMap<string, Rule>>> = {
  sqs: new Map([
    ['ChangeMessageVisibility', settlement],
    ['ChangeMessageVisibilityBatch', settlement],
    ['DeleteMessage', settlement],
    ['DeleteMessageBatch', settlement],
    // The figure of a task that runs is in memory.
    ['ListMessageMoveTasks', () => HOME],
    ['PurgeQueue', (call) => ({ site: { queue: queueOf(call).channel }, waits: false })],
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

/** The site of what an operation keeps in memory; undefined when it keeps nothing. */
export function routeOf(service: Service, operation: string, call: Call): Route | undefined {
  const rule = RULES[service].get(operation);
  if (rule === undefined) return READS.test(operation) ? undefined : HOME;
  try {
    return rule(call);
  } catch (error) {
    // The operation refuses it too, and knows which of several faults comes first.
    if (error instanceof AwsFault) return undefined;
    throw error;
  }
}

/** Receive attempts are kept by the owner of their queue. */
function receive(call: Call): Route | undefined {
  if (optionalText(call.input, 'ReceiveRequestAttemptId') === undefined) return undefined;
  const { fifo, channel, receiveWaitMs } = queueOf(call);
  if (!fifo) return undefined;
  return {
    site: { queue: channel },
    waits: (optionalInteger(call.input, 'WaitTimeSeconds') ?? receiveWaitMs) > 0,
  };
}

/** Settling a message of a FIFO queue spends the attempt that received it. The way to the owner is the one it has to go anyway. */
function settlement(call: Call): Route | undefined {
  const { fifo, channel } = queueOf(call);
  return fifo ? { site: { queue: channel }, waits: false } : undefined;
}

/** A FIFO topic decides about duplicates and order beside its ledger. */
function publication({ input }: Call): Route | undefined {
  const isFifo = (name: string): boolean => {
    const arn = input[name];
    return typeof arn === 'string' && arn.endsWith(FIFO_SUFFIX);
  };
  return isFifo('TopicArn') || isFifo('TargetArn') ? HOME : undefined;
}
