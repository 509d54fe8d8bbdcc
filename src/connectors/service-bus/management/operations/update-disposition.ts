import { as, NO_FIELDS, of } from '../../../../transport/amqp10/types/value.ts';
import {
  commitSettlements,
  countSettled,
  lockLost,
  plainSettlementOf,
  prepareSettlement,
  underLock,
  type Disposition,
} from '../../links/settlement.ts';
import { DEAD_LETTER_DESCRIPTION, DEAD_LETTER_REASON } from '../../messages/dead-letters.ts';
import { leasesIn, type Arguments, type ManagementOperation } from '../request.ts';
import { badArgument } from '../../errors.ts';

/** `defered` is Azure's spelling. */
const OUTCOMES = new Map<string, Disposition['outcome']>([
  ['completed', 'ack'],
  ['abandoned', 'nack'],
  ['defered', 'park'],
  ['suspended', 'reject'],
]);

function dispositionIn(request: Arguments): Disposition {
  const outcome = OUTCOMES.get(request.required('disposition-status', as.text));
  if (outcome === undefined)
    throw badArgument(`The 'disposition-status' must be one of ${[...OUTCOMES.keys()].join(', ')}.`);
  const properties = new Map(request.optional('properties-to-modify', as.fields) ?? NO_FIELDS);
  if (outcome !== 'reject') return { outcome, properties };
  const reason = request.optional('deadletter-reason', as.text);
  const description = request.optional('deadletter-description', as.text);
  if (reason !== undefined) properties.set(DEAD_LETTER_REASON, of.string(reason));
  if (description !== undefined) properties.set(DEAD_LETTER_DESCRIPTION, of.string(description));
  return { outcome, properties };
}

export const updateDisposition: ManagementOperation = {
  transactional: true,
  async run(context, request) {
    const { peer, endpoint, transaction } = context;
    const disposition = dispositionIn(request);
    const tokens = leasesIn(context, request);
    if (transaction !== undefined) {
      await transaction.enlist(endpoint, async () => ({
        settlements: await Promise.all(
          tokens.map((token) => prepareSettlement(endpoint, token, disposition)),
        ),
      }));
      return {};
    }
    // One refusal is the answer for all tokens, so several are settled together or not at all.
    const settlement = tokens.length === 1 ? plainSettlementOf(disposition) : undefined;
    if (settlement === undefined) await commitSettlements(peer, endpoint, tokens, disposition);
    else {
      const { refused } = await underLock(
        endpoint,
        endpoint.client.broker.settle({ tokens, settlement, durable: true }),
      );
      if (refused.length > 0) throw lockLost(endpoint);
    }
    countSettled(peer.shared, disposition.outcome, tokens.length);
    return {};
  },
};
