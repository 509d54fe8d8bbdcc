import { missingParameter, SQS_ERRORS } from '../../shared/errors.ts';
import { textMapOf } from '../../shared/calls/input.ts';
import { operation } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { flatMap, scalar, structure } from '../../wire/shape.ts';
import { TO_SET_QUEUE_ATTRIBUTES } from '../access.ts';
import { checkAttributes, mergeAttributes } from '../queues/queue-attributes.ts';
import { updateQueue } from '../queues/update-queue.ts';
import { checkDeadLetterQueue } from '../redrive/redrive-policy.ts';
import type { QueueContext } from '../queues/queue-registry.ts';

/** SetQueueAttributes: changes the registry entry and the channel settings atomically. */
export const setQueueAttributes = operation<QueueContext>({
  name: 'SetQueueAttributes',
  access: TO_SET_QUEUE_ATTRIBUTES,
  input: structure({ QueueUrl: scalar, Attributes: flatMap('Attribute') }),
  output: undefined,
  async run(call) {
    const given = textMapOf(call.input, 'Attributes');
    if (given.size === 0) throw missingParameter('Attributes');
    await updateQueue(call, (queue) => {
      const changes = checkAttributes(given, queue.fifo);
      if (changes.get('FifoQueue') === 'false') {
        throw new AwsError(
          SQS_ERRORS.invalidAttributeValue,
          'Invalid value for the parameter FifoQueue. Reason: Modifying queue type is not supported.',
        );
      }
      const policy = changes.get('RedrivePolicy');
      if (policy !== undefined && policy !== '') checkDeadLetterQueue(call, policy, queue);
      return { attributes: mergeAttributes(queue.record.attributes, changes), tags: queue.record.tags };
    });
  },
});
