import { as, of } from '../../../../transport/amqp10/types/value.ts';
import { requireEnabled } from '../../entities/entity.ts';
import { present } from '../../links/present.ts';
import { mayPeekMore } from '../../strict/receiver-rules.ts';
import { browse } from '../browse.ts';
import { asSequence, sessionIdIn, type ManagementOperation } from '../request.ts';

const MESSAGES_MAX = 1_000;
/** No message is added to a reply of this size. */
const REPLY_BYTES_MAX = 4 * 1024 * 1024;

export const peekMessage: ManagementOperation = {
  async run(context, request) {
    const { endpoint, peer } = context;
    requireEnabled(endpoint.entity, 'Receive');
    const after = Math.max(0, request.required('from-sequence-number', asSequence) - 1);
    const max = Math.min(request.count('message-count', 0), MESSAGES_MAX);
    const omitsBody = request.optional('omit-message-body', as.boolean);
    const entries = [];
    let bytes = 0;
    const found = endpoint.keepsNumbers
      ? peer.shared.deadLetterNumbers.browse(endpoint, after, max)
      : browse(endpoint, sessionIdIn(context, request), { state: 'any', after }, max);
    for await (const held of found) {
      if (!mayPeekMore(peer.shared.strict, endpoint.address.path, entries.length)) break;
      const message = Buffer.concat(present(endpoint, held, { omitsBody }));
      entries.push(of.stringMap({ message: of.binary(message) }));
      bytes += message.length;
      if (bytes >= REPLY_BYTES_MAX) break;
    }
    return entries.length === 0 ? undefined : { messages: of.list(entries) };
  },
};
