import type { Delivery, PeekedMessage, PeekOptions } from '../../../../core/queue-types.ts';
import type { Queue } from '../queues/queue-registry.ts';
import { readSystemSelection } from './attribute-selection.ts';
import { ReceivedMessage } from './received-message.ts';
import type { AwsContext } from '../../shared/context.ts';

/** Limits on the listed messages of each state: visible, in flight and delayed. */
const LISTED_MAX = 10_000;
const LISTED_BYTES_MAX = 16 * 1024 * 1024;
/** What LocalStack shows in place of a receipt handle. No operation accepts it. */
const NO_RECEIPT = 'SQS/BACKDOOR/ACCESS';

type State = NonNullable<PeekOptions['state']>;

/** A queue's messages in the order of their arrival, as ReceiveMessage returns them with all attributes. Changes nothing. */
export async function listMessages(
  { broker, config }: AwsContext,
  queue: Queue,
  show: { readonly invisible: boolean; readonly delayed: boolean },
): Promise<readonly object[]> {
  const states: State[] = ['ready'];
  if (show.delayed) states.unshift('delayed');
  if (show.invisible || queue.fifo) states.unshift('in-flight');
  const peek = async (state: State) => {
    const messages = await broker.peek(queue.channel, LISTED_MAX, { state, maxBytes: LISTED_BYTES_MAX });
    return messages.map((peeked) => [peeked.sequence, { peeked, state }] as const);
  };
  // A message that is found in two states counts as ready.
  const found = [...new Map((await Promise.all(states.map(peek))).flat()).values()];
  // A FIFO group is invisible while one of its messages is in flight.
  const busy = new Set(found.flatMap(({ peeked, state }) => (state === 'in-flight' ? peeked.channel : [])));
  const channel = broker.resolve(queue.channel);
  const view = {
    config,
    queue,
    channel,
    leaseMs: 0,
    system: readSystemSelection([['All']]),
    attributes: 'all',
  } as const;
  return found
    .filter(({ peeked, state }) => show.invisible || state === 'delayed' || !busy.has(peeked.channel))
    .sort(({ peeked: a }, { peeked: b }) => a.enqueuedAt - b.enqueuedAt || a.sequence - b.sequence)
    .map(({ peeked, state }) => {
      const message = new ReceivedMessage(asDelivery(peeked), view);
      return {
        MessageId: message.MessageId,
        ReceiptHandle: NO_RECEIPT,
        MD5OfBody: message.MD5OfBody,
        Body: message.Body,
        Attributes: {
          ...message.Attributes,
          ...(show.invisible && { IsVisible: String(state !== 'in-flight') }),
          ...(show.delayed && { IsDelayed: String(state === 'delayed') }),
        },
        MD5OfMessageAttributes: message.MD5OfMessageAttributes,
        MessageAttributes: message.MessageAttributes,
      };
    });
}

function asDelivery(peeked: PeekedMessage): Delivery {
  const { message, receiveCount, attempt = receiveCount, firstReceivedAt = 0 } = peeked;
  return { ...peeked, message, attempt, firstReceivedAt, redelivered: false, leaseEndsAt: undefined };
}
