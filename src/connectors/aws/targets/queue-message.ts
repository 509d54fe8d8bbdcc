import type { OutgoingMessage } from '../../../core/message.ts';
import type { Call } from '../shared/calls/operation.ts';
import { inProcessCall } from '../shared/calls/in-process-call.ts';
import type { Input } from '../shared/calls/input.ts';
import { checkMessage, prepareMessage } from '../sqs/messages/outgoing-message.ts';
import { AwsError } from '../wire/error.ts';
import { permanentFailure, type Failure, type HandOver } from '../event-model/target.ts';
import { sentOnTime } from './late-sends.ts';
import { senderRefusal } from '../sqs/queues/sender-policy.ts';
import type { AwsContext } from '../shared/context.ts';
import type { QueueContext } from '../sqs/queues/queue-registry.ts';

const SENDER_ID = 'events.amazonaws.com';

/** The call with which a payload is sent or published. */
export function deliveryCall<C extends AwsContext>(services: C, { traceHeader }: HandOver): Call<C> {
  const call = inProcessCall(services, SENDER_ID, {});
  if (traceHeader === undefined) return call;
  return { ...call, header: (name) => (name === 'x-amzn-trace-id' ? traceHeader : undefined) };
}

/** Caches the encoding and checksum of the last payload, because an event often goes to several queues. */
export interface LastBody {
  known?: { readonly payload: string; readonly body: Buffer; readonly md5: string };
}

/**
 * Builds the message for an SQS queue with the checks of SendMessage. Only a dead letter has `input`: its parameters besides the body.
 * Its size and its characters are not checked, because it has nowhere else to go.
 */
export function queueMessage(
  services: QueueContext,
  handOver: HandOver,
  queueKey: string,
  { input, last = {} }: { readonly input?: Input; readonly last?: LastBody } = {},
): OutgoingMessage | Failure {
  const queue = services.queues.find(queueKey);
  if (queue === undefined) return permanentFailure('NO_RESOURCE', `the queue '${queueKey}' does not exist`);
  const ruleArn = handOver.deadLetterAttributes['RULE_ARN'];
  const isDeadLetter = input !== undefined;
  const needsPolicy = !isDeadLetter && ruleArn !== undefined && handOver.target.RoleArn === undefined;
  const refusal = needsPolicy ? senderRefusal(services, queue, ruleArn) : undefined;
  if (refusal !== undefined) return permanentFailure('NO_PERMISSIONS', refusal);
  try {
    const call = deliveryCall(services, handOver);
    const { payload } = handOver;
    const known = last.known?.payload === payload ? last.known : undefined;
    const checked = checkMessage(
      call,
      isDeadLetter ? { ...queue, messageBytesMax: Infinity } : queue,
      { ...(input ?? parametersOf(handOver)), MessageBody: payload },
      isDeadLetter ? Buffer.from(payload) : known?.body,
    );
    const { message: prepared, bodyMd5: md5 } = prepareMessage(call, checked, known?.md5);
    const message = sentOnTime(services, handOver, queue, prepared);
    last.known = known ?? { payload, body: checked.body, md5 };
    const { note } = handOver;
    if (!services.events.isObserved) return note === undefined ? message : { ...message, note };
    return { ...message, note, provenance: { source: handOver.queue, parentId: handOver.id } };
  } catch (error) {
    if (!(error instanceof AwsError)) throw error;
    return permanentFailure(
      'ERROR_FROM_TARGET',
      `the queue '${queueKey}' refuses the message: ${error.message}`,
    );
  }
}

function parametersOf({ target, parameters }: HandOver): Input {
  return { MessageGroupId: target.SqsParameters?.MessageGroupId, ...parameters };
}
