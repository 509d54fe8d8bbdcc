import type { BatchLogs, BatchWaitRequest } from '../../core/batch-types.js';
import { BrokerError } from '../../core/errors.js';
import { callBatches, routedBatches, type BatchMethod } from '../partitions/routed-batches.js';
import type { Attachment } from './attachment.js';
import { Ask } from './protocol.js';
import { readValue, writeValue } from './values.js';

/** The payload of `Ask.batches`. */
export type BatchCall =
  | readonly ['wait', Omit<BatchWaitRequest, 'signal'>]
  | readonly [BatchMethod, Parameters<typeof callBatches>[2]];

/** The batch logs of a partition on another node. Every node knows these calls, or no batch log could have been created. */
export function remoteBatches(attachment: Attachment): BatchLogs {
  const ask = (call: BatchCall): Promise<unknown> =>
    attachment.call(Ask.batches, (w) => writeValue(w, call), readValue);
  return routedBatches(
    async (method, request) => {
      if (method === 'append' && !attachment.isEnded && attachment.out.session.isFull)
        throw new BrokerError('unavailable', "The link to the leader of the log's partition is overloaded");
      return ask([method, request]);
    },
    async ({ signal, ...request }) => {
      if (signal?.aborted === true) return;
      const answer = ask(['wait', request]);
      const id = attachment.lastId;
      let abort = (): void => undefined;
      // Resolve at once, so that a caller that aborts does not wait for an unresponsive leader.
      const aborted = new Promise<void>((resolve) => {
        abort = () => {
          attachment.tell(Ask.abort, id);
          resolve();
        };
      });
      signal?.addEventListener('abort', abort);
      await Promise.race([answer, aborted]).finally(() => signal?.removeEventListener('abort', abort));
    },
  );
}

/** Runs a call from another node. `signalOf` gives the signal that fires when the caller cancels a wait. */
export function answerBatchCall(
  batches: BatchLogs,
  call: BatchCall,
  signalOf: () => AbortSignal,
): Promise<unknown> {
  if (call[0] === 'wait') return batches.wait({ ...call[1], signal: signalOf() });
  return callBatches(batches, call[0], call[1]);
}
