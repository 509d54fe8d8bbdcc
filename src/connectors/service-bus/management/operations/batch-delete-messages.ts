import type { MessageRef } from '../../../../core/browse-types.ts';
import { as, of } from '../../../../transport/amqp10/types/value.ts';
import { repeatIfInterrupted } from '../../../kit/forwarding/repeat.ts';
import { ServiceBusError } from '../../errors.ts';
import { checkBatchDeletionStrictly } from '../../strict/receiver-rules.ts';
import { browse } from '../browse.ts';
import { heldSession, sessionIdIn, type ManagementOperation } from '../request.ts';

const MESSAGES_MAX = 4_000;
const MESSAGES_PER_TAKE = 500;

/** Deletes the oldest active messages. Locked, deferred and scheduled ones stay. */
export const batchDeleteMessages: ManagementOperation = {
  async run(context, request) {
    const { endpoint } = context;
    const { client, channel } = endpoint;
    endpoint.requireReceivable();
    const count = request.count('message-count', 1);
    checkBatchDeletionStrictly(context.peer.shared.strict, endpoint.address.path, count);
    const max = Math.min(count, MESSAGES_MAX);
    const before = request.optional('enqueued-time-utc', as.timestamp) ?? Infinity;
    const sessionId =
      sessionIdIn(context, request) === undefined ? undefined : heldSession(context, request).sessionId;
    const refs: MessageRef[] = [];
    for await (const { sequence, enqueuedAt } of browse(
      endpoint,
      sessionId,
      { state: 'ready', after: 0 },
      max,
    )) {
      // Times have whole milliseconds, so a message of the cut-off's own millisecond counts as earlier.
      if (enqueuedAt > before) break;
      refs.push({ sequence, enqueuedAt });
    }
    let deleted = 0;
    for (let i = 0; i < refs.length; i += MESSAGES_PER_TAKE) {
      const orders = refs.slice(i, i + MESSAGES_PER_TAKE);
      const take = {
        channel,
        orders,
        inFlight: 'leave',
        reason: 'deleted in a batch',
        client: client.clientId,
      } as const;
      const outcomes = await repeatIfInterrupted(async (isRepeat) => {
        const all = await client.broker.take(take);
        // A repetition does not find what the first attempt has deleted.
        deleted += all.filter(({ status }) => status === 'taken' || (isRepeat && status === 'gone')).length;
        return all;
      });
      const failure = outcomes.find((outcome) => outcome.status === 'failed');
      if (failure !== undefined && deleted === 0)
        throw new ServiceBusError('com.microsoft:server-busy', failure.error);
    }
    return deleted === 0 ? undefined : { 'message-count': of.int(deleted) };
  },
};
