import { SQS_ERRORS } from '../../shared/errors.ts';
import { textsOf } from '../../shared/calls/input.ts';
import { queueArn, shownAttributes } from '../../shared/names.ts';
import { operation } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { flatList, flatMap, scalar, structure } from '../../wire/shape.ts';
import { onQueue } from '../access.ts';
import { effectiveAttributes, isQueueAttributeName } from '../queues/queue-attributes.ts';
import { queueOf, type QueueContext, type Queue } from '../queues/queue-registry.ts';
import type { AwsContext } from '../../shared/context.ts';

/** GetQueueAttributes: returns only the requested attributes. The message counts are exact. */
export const getQueueAttributes = operation<QueueContext>({
  name: 'GetQueueAttributes',
  access: onQueue('any', 'none'),
  input: structure({ QueueUrl: scalar, AttributeNames: flatList('AttributeName') }),
  output: structure({ Attributes: flatMap('Attribute') }),
  async run(call) {
    const queue = queueOf(call);
    const asked = new Set(textsOf(call.input, 'AttributeNames'));
    for (const name of asked) {
      if (!isQueueAttributeName(name)) {
        throw new AwsError(SQS_ERRORS.invalidAttributeName, `Unknown Attribute ${name}.`);
      }
    }
    // Only the counts need the queue's partition to have a leader.
    const counts = [...asked].some((name) => name === 'All' || name.startsWith('ApproximateNumberOf'));
    const counting = counts
      ? call.services.broker.refresh([queue.channel], { waitsForLeader: true })
      : undefined;
    if (counting !== undefined) await counting;
    const chosen = [...allAttributes(call.services, queue)].filter(
      ([name]) => asked.has('All') || asked.has(name),
    );
    return chosen.length === 0 ? {} : { Attributes: shownAttributes(call.services.config, chosen) };
  },
});

function allAttributes({ broker, config }: AwsContext, queue: Queue): Map<string, string> {
  const stats = broker.queueStats(queue.channel);
  return new Map([
    ['QueueArn', queueArn(config, queue.name)],
    ['ApproximateNumberOfMessages', String(stats?.ready ?? 0)],
    ['ApproximateNumberOfMessagesNotVisible', String(stats?.inFlight ?? 0)],
    ['ApproximateNumberOfMessagesDelayed', String(stats?.delayed ?? 0)],
    ['CreatedTimestamp', String(queue.record.createdAt)],
    ['LastModifiedTimestamp', String(queue.record.modifiedAt)],
    ...effectiveAttributes(queue.record.attributes, queue.fifo),
  ]);
}
