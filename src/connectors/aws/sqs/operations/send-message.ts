import { operation } from '../../shared/calls/operation.ts';
import { scalar, structure } from '../../wire/shape.ts';
import { onQueue } from '../access.ts';
import { checkMessage, prepareMessage, sentFieldsJson, sentMessage } from '../messages/outgoing-message.ts';
import type { SentMessage } from '../messages/outgoing-message.ts';
import { queueOf, type QueueContext } from '../queues/queue-registry.ts';
import { outgoingFields, sentFields } from '../shapes.ts';

/** SendMessage: responds once the message is durable. */
export const sendMessage = operation<QueueContext, SentMessage>({
  name: 'SendMessage',
  access: onQueue('write', 'none'),
  input: structure({ QueueUrl: scalar, ...outgoingFields }),
  output: structure(sentFields),
  async run(call) {
    const queue = queueOf(call);
    const prepared = prepareMessage(call, checkMessage(call, queue, call.input));
    const [outcome] = await call.services.broker.send([prepared.message], { form: 'send' });
    return sentMessage(queue, prepared, outcome);
  },
  toJson: (sent) => `{${sentFieldsJson(sent)}}`,
});
