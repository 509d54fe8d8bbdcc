import { SQS_ERRORS } from '../../shared/errors.ts';
import { operation } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { onQueue } from '../access.ts';
import { queueOf, type QueueContext } from '../queues/queue-registry.ts';
import { queueUrlOnly } from '../shapes.ts';
import { notePurge } from '../queues/strict-checks.ts';
import { SQS_POINTS } from '../strict-points.ts';

/** PurgeQueue: deletes all messages, including delayed and in-flight ones. AWS allows it once a minute. */
export const purgeQueue = operation<QueueContext>({
  name: 'PurgeQueue',
  access: onQueue('read', 'effects'),
  input: queueUrlOnly,
  output: undefined,
  async run(call) {
    const queue = queueOf(call);
    const { broker, clock, config, queues, strict } = call.services;
    const isRepeat = call.isRepeat === true;
    if (!queues.tryPurge(queue.name, clock.now(), isRepeat ? 0 : config.purgeWaitSeconds * 1000)) {
      throw new AwsError(
        SQS_ERRORS.purgeQueueInProgress,
        `Only one PurgeQueue operation on ${queue.name} is allowed every ${config.purgeWaitSeconds} seconds.${strict.label(SQS_POINTS['sqs-purged-recently'])}`,
      );
    }
    if (!isRepeat) notePurge(call.services, queue.name);
    await broker.purge(queue.channel, { ready: true, delayed: true, inFlight: true, client: call.senderId });
  },
});
