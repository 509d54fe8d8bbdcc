import { bufferOf } from '../../../../base/bytes.ts';
import type { PortableMessage } from '../../../kit/portable/message.ts';
import type { PortableWriter, WriterRequest } from '../../../kit/portable/writer.ts';
import { queueDoesNotExist } from '../../shared/errors.ts';
import { inProcessCall, servicesOfKey } from '../../shared/calls/in-process-call.ts';
import { checkMessage, prepareMessage } from '../../sqs/messages/outgoing-message.ts';
import { ENCODING_ATTRIBUTE } from '../../sqs/messages/sqs-view.ts';
import { decodeOrigin } from '../../wire/origin.ts';
import { attributesInput, decodeBody, groupIdOf, requireBody, RULES } from './input.ts';
import type { QueueContext } from '../../sqs/queues/queue-registry.ts';

/** Makes the checks of SendMessage. */
export function queueWriter(services: QueueContext, { resource, senderId }: WriterRequest): PortableWriter {
  const queue = services.queues.find(resource.id);
  if (queue === undefined) throw queueDoesNotExist();
  const call = inProcessCall(servicesOfKey(services, resource.id), senderId, {});
  return {
    ...RULES,
    needsKey: queue.fifo,
    holds: (name) => name === 'trace-context',
    prepare(given, { note, moveId }) {
      requireBody(given);
      const message = asRawDelivery(given);
      const trace = message.properties['trace-context'];
      const body = validBody(message);
      const checked = checkMessage(
        call,
        queue,
        {
          MessageBody: body === undefined ? decodeBody(message) : undefined,
          MessageAttributes: attributesInput(message),
          MessageSystemAttributes: trace
            ? { AWSTraceHeader: { DataType: 'String', StringValue: trace } }
            : undefined,
          MessageGroupId: groupIdOf(message),
          MessageDeduplicationId: queue.fifo ? moveId() : undefined,
        },
        body,
      );
      const copy = Object.assign(prepareMessage(call, checked).message, { note });
      return { id: copy.id ?? '', publish: () => ({ sends: [copy] }) };
    },
  };
}

/** The body itself if SQS takes it, which saves encoding it again. */
function validBody({ body }: PortableMessage): Buffer | undefined {
  return body !== null && RULES.takesBody(body) ? bufferOf(body) : undefined;
}

/** SNS allows characters that SQS does not. A subscribed queue shows such a body in Base64, and so does this one. */
function asRawDelivery(message: PortableMessage): PortableMessage {
  const { own, body, attributes } = message;
  if (!own || !body || decodeOrigin(own.bytes)?.topicArn === undefined || RULES.takesBody(body))
    return message;
  return {
    ...message,
    body: Buffer.from(Buffer.from(body).toString('base64')),
    attributes: [...attributes, { name: ENCODING_ATTRIBUTE.name, value: 'base64' }],
  };
}
