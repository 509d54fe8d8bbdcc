import { as, of } from '../../../../transport/amqp10/types/value.ts';
import { reportRefused } from '../../links/sender.ts';
import { ServiceBusMessage } from '../../messages/message.ts';
import { checkMessageStrictly } from '../../strict/message-rules.ts';
import type { Sent } from '../../publishing/wide-send.ts';
import { Arguments, type ManagementContext, type ManagementOperation } from '../request.ts';
import { sentOf, type Pause } from '../../../kit/quotas/quota.ts';

function messagesIn(
  { peer, endpoint }: ManagementContext,
  request: Arguments,
): { readonly messages: ServiceBusMessage[]; readonly pause: Pause } {
  try {
    endpoint.requireSendable();
    // The other entries repeat what the message itself says. It is copied, because a transaction may keep it for long.
    const encoded = request
      .items('messages', as.fields)
      .map((entry) => new Arguments(entry).required('message', as.binary));
    const messages = encoded.map((bytes) => ServiceBusMessage.fromWire(Buffer.from(bytes), peer.context.ids));
    for (const message of messages) checkMessageStrictly(peer.shared.strict, endpoint.entity, message);
    return { messages, pause: endpoint.client.quota?.admit(sentOf(encoded, ({ length }) => length)) };
  } catch (caught) {
    reportRefused(endpoint.client, endpoint.address, caught);
    throw caught;
  }
}

export const scheduleMessage: ManagementOperation = {
  transactional: true,
  async run(context, request) {
    const { peer, endpoint, transaction } = context;
    const { client, entity } = endpoint;
    const { publisher, promisedSequences } = peer.shared;
    const { messages, pause } = messagesIn(context, request);
    const reply = async (sequences: readonly number[]) => {
      await pause;
      return { 'sequence-numbers': of.array('long', sequences.map(of.long)) };
    };
    // A duplicate's sequence is its original's. As in Azure, the client gets a number that cancels nothing instead.
    const numberOf = (sent: Sent): number =>
      sent.duplicate === true ? promisedSequences.promise(peer.context.ids) : sent.sequence;
    if (transaction === undefined)
      return reply((await publisher.publish(client, entity, messages)).map(numberOf));
    const promised = messages.map(() => promisedSequences.promise(peer.context.ids));
    const stored = (results: readonly Sent[]): void =>
      results.forEach((sent, index) =>
        promisedSequences.keep(entity.id, promised[index] ?? 0, numberOf(sent)),
      );
    const marked = messages.map((message, index) => message.with({ facts: { promised: promised[index] } }));
    await transaction.enlist(endpoint, () => ({
      send: { prepared: publisher.prepare(client, entity, marked), stored },
    }));
    return reply(promised);
  },
};
