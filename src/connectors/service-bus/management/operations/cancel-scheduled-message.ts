import { isKind } from '../../session/refusals.ts';
import { scheduledMessageNotFound } from '../../transactions/transaction.ts';
import type { ManagementOperation } from '../request.ts';

export const cancelScheduledMessage: ManagementOperation = {
  transactional: true,
  async run({ peer, endpoint, transaction }, request) {
    const { client, channel, entity } = endpoint;
    // A cancellation adds no message, so it also works while only sends are disabled.
    if (entity.settings.status === 'SendDisabled') endpoint.requireQueueOrTopic();
    else endpoint.requireSendable();
    const sequences = await peer.shared.promisedSequences.resolve(entity, request.sequenceNumbers());
    const cancellations = sequences.map((sequence) => ({ channel, sequence }));
    if (transaction !== undefined) await transaction.enlist(endpoint, () => ({ cancellations }));
    else
      await client.broker.commit({ cancellations }).catch((caught: unknown) => {
        throw isKind(caught, 'not-found') ? scheduledMessageNotFound() : caught;
      });
    return {};
  },
};
