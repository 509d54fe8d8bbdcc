import { requeue } from '../../../../core/lease-ends.ts';
import { as, of } from '../../../../transport/amqp10/types/value.ts';
import { ServiceBusError } from '../../errors.ts';
import { LockTokens } from '../../links/lock-tokens.ts';
import { lockedUntilOf, present } from '../../links/present.ts';
import { underLock } from '../../links/settlement.ts';
import { isKind } from '../../session/refusals.ts';
import { heldSession, type ManagementOperation } from '../request.ts';

function messageNotFound(caught: unknown): never {
  if (!isKind(caught, 'not-found')) throw caught;
  throw new ServiceBusError(
    'com.microsoft:message-not-found',
    'Failed to lock one or more specified messages. The message does not exist, is not deferred, or is locked already.',
  );
}

export const receiveBySequenceNumber: ManagementOperation = {
  async run(context, request) {
    const { endpoint, peer } = context;
    const { client, channel, entity, hasSessions } = endpoint;
    endpoint.requireReceivable();
    const deletes = request.optional('receiver-settle-mode', as.integer) === 0;
    const numbers = request.sequenceNumbers();
    const receiving = client.broker.receiveParked({
      channel,
      sequences: endpoint.keepsNumbers
        ? await peer.shared.deadLetterNumbers.sequencesOf(endpoint, numbers)
        : numbers,
      dispatchMode: deletes ? { kind: 'auto' } : { kind: 'lease', leaseMs: entity.lockMs },
      lock: hasSessions ? heldSession(context, request).lock : undefined,
    });
    const deliveries = await underLock(endpoint, receiving).catch(messageNotFound);
    if (!deletes && !context.canReply()) {
      await client.brokerWithoutFaults.settle({ tokens: deliveries, settlement: requeue('unsent') });
      return undefined;
    }
    peer.shared.counters.delivered_messages_total += deliveries.length;
    const tokens = new LockTokens(endpoint);
    const entries = deliveries.map((delivery) => {
      const lockToken = tokens.uuidOf(delivery);
      const lock = deletes
        ? {}
        : { lockToken, lockedUntil: lockedUntilOf(endpoint, delivery, peer.context.clock) };
      // Some SDKs read the token even of a deleted message.
      return of.stringMap({
        message: of.binary(Buffer.concat(present(endpoint, delivery, lock))),
        'lock-token': of.uuid(lockToken),
      });
    });
    return { messages: of.list(entries) };
  },
};
