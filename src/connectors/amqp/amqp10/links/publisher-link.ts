import { CacheCopier } from '../../../../base/memory/owned-bytes.ts';
import { ACCEPTED, RELEASED, type Outcome } from '../../../../transport/amqp10/delivery-state.ts';
import type { IncomingDelivery, IncomingLink } from '../../../../transport/amqp10/dialect.ts';
import { readBeginning } from '../../../../transport/amqp10/message/beginning.ts';
import { AmqpError, CONDITIONS, type ErrorInfo } from '../../../../transport/amqp10/types/errors.ts';
import { of } from '../../../../transport/amqp10/types/value.ts';
import { rulesOf } from '../../rabbitmq-versions.ts';
import { isReplyName } from '../../topology/direct-replies.ts';
import type { ChannelHost } from '../../channel/host.ts';
import { reportRefusedPublish } from '../../tracing/refused-publishes.ts';
import { publishTarget, type PublishOutcome, type TranslatedChannel } from '../../translated/channel.ts';
import type { TranslatedConnection } from '../../translated/connection.ts';
import type { PublishMethod } from '../../wire/command-reader.ts';
import { NO_PROPERTIES } from '../../wire/properties.ts';
import { ReplyError } from '../../wire/reply.ts';
import { parseVersion2, type Address } from '../addresses.ts';
import { amqpErrorOf, endLink, notFound } from '../errors.ts';
import { Converter, type Converted } from '../messages/published.ts';
import {
  addressOf,
  declareForLink,
  declareNamed,
  dynamicTerminus,
  requireTemporary,
  TEMPORARY_QUEUE,
} from './nodes.ts';
import { addRecheck } from './rechecks.ts';
import { pacedLink } from '../../../kit/quotas/paced-link.ts';
import { LINK_RIGHTS } from '../rights.ts';
import { describeTooLarge } from '../../publishing/too-large.ts';
import type { IncomingPublish } from '../../publishing/publisher.ts';
import { mayWaitForRoom, waitsForRoom } from '../../publishing/wait-for-room.ts';
import { publishRefusalCauseOf } from '../../errors.ts';

/** The messages of one link that may be on their way or unconfirmed. */
const WINDOW = 4_000;
const EMPTY = Buffer.alloc(0);

const OUTCOMES: Readonly<Record<PublishOutcome, Outcome>> = {
  stored: ACCEPTED,
  unroutable: RELEASED,
  refused: { kind: 'rejected' },
};

function rejectedAsFull(queue: string): Outcome {
  const description = `queue '${queue}' exceeded maximum length`;
  const info = new Map([
    ['queue', of.string(queue)],
    ['reason', of.symbol('maxlen')],
  ]);
  return { kind: 'rejected', error: { condition: CONDITIONS.resourceLimitExceeded, description, info } };
}

/** Serves a link on which the client sends. Without a target address, each message names its own in `to`. */
export async function attachPublisher(connection: TranslatedConnection, link: IncomingLink): Promise<void> {
  const { supervise, config } = connection.context;
  const channel = connection.openChannel({ closed: (error) => endLink(connection, link, error) });
  // The transport holds a message's bytes until it is settled, so the outcomes are awaited.
  link.onEnd(() => supervise(Promise.resolve(channel.model.publishesDone()).then(() => channel.close())));
  channel.model.enableConfirms();
  let { target } = link.request;
  if (target?.dynamic === true) {
    requireTemporary(target);
    target = dynamicTerminus(await declareForLink(channel, link, supervise), TEMPORARY_QUEUE);
  }
  const address = (target?.address ?? '') === '' ? undefined : addressOf(connection.context, target);
  if (address !== undefined) {
    await declareNamed(channel, address, target);
    checkTarget(connection, address);
    addRecheck(connection, link, () => LINK_RIGHTS.sender.needs(connection.session, address));
  }
  const publisher = new PublisherLink(connection, link, channel, address);
  link.accept(
    { target: target ?? {}, receiverSettleMode: 'first', messageBytesMax: config.maxMessageSize },
    pacedLink(link, connection.session, {
      window: WINDOW,
      message: (delivery) => publisher.publish(delivery),
      tooLarge: (...details) => publisher.tooLarge(...details),
    }),
  );
}

/** A refused attach is a refused send to its user, so it leaves a trace as one. */
function checkTarget({ session }: TranslatedConnection, address: Address): void {
  const { exchange, routingKey = '' } = address;
  try {
    requireTarget(session, address);
  } catch (caught) {
    const refusal = caught instanceof AmqpError ? new ReplyError(404, caught.message) : caught;
    reportRefusedPublish(
      session,
      { route: { exchange, routingKey }, properties: NO_PROPERTIES, body: EMPTY },
      refusal,
    );
    throw caught;
  }
}

function requireTarget(host: ChannelHost, address: Address): void {
  const { vhost } = host;
  const { exchange: name, queue } = address;
  LINK_RIGHTS.sender.needs(host, address);
  if (queue !== undefined && !isReplyName(queue) && !vhost.queues.has(queue))
    throw notFound('queue', queue, vhost.name);
  const exchange = vhost.exchanges.get(name);
  if (name !== '' && exchange === undefined) throw notFound('exchange', name, vhost.name);
  if (exchange?.internal === true)
    throw new ReplyError(403, `forbidden to publish to internal exchange '${name}' in vhost '${vhost.name}'`);
}

class PublisherLink {
  readonly #connection: TranslatedConnection;
  readonly #link: IncomingLink;
  readonly #channel: TranslatedChannel;
  readonly #address: Address | undefined;
  readonly #converter: Converter;
  /** RabbitMQ ends a link to a deleted quorum queue or stream without an outcome, so that the send fails. */
  readonly #isReplicated: boolean;
  readonly #copier = new CacheCopier();
  /** The last target, with the `to` or the routing key that it was made from. */
  #last: { readonly text: string; readonly target: PublishMethod } | undefined;

  constructor(
    connection: TranslatedConnection,
    link: IncomingLink,
    channel: TranslatedChannel,
    address: Address | undefined,
  ) {
    this.#connection = connection;
    this.#link = link;
    this.#channel = channel;
    this.#address = address;
    this.#isReplicated =
      (connection.session.vhost.queues.get(address?.queue ?? '')?.type ?? 'classic') !== 'classic';
    this.#converter = new Converter(connection.context.config.maxFrameSize);
  }

  publish(delivery: IncomingDelivery): void {
    try {
      if (delivery.format !== 0 || delivery.state?.kind === 'transactional')
        throw new AmqpError(CONDITIONS.notImplemented, 'Batches and transactions are not supported');
      const { converted, body } = this.#converter.convert(delivery.payload);
      if (converted.ignored !== undefined)
        this.#channel.model.host.topology.ignored.check('message annotation', [converted.ignored], {});
      const message = { publish: this.#targetOf(converted), properties: converted.properties, body };
      if (!mayWaitForRoom(this.#channel.model) || !this.#waitsForRoom(delivery, message))
        this.#publishNow(delivery, message);
    } catch (caught) {
      this.#refuse(delivery, caught);
    }
  }

  #waitsForRoom(delivery: IncomingDelivery, message: IncomingPublish): boolean {
    const attempt = { channel: this.#channel.model, recorded: delivery.recorded, message };
    return waitsForRoom(this.#connection.session.publisher, attempt, (kept) =>
      this.#publishNow(delivery, kept),
    );
  }

  #publishNow(delivery: IncomingDelivery, message: IncomingPublish): void {
    try {
      this.#channel.publish(delivery.recorded, message, (outcome, fullQueue) => {
        if (outcome === 'unroutable' && this.#isReplicated) this.#endIfQueueIsGone();
        const isExplained =
          fullQueue !== undefined && rulesOf(this.#connection.context.config).explainsRejections;
        delivery.settle(isExplained ? rejectedAsFull(fullQueue) : OUTCOMES[outcome]);
        if (outcome === 'unroutable') this.#endIfQueueIsGone();
      });
    } catch (caught) {
      this.#refuse(delivery, caught);
    }
  }

  tooLarge(bytes: number, bytesMax: number, beginning: Buffer): ErrorInfo {
    const description = describeTooLarge(this.#connection.context.strict, bytes, bytesMax);
    const setting = 'CONNECTORS_AMQP_MAX_MESSAGE_SIZE';
    this.#connection.session.logRefusal(setting, description);
    this.#report(new ReplyError(406, description, { setting }), beginning, bytes);
    return { condition: CONDITIONS.messageSizeExceeded, description };
  }

  #targetOf({ to, subject }: Converted): PublishMethod {
    const address = this.#address;
    const text = address === undefined ? to : (address.routingKey ?? subject ?? '');
    if (text === undefined)
      throw new AmqpError(
        CONDITIONS.preconditionFailed,
        "anonymous terminus requires 'to' address to be set",
      );
    if (this.#last?.text === text) return this.#last.target;
    const named = address ?? parseVersion2(text);
    if (named === undefined)
      throw new AmqpError(CONDITIONS.preconditionFailed, `bad 'to' address string: ${text}`);
    const target = publishTarget(named.exchange, named.routingKey ?? text, this.#copier);
    const isOverQueueLink = address?.queue !== undefined && !isReplyName(address.queue);
    this.#last = { text, target: isOverQueueLink ? { ...target, isOverQueueLink } : target };
    return this.#last.target;
  }

  /** A message that the client has settled cannot be rejected, so its link ends instead. */
  #refuse(delivery: IncomingDelivery, caught: unknown): void {
    if (caught instanceof AmqpError) this.#report(new ReplyError(406, caught.message), delivery.payload);
    else if (caught instanceof ReplyError && caught.reason === 'foreign-user-id')
      this.#link.detach({ condition: CONDITIONS.unauthorizedAccess, description: caught.message });
    const isAboutMessage =
      caught instanceof ReplyError &&
      (caught.code === 406 || (caught.code === 404 && this.#address === undefined));
    const error = isAboutMessage ? amqpErrorOf(caught) : caught;
    const isRejected = error instanceof AmqpError && !delivery.isSettled;
    const cause = caught instanceof AmqpError ? 'invalid-message' : publishRefusalCauseOf(caught);
    if (isRejected) {
      delivery.recorded.whenAnswerable(cause, () => {
        delivery.recorded.refuse({ cause, isAnswered: !this.#link.isEnded });
        delivery.settle({ kind: 'rejected', error });
      });
      return;
    }
    delivery.recorded.refuse({ cause, isAnswered: false });
    // When the exchange is gone, RabbitMQ releases the message before it ends the link.
    if (caught instanceof ReplyError && caught.code === 404) delivery.settle(RELEASED);
    endLink(this.#connection, this.#link, error);
    delivery.settle(RELEASED);
  }

  #report(error: ReplyError, payload: Buffer, bodyBytes?: number): void {
    const { to = '', body } = readBeginning(payload);
    const { exchange = '', routingKey = '' } = this.#address ?? parseVersion2(to) ?? {};
    const publish = { route: { exchange, routingKey }, properties: NO_PROPERTIES, body, bodyBytes };
    reportRefusedPublish(this.#connection.session, publish, error);
  }

  #endIfQueueIsGone(): void {
    const { vhost } = this.#connection.session;
    const queue = this.#address?.queue;
    if (queue === undefined || isReplyName(queue) || vhost.queues.has(queue)) return;
    const description = `queue '${queue}' in vhost '${vhost.name}' was deleted`;
    this.#link.detach({ condition: CONDITIONS.resourceDeleted, description });
  }
}
