import { as, type Value } from '../../../../transport/amqp10/types/value.ts';
import { ServiceBusError } from '../../errors.ts';
import { underLock } from '../../links/settlement.ts';
import { heldSession, type ManagementOperation } from '../request.ts';

/** A copy, so that the state does not keep the request's bytes. */
function asBytes(value: Value): Buffer | undefined {
  const content = as.binary(value) ?? as.text(value);
  return content === undefined ? undefined : Buffer.from(content);
}

export const setSessionState: ManagementOperation = {
  transactional: true,
  async run(context, request) {
    const { peer, endpoint, transaction } = context;
    const { lock } = heldSession(context, request);
    const bytes = request.optional('session-state', asBytes);
    const bytesMax = endpoint.messageBytesMax(peer.shared);
    if (bytes !== undefined && bytes.length > bytesMax)
      throw new ServiceBusError(
        'amqp:link:message-size-exceeded',
        `The session state has ${bytes.length} bytes, and the limit is that of one message, ${bytesMax}.`,
      );
    // As in Azure, an empty state clears it, which is how the SDK for Go sends nil.
    const states = [{ lock, bytes: bytes?.length === 0 ? undefined : bytes }];
    if (transaction !== undefined) await transaction.enlist(endpoint, () => ({ states }));
    else await underLock(endpoint, endpoint.client.broker.commit({ states }));
    return {};
  },
};
