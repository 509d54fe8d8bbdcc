import type { IdSource } from '../../../base/ids.ts';
import { NO_TAGS } from '../../../core/message.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import { ACCEPTED, type Outcome } from '../../../transport/amqp10/delivery-state.ts';
import type { IncomingDelivery, IncomingLink } from '../../../transport/amqp10/dialect.ts';
import { readBeginning } from '../../../transport/amqp10/message/beginning.ts';
import { readBody } from '../../../transport/amqp10/message/read.ts';
import { splitMessage } from '../../../transport/amqp10/message/sections.ts';
import { decodeError, type ErrorInfo } from '../../../transport/amqp10/types/errors.ts';
import { as, of } from '../../../transport/amqp10/types/value.ts';
import { claimRequired } from '../access/grants.ts';
import type { Entity, EntityRecord } from '../entities/entity.ts';
import { channelOf, ENTITY_KIND } from '../entities/names.ts';
import { ServiceBusError } from '../errors.ts';
import { ServiceBusMessage } from '../messages/message.ts';
import type { SendOptions } from '../publishing/publisher.ts';
import type { Peer } from '../session/peer.ts';
import { clientErrorOf, notAllowed } from '../session/refusals.ts';
import { BATCH_BYTES_MAX, checkSendStrictly } from '../strict/message-rules.ts';
import { mayDivert } from '../strict/send-via.ts';
import { parseAddress, type Address } from './address.ts';
import { bindLink, Endpoint, holdGrant } from './endpoint.ts';
import type { Pause } from '../../kit/quotas/quota.ts';
import { LINK_RIGHTS } from '../access/rights.ts';

const BATCH_FORMAT = 0x8001_3700;

/** Leaves a trace of a send that is refused before the publisher has seen it. */
export function reportRefused(
  client: ProtocolClient,
  { path }: Address,
  caught: unknown,
  payload?: Buffer,
): void {
  const { registry } = client.broker;
  const typed = path.toLowerCase();
  function* keys(): Iterable<string> {
    for (const { key, value } of registry.scan<EntityRecord>(ENTITY_KIND, ''))
      if (value.kind !== 'subscription') yield key;
  }
  client.reportRefused(clientErrorOf(caught, path), () => ({
    resource: channelOf(typed),
    messages: payload === undefined ? [] : [() => ({ body: payload, attributes: NO_TAGS })],
    known: () => ({ typed, keys: keys(), channelOf }),
  }));
}

async function openEndpoint(
  peer: Peer,
  link: IncomingLink,
  address: Address,
  via?: Entity,
): Promise<Endpoint> {
  const client = holdGrant(peer, link, address, LINK_RIGHTS.sender);
  await peer.shared.current();
  try {
    const endpoint = new Endpoint(client, address, LINK_RIGHTS.sender);
    endpoint.via = via;
    bindLink(peer, link, endpoint, 'Send');
    if (via !== undefined && mayDivert(peer.shared.strict, via))
      await peer.shared.entities.ensureTransferDeadLetters(via);
    return endpoint;
  } catch (caught) {
    reportRefused(client, address, caught);
    throw caught;
  }
}

/** Accepts a link on which the client sends, or throws. With send-via, its address is the via entity. */
export async function attachSender(peer: Peer, link: IncomingLink, address: Address): Promise<void> {
  const endpoint = await openEndpoint(peer, link, address);
  const transfersTo = as.text(link.request.properties.get('com.microsoft:transfer-destination-address'));
  const destination =
    transfersTo === undefined
      ? endpoint
      : await openEndpoint(peer, link, parseAddress(transfersTo), endpoint.entity);
  const sender = new EntitySender(peer, endpoint, destination);
  const messageBytesMax = destination.messageBytesMax(peer.shared);
  const properties = {
    'com.microsoft:max-message-batch-size': of.ulong(Math.min(messageBytesMax, BATCH_BYTES_MAX)),
  };
  link.accept(
    { messageBytesMax, properties },
    {
      message: (delivery) =>
        answer({ peer, link, path: destination.address.path }, delivery, () => sender.take(delivery)),
      tooLarge: (...what) => sender.tooLarge(...what),
    },
  );
}

/** Accepts a link without a target, or throws. Each message names its entity in `to`, and needs the right to send there. */
export function attachAnonymousSender(peer: Peer, link: IncomingLink): void {
  if (!peer.grants.hasAny) throw claimRequired('', 'Send');
  let previous: Promise<unknown> = Promise.resolve();
  const message = (delivery: IncomingDelivery): Promise<void> => {
    const address = parseAddress(readBeginning(delivery.payload).to ?? '');
    // Each message also waits for the turn of the one before it, which keeps them in order.
    const turn = Promise.all([previous, peer.shared.current()]);
    previous = Promise.allSettled([previous, turn]).then(() => undefined);
    return answer({ peer, link, path: address.path }, delivery, async () => {
      await turn;
      const endpoint = addressedEndpoint(peer, address, delivery.payload);
      await new EntitySender(peer, endpoint, endpoint).take(delivery);
    });
  };
  link.accept({}, { message });
}

function addressedEndpoint({ grants }: Peer, address: Address, payload: Buffer): Endpoint {
  if (address.path === '' || address.isManagement)
    throw notAllowed("A message on a link without a target must name a queue or topic in its property 'to'.");
  const client = grants.require(address.path, LINK_RIGHTS.sender.claim);
  try {
    const endpoint = new Endpoint(client, address, LINK_RIGHTS.sender);
    endpoint.requireSendable();
    return endpoint;
  } catch (caught) {
    reportRefused(client, address, caught, readBeginning(payload).body);
    throw caught;
  }
}

/** Settles a delivery with the result of `take`. */
async function answer(
  { peer, link, path }: { readonly peer: Peer; readonly link: IncomingLink; readonly path: string },
  delivery: IncomingDelivery,
  take: () => Promise<unknown>,
): Promise<void> {
  const { state, isSettled } = delivery;
  let outcome: Outcome = ACCEPTED;
  try {
    await take();
  } catch (caught) {
    const error = peer.refusalOf(caught, path);
    outcome = { kind: 'rejected', error };
    // A client that sent the message settled would not hear of a rejection.
    if (isSettled) link.detach(error);
  }
  delivery.settle(state?.kind === 'transactional' ? { ...state, outcome } : outcome);
}

/** A batch's envelope is discarded. Each of its data sections holds one message. */
function messagesOf(payload: Buffer, format: number, ids: IdSource): ServiceBusMessage[] {
  if (format === 0) return [ServiceBusMessage.fromWire(payload, ids)];
  if (format !== BATCH_FORMAT)
    throw new ServiceBusError(
      'amqp:not-implemented',
      `The message format 0x${format.toString(16)} is not supported.`,
    );
  const body = readBody(splitMessage(payload));
  if (body?.kind !== 'data')
    throw decodeError('The body of a batch must have one data section for each message');
  return body.data.map((bytes) => ServiceBusMessage.fromWire(bytes, ids));
}

class EntitySender {
  readonly #peer: Peer;
  readonly #endpoint: Endpoint;
  readonly #destination: Endpoint;

  constructor(peer: Peer, endpoint: Endpoint, destination: Endpoint) {
    this.#peer = peer;
    this.#endpoint = endpoint;
    this.#destination = destination;
  }

  take(delivery: IncomingDelivery): Promise<unknown> {
    const { state } = delivery;
    return state?.kind === 'transactional'
      ? this.#enlist(delivery, state.transactionId)
      : this.#publish(delivery);
  }

  tooLarge(sizeBytes: number, bytesMax: number, beginning: Buffer): ErrorInfo {
    const { client, address } = this.#destination;
    const error = new ServiceBusError(
      'amqp:link:message-size-exceeded',
      `The message or batch has ${sizeBytes} bytes, and '${address.path}' takes at most ${bytesMax}. ` +
        "Raise the entity's maxMessageSizeInKilobytes or CONNECTORS_SERVICE_BUS_MAX_MESSAGE_KILOBYTES.",
    );
    reportRefused(client, address, error, readBeginning(beginning).body);
    return this.#peer.refusalOf(error);
  }

  #publish({ payload, format }: IncomingDelivery): Promise<unknown> {
    const { client, entity } = this.#destination;
    const { messages, pause } = this.#read(payload, format);
    const stored = this.#peer.shared.publisher.publish(client, entity, messages, this.#options());
    return pause === undefined ? stored : stored.then(() => pause);
  }

  async #enlist({ payload, format }: IncomingDelivery, transactionId: Buffer): Promise<void> {
    const { client, entity, address } = this.#destination;
    const { transactions, shared } = this.#peer;
    // Reading and preparing report their own refusals, and the transaction does not.
    const step: { isPreparing: boolean; pause?: Pause } = { isPreparing: false };
    try {
      await transactions.get(transactionId).enlist(this.#endpoint, () => {
        step.isPreparing = true;
        // The copy keeps the transaction from holding on to the rest of the read.
        const { messages, pause } = this.#read(Buffer.from(payload), format);
        step.pause = pause;
        const prepared = shared.publisher.prepare(client, entity, messages, this.#options());
        step.isPreparing = false;
        return { send: { prepared } };
      });
      await step.pause;
    } catch (caught) {
      if (!step.isPreparing) reportRefused(client, address, caught, payload);
      throw caught;
    }
  }

  #options(): SendOptions {
    return this.#endpoint === this.#destination ? {} : { via: this.#endpoint.entity };
  }

  /** The quota's pause delays the answer and not the messages, which keeps them in order. */
  #read(payload: Buffer, format: number): { readonly messages: ServiceBusMessage[]; readonly pause: Pause } {
    try {
      const messages = messagesOf(payload, format, this.#peer.context.ids);
      checkSendStrictly(this.#peer.shared.strict, this.#destination.entity, messages, payload.length);
      const pause = this.#destination.client.quota?.admit({
        messages: messages.length,
        bytes: payload.length,
      });
      return { messages, pause };
    } catch (caught) {
      reportRefused(this.#destination.client, this.#destination.address, caught, payload);
      throw caught;
    }
  }
}
