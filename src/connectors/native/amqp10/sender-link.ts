import { BrokerError } from '../../../core/errors.ts';
import { NO_TAGS } from '../../../core/message.ts';
import { plainContentOf } from '../../../core/ports/observer.ts';
import { ACCEPTED, RELEASED } from '../../../transport/amqp10/delivery-state.ts';
import type { IncomingDelivery, IncomingLink } from '../../../transport/amqp10/dialect.ts';
import { readBeginning } from '../../../transport/amqp10/message/beginning.ts';
import { AmqpError, CONDITIONS, type ErrorInfo } from '../../../transport/amqp10/types/errors.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import { sendQueueMessages } from '../queues/enqueue.ts';
import type { QueueMessage } from '../wire/messages.ts';
import { parseAddress, RESOURCE_KINDS, type Address, type ChannelAddress } from './address.ts';
import { tagOf } from './json-values.ts';
import { readMessage, toNative, type Message } from './messages.ts';
import { call, conditionOfText, refusalOf, type Peer } from './peer.ts';
import { sendRequest, sendResponse } from './requests.ts';
import { pacedLink } from '../../kit/quotas/paced-link.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { LINK_RIGHTS } from '../rights.ts';

/** A longer message id stays in the properties, and the message gets an id from the broker. */
const ID_CHARACTERS_MAX = 128;

/** Serves a link on which the client sends. Without a target address, each message names its own in `to`. */
export function attachSender(peer: Peer, link: IncomingLink): void {
  const { config, nodes } = peer;
  let target = link.request.target ?? {};
  if (target.dynamic === true) target = nodes.create(peer, link, target);
  const { address: text = '', capabilities } = target;
  const address = text === '' ? undefined : parseAddress(text, config.defaultPattern, capabilities);
  const sender = new SenderLink(peer, link, address);
  if (address !== undefined && 'channel' in address) sender.requireWrite(address);
  link.accept(
    { target, receiverSettleMode: 'first', messageBytesMax: config.maxMessageSize },
    pacedLink(
      link,
      { quota: peer.service.client.quota, clock: peer.service.clock },
      {
        window: config.maxUnsettledPerLink,
        message: (delivery) => sender.take(delivery),
        tooLarge: (...details) => sender.tooLarge(...details),
      },
    ),
  );
}

class SenderLink {
  readonly #peer: Peer;
  readonly #link: IncomingLink;
  readonly #address: Address | undefined;
  /** The queue messages of this tick, which are stored together. */
  #batch: { readonly message: QueueMessage; readonly delivery: IncomingDelivery }[] = [];

  constructor(peer: Peer, link: IncomingLink, address: Address | undefined) {
    this.#peer = peer;
    this.#link = link;
    this.#address = address;
  }

  requireWrite(address: ChannelAddress, payload?: Buffer): void {
    try {
      requireNeeds(this.#peer.service.client, LINK_RIGHTS.sender.needs, {
        kind: RESOURCE_KINDS[address.pattern],
        channel: address.channel,
      });
    } catch (caught) {
      this.#report(address, caught, payload);
      throw caught;
    }
  }

  take(delivery: IncomingDelivery): void {
    try {
      if (delivery.format !== 0 || delivery.state?.kind === 'transactional')
        throw new AmqpError(CONDITIONS.notImplemented, 'Batches and transactions are not supported');
      const message = readMessage(delivery.payload);
      const address = this.#address ?? this.#addressIn(message);
      if ('channel' in address) this.requireWrite(address, delivery.payload);
      if (address.pattern === 'queues') this.#enqueue(address, message, delivery);
      else
        this.#send(address, message, delivery.payload).then(
          () => delivery.settle(ACCEPTED),
          (caught: unknown) => this.#refuse(delivery, caught),
        );
    } catch (caught) {
      if (caught instanceof AmqpError)
        this.#report(this.#address, new BrokerError('invalid-argument', caught.message), delivery.payload);
      this.#refuse(delivery, caught);
    }
  }

  tooLarge(bytes: number, bytesMax: number, beginning: Buffer): ErrorInfo {
    const description = `The message has ${bytes} bytes, and the limit is ${bytesMax}. See CONNECTORS_AMQP10_MAX_MESSAGE_SIZE`;
    this.#report(this.#address, new BrokerError('limit', description), beginning, bytes);
    return { condition: CONDITIONS.messageSizeExceeded, description };
  }

  #addressIn({ properties: { to } }: Message): Address {
    if (to === undefined)
      throw new AmqpError(CONDITIONS.preconditionFailed, "A message on a link without a target needs a 'to'");
    try {
      return parseAddress(to, this.#peer.config.defaultPattern);
    } catch (caught) {
      throw new AmqpError(CONDITIONS.preconditionFailed, (caught as Error).message);
    }
  }

  async #send(address: Address, message: Message, payload: Buffer): Promise<void> {
    const peer = this.#peer;
    if (address.pattern === 'dynamic') {
      const forwarded = peer.others?.deliver(address.name, payload);
      if (forwarded === undefined) peer.nodes.deliver(address.name, [payload]);
      else await forwarded;
    } else if (address.pattern === 'responses') await sendResponse(peer, address.name, message);
    else if (address.pattern === 'commands' || address.pattern === 'queries')
      sendRequest(peer, address, message);
    else {
      const store = address.pattern === 'events-store';
      const { clientId } = peer.service.client;
      await call(peer, 'SendEvent', {
        ...toNative(message),
        eventId: idOf(message),
        clientId,
        channel: address.channel,
        store,
      });
    }
  }

  #enqueue({ channel }: ChannelAddress, message: Message, delivery: IncomingDelivery): void {
    const expirationSeconds = Math.ceil((message.header.ttlMs ?? 0) / 1000);
    const policy = { expirationSeconds, delaySeconds: 0, maxReceiveCount: 0, maxReceiveQueue: '' };
    const queued: QueueMessage = {
      ...toNative(message),
      messageId: idOf(message),
      clientId: this.#peer.service.client.clientId,
      channel,
      attributes: undefined,
      policy: expirationSeconds === 0 ? undefined : policy,
      topic: '',
      partition: 0,
      partitionKey: '',
    };
    const count = this.#batch.push({ message: queued, delivery });
    if (count === 1) process.nextTick(() => this.#flush());
    else if (count === NATIVE_LIMITS.storedAtOnceMax) this.#flush();
  }

  #flush(): void {
    const batch = this.#batch.splice(0);
    sendQueueMessages(
      this.#peer.service,
      batch.map(({ message }) => message),
    ).then(
      (results) => {
        for (const [index, { delivery }] of batch.entries()) {
          const { isError, error = '' } = results[index] ?? {};
          if (isError === true) this.#refuse(delivery, new AmqpError(conditionOfText(error), error));
          else delivery.settle(ACCEPTED);
        }
      },
      (caught: unknown) => {
        for (const { delivery } of batch) this.#refuse(delivery, caught);
      },
    );
  }

  /** A message that the client has settled cannot be rejected, so its link ends instead. */
  #refuse(delivery: IncomingDelivery, caught: unknown): void {
    const error = refusalOf(this.#peer, caught);
    if (delivery.isSettled) this.#link.detach(error);
    delivery.settle(delivery.isSettled ? RELEASED : { kind: 'rejected', error });
  }

  #report(address: Address | undefined, error: unknown, payload?: Buffer, bodyBytes?: number): void {
    if (address === undefined || !('channel' in address)) return;
    const resourceKind = RESOURCE_KINDS[address.pattern];
    this.#peer.service.client.reportRefused(error, () => ({
      resource: address.channel,
      resourceKind,
      messages:
        payload === undefined
          ? []
          : [
              () => ({
                ...plainContentOf({
                  body: readBeginning(payload).body,
                  tags: NO_TAGS,
                  metadata: '',
                  clientId: '',
                }),
                bodyBytes,
              }),
            ],
    }));
  }
}

function idOf({ properties: { messageId } }: Message): string {
  const id = (messageId && tagOf(messageId)) ?? '';
  return id.length <= ID_CHARACTERS_MAX ? id : '';
}
