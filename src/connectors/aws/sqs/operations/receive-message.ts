import type { Delivery, ReceiveRequest } from '../../../../core/queue-types.ts';
import { InjectedFault } from '../../../../core/ports/faults.ts';
import { Pieces } from '../../../../transport/http1/pieces.ts';
import { invalidParameterValue, invalidValue, SQS_ERRORS } from '../../shared/errors.ts';
import { optionalInteger, optionalText, textsOf, type Input } from '../../shared/calls/input.ts';
import { operation, type Call } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { flatList, flatMap, scalar, structure } from '../../wire/shape.ts';
import { isLegalId } from '../../wire/text.ts';
import { onQueue } from '../access.ts';
import { readAttributeSelection, readSystemSelection } from '../receiving/attribute-selection.ts';
import { QUEUE_ATTRIBUTES } from '../../config/queue-attribute-table.ts';
import { queueOf, RECEIVED_MAX, type Queue } from '../queues/queue-registry.ts';
import type { Received } from '../receiving/receive-attempts.ts';
import { ReceivedMessage, writeReceivedMessage } from '../receiving/received-message.ts';
import { readRange, readVisibilitySeconds, mayLeavePartition } from '../receiving/visibility.ts';
import { warnOfDeadLetter } from '../redrive/strict-warnings.ts';
import { messageAttributes } from '../shapes.ts';
import { takingFrom } from '../../../../transport/net/consumer-connection.ts';
import type { SqsContext } from '../context.ts';
import { requeue } from '../../../../core/lease-ends.ts';
import { timeShortPoll } from '../receiving/short-polls.ts';

const WAIT_SECONDS_MAX = QUEUE_ATTRIBUTES.ReceiveMessageWaitTimeSeconds.max;
/** Limit on the body bytes in one response. Ten messages of the maximum size fit. */
const ANSWER_BYTES_MAX = 12 * 1024 * 1024;
/** The lease used when the visibility timeout is 0. Those messages are requeued immediately. */
const ZERO_VISIBILITY_LEASE_MS = 10_000;

/** ReceiveMessage: a long poll ends as soon as a message is available or the client disconnects. */
export const receiveMessage = operation<SqsContext, { readonly Messages?: readonly ReceivedMessage[] }>({
  name: 'ReceiveMessage',
  access: onQueue('read', 'none'),
  input: structure({
    QueueUrl: scalar,
    AttributeNames: flatList('AttributeName'),
    MessageSystemAttributeNames: flatList('MessageSystemAttributeName'),
    MessageAttributeNames: flatList('MessageAttributeName'),
    MaxNumberOfMessages: scalar,
    VisibilityTimeout: scalar,
    WaitTimeSeconds: scalar,
    ReceiveRequestAttemptId: scalar,
  }),
  output: structure({
    Messages: flatList(
      'Message',
      structure({
        MessageId: scalar,
        ReceiptHandle: scalar,
        MD5OfBody: scalar,
        Body: scalar,
        Attributes: flatMap('Attribute'),
        MD5OfMessageAttributes: scalar,
        MessageAttributes: messageAttributes,
      }),
    ),
  }),
  async run(call) {
    const { input, services } = call;
    const queue = queueOf(call);
    const system = readSystemSelection([
      textsOf(input, 'AttributeNames'),
      textsOf(input, 'MessageSystemAttributeNames'),
    ]);
    const attributes = readAttributeSelection(textsOf(input, 'MessageAttributeNames'));
    const max = readRange(input, 'MaxNumberOfMessages', 1, RECEIVED_MAX) ?? 1;
    const waitSeconds = readWaitSeconds(input);
    const visibilitySeconds = readVisibilitySeconds(input);
    const attemptId = readAttemptId(queue, input);
    const waitMs = waitSeconds === undefined ? queue.receiveWaitMs : waitSeconds * 1000;
    const leaseMs = visibilitySeconds === undefined ? queue.visibilityTimeoutMs : visibilitySeconds * 1000;
    const want = { max, waitMs, leaseMs };
    const received =
      attemptId === undefined
        ? { deliveries: await receive(call, queue, want), leaseMs }
        : await receiveAgain(call, queue, attemptId, want);
    const { deliveries } = received;
    if (deliveries.length === 0) return {};
    for (const delivery of deliveries) warnOfDeadLetter(services, queue, delivery);
    const channel = services.broker.resolve(queue.channel);
    const { config } = services;
    const view = { config, queue, channel, leaseMs: received.leaseMs, system, attributes };
    return { Messages: deliveries.map((delivery) => new ReceivedMessage(delivery, view)) };
  },
  toJson: ({ Messages: messages }) => {
    if (messages === undefined) return '{}';
    const out = new Pieces();
    for (let i = 0; i < messages.length; i++) {
      out.ascii(i === 0 ? '{"Messages":[' : ',');
      writeReceivedMessage(out, messages[i] as ReceivedMessage);
    }
    out.ascii(']}');
    return out;
  },
});

interface Want {
  readonly max: number;
  readonly waitMs: number;
  readonly leaseMs: number;
}

/** Repeats the earlier receive with this id and renews its leases, or else receives and saves the result. */
async function receiveAgain(
  call: Call<SqsContext>,
  queue: Queue,
  attemptId: string,
  want: Want,
): Promise<Received> {
  const { attempts, broker, clock } = call.services;
  const earlier = attempts.recall(queue.name, attemptId, clock.now());
  if (earlier === 'spent') {
    throw invalidValue(
      attemptId,
      'ReceiveRequestAttemptId',
      'It is not valid anymore since the receive call is not retryable.',
    );
  }
  // Once the messages are visible again, there is nothing to repeat.
  if (earlier?.deliveries.every((delivery) => broker.holds(delivery)) === true && want.leaseMs > 0) {
    const settlement = { kind: 'extend', leaseMs: want.leaseMs } as const;
    await broker.settle({ tokens: earlier.deliveries, settlement });
    return earlier;
  }
  const remember = (deliveries: readonly Delivery[]): Received => {
    const received = { deliveries, leaseMs: want.leaseMs };
    if (deliveries.length > 0 && want.leaseMs > 0)
      attempts.remember(queue.name, attemptId, received, clock.now());
    return received;
  };
  return receive(call, queue, want).then(remember, (caught: unknown) => {
    // A lost response is what the attempt id is for.
    if (caught instanceof InjectedFault) remember(caught.deliveries);
    throw caught;
  });
}

/** Throws OverLimit at the in-flight limit. Only for short polls of standard queues: others return empty. */
function refuseAtInFlightMax({ services: { broker, config } }: Call, queue: Queue): void {
  if ((broker.queueStats(queue.channel)?.inFlight ?? 0) < config.inFlightMax) return;
  throw new AwsError(
    SQS_ERRORS.overLimit,
    `Too many messages in flight: the limit is ${config.inFlightMax} per queue (CONNECTORS_AWS_IN_FLIGHT_MAX).`,
  );
}

/** A dead letter that the counts already include may still be on its way to the disk. */
async function shortPoll({ services }: Call, request: ReceiveRequest): Promise<readonly Delivery[]> {
  const { broker, placement } = services;
  const deliveries = await broker.receive(request);
  if (deliveries.length > 0 || !placement.isHere({ queue: request.channel })) return deliveries;
  return broker.pendingDeadLetters(request.channel)?.then(() => broker.receive(request)) ?? deliveries;
}

async function receive(
  call: Call,
  queue: Queue,
  { max, waitMs, leaseMs }: Want,
): Promise<readonly Delivery[]> {
  const { broker, config } = call.services;
  const request = {
    channel: queue.channel,
    max,
    maxBytes: ANSWER_BYTES_MAX,
    inFlightMax: config.inFlightMax,
    consumer: call.senderId,
    connection: takingFrom(queue.channel, call.connection),
    waitMs,
    dispatchMode: { kind: 'lease', leaseMs: leaseMs === 0 ? ZERO_VISIBILITY_LEASE_MS : leaseMs },
  } as const;
  const mayHaveGivenUp = timeShortPoll(call.services.clock);
  const { deliveries, isUnwanted } =
    waitMs === 0
      ? { deliveries: await shortPoll(call, request), isUnwanted: mayHaveGivenUp() && call.isPeerGone() }
      : await call.whileConnected(async (signal) => ({
          deliveries: await broker.receive({ ...request, signal }),
          isUnwanted: signal.aborted,
        }));
  if (isUnwanted && deliveries.length > 0) {
    await broker.settle({ tokens: deliveries, settlement: requeue('unsent') });
    return [];
  }
  if (deliveries.length === 0 && waitMs === 0 && !queue.fifo) {
    const counting = broker.refresh([queue.channel], { waitsForLeader: true, skipsWrites: true });
    if (counting !== undefined) await counting;
    refuseAtInFlightMax(call, queue);
  }
  if (leaseMs === 0 && deliveries.length > 0) {
    // The delivery counts, but the messages are visible to the next receive.
    const to = queue.fifo ? 'origin' : 'tail';
    const durable = mayLeavePartition(call.services, queue, deliveries);
    await broker.settle({ tokens: deliveries, settlement: { kind: 'nack', to, cause: 'expired' }, durable });
  }
  return deliveries;
}

function readWaitSeconds(input: Input): number | undefined {
  const value = optionalInteger(input, 'WaitTimeSeconds');
  if (value !== undefined && (value < 0 || value > WAIT_SECONDS_MAX)) {
    throw invalidValue(
      String(value),
      'WaitTimeSeconds',
      `Must be >= 0 and <= ${WAIT_SECONDS_MAX}, if provided.`,
    );
  }
  return value;
}

/** Standard queues ignore the id, as AWS does. */
function readAttemptId(queue: Queue, input: Input): string | undefined {
  const id = optionalText(input, 'ReceiveRequestAttemptId');
  if (id === undefined || !queue.fifo) return undefined;
  if (!isLegalId(id)) {
    throw invalidParameterValue(
      `Value ${id.slice(0, 200)} for parameter ReceiveRequestAttemptId is invalid. Reason: ReceiveRequestAttemptId can ` +
        'only include alphanumeric and punctuation characters. 1 to 128 in length.',
    );
  }
  return id;
}
