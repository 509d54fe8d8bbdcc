import { isDeepStrictEqual } from 'node:util';
import { textMapOf } from '../../shared/calls/input.ts';
import { operation } from '../../shared/calls/operation.ts';
import { setQueueAttributes } from '../operations/set-queue-attributes.ts';
import { checkDeadLetterQueue } from '../redrive/redrive-policy.ts';
import { checkAttributes, mergeAttributes } from './queue-attributes.ts';
import { readName } from './queue-name.ts';
import { queueOf, type QueueContext } from './queue-registry.ts';
import { checkTags } from './queue-tags.ts';
import { updateQueue } from './update-queue.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';

/** Gives a queue exactly these `Attributes` and `Tags` in one change, with the rights of SetQueueAttributes. SQS has no such operation. */
export const replaceQueue = operation<QueueContext>({
  ...setQueueAttributes,
  async run(call) {
    const queue = queueOf(call);
    const given = textMapOf(call.input, 'Attributes');
    readName(nameOfKey(queue.name), given);
    const attributes = mergeAttributes({}, checkAttributes(given, queue.fifo));
    const givenTags = textMapOf(call.input, 'Tags');
    checkTags(queue.name, givenTags);
    const tags = Object.fromEntries(givenTags);
    if (isDeepStrictEqual([attributes, tags], [queue.record.attributes, queue.record.tags])) return;
    const policy = attributes['RedrivePolicy'];
    if (policy !== undefined) checkDeadLetterQueue(call, policy, queue);
    await updateQueue(call, () => ({ attributes, tags }));
  },
});
