import { ACCEPTED, type DeliveryState } from './delivery-state.ts';
import type { AttachAnswer, IncomingDelivery, IncomingLink, Link, OutgoingLink, Sender } from './dialect.ts';
import { messagePieces, type MessageParts } from './message/build.ts';
import { readBody, readFields, readProperties, type Body, type Properties } from './message/read.ts';
import { splitMessage } from './message/sections.ts';
import { AmqpError, CONDITIONS, type ErrorInfo } from './types/errors.ts';
import type { Fields } from './types/value.ts';

export const REQUEST_LIMITS = {
  /** The requests of one link that are answered at a time. */
  window: 256,
  /** A reply link is detached if its reply would have to wait while the connection's waiting replies take more than this. */
  waitingBytesMax: 16 * 1024 * 1024,
} as const;

export interface NodeRequest {
  readonly link: IncomingLink;
  readonly properties: Properties;
  readonly applicationProperties: Fields;
  readonly body: Body | undefined;
  /** Present if the request is part of a transaction. */
  readonly transactionId: Buffer | undefined;
  /** False once the link for the reply has ended. */
  readonly canReply: () => boolean;
}

/** The request's `message-id` is added as the `correlation-id`. */
export interface NodeReply extends MessageParts {
  readonly properties?: Properties | undefined;
}

/** If it throws an `AmqpError`, the request is rejected and gets no reply. */
export type RequestHandler = (request: NodeRequest) => NodeReply | Promise<NodeReply>;

interface ReplyLink {
  readonly link: OutgoingLink;
  readonly sender: Sender<undefined>;
}

/** The request and response nodes of one connection. A client sends requests to a node on one link, and gets the replies on another. */
export class RequestNodes {
  readonly #replyLinks = new Map<string, Set<ReplyLink>>();
  /** The reply links on which replies may be waiting. */
  readonly #congested = new Set<Sender<undefined>>();

  /** Accepts a link to or from a node. `node` is a name that is the same for all spellings of the node's address. */
  attach(link: Link, node: string, handle: RequestHandler, answer: AttachAnswer = {}): void {
    if (link.direction === 'outgoing') this.#attachReplies(link, node, answer);
    else
      link.accept(answer, {
        window: REQUEST_LIMITS.window,
        message: (delivery) => this.#answer(link, node, handle, delivery),
      });
  }

  #attachReplies(link: OutgoingLink, node: string, answer: AttachAnswer): void {
    const sender: Sender<undefined> | undefined = link.accept<undefined>(answer, {
      flow: () => sender?.finishDrain(),
      disposition: (delivery, state) => delivery.settle(state),
    });
    if (sender === undefined) return;
    const entry = { link, sender };
    const links = this.#replyLinks.getOrInsertComputed(node, () => new Set());
    links.add(entry);
    link.onEnd(() => {
      links.delete(entry);
      if (links.size === 0) this.#replyLinks.delete(node);
    });
  }

  async #answer(
    link: IncomingLink,
    node: string,
    handle: RequestHandler,
    delivery: IncomingDelivery,
  ): Promise<void> {
    const transactionId = delivery.state?.kind === 'transactional' ? delivery.state.transactionId : undefined;
    const settle = (error?: ErrorInfo): void => {
      const outcome = error === undefined ? ACCEPTED : ({ kind: 'rejected', error } as const);
      const state: DeliveryState =
        transactionId === undefined ? outcome : { kind: 'transactional', transactionId, outcome };
      delivery.settle(state);
    };
    try {
      const sections = splitMessage(delivery.payload);
      const properties = readProperties(sections.properties);
      const applicationProperties = readFields(sections.applicationProperties);
      const body = readBody(sections);
      const replies = this.#replyLinkOf(link, node, properties.replyTo);
      const canReply = (): boolean => !replies.link.isEnded;
      const reply = await handle({ link, properties, applicationProperties, body, transactionId, canReply });
      settle();
      const correlationId = properties.messageId ?? properties.correlationId;
      this.#send(replies, { ...reply, properties: { correlationId, ...reply.properties } });
    } catch (error) {
      // A client that sent its request settled would not hear of a rejection, so its link ends instead.
      if (!(error instanceof AmqpError) || delivery.isSettled) throw error;
      settle(error);
    }
  }

  /** Prefers the link whose target is `replyTo`, then one in the request's session, then one with the name of the request's link. */
  #replyLinkOf(requests: IncomingLink, node: string, replyTo: string | undefined): ReplyLink {
    let best: ReplyLink | undefined;
    let bestRank = 0;
    for (const entry of this.#replyLinks.get(node) ?? []) {
      const { request, session } = entry.link;
      const rank =
        (replyTo !== undefined && request.target?.address === replyTo ? 4 : 0) +
        (session === requests.session ? 2 : 0) +
        (request.name === requests.request.name ? 1 : 0);
      if (rank > 0 && rank >= bestRank) [best, bestRank] = [entry, rank];
    }
    if (best !== undefined) return best;
    throw new AmqpError(
      CONDITIONS.preconditionFailed,
      `The reply cannot be sent. Attach a receiver to '${node}' whose target is the request's reply-to`,
    );
  }

  /** Replies are settled whatever the link's mode, because some clients never settle them. */
  #send({ link, sender }: ReplyLink, reply: MessageParts): void {
    let waitingBytes = 0;
    for (const one of this.#congested) {
      if (one.waitingBytes === 0) this.#congested.delete(one);
      waitingBytes += one.waitingBytes;
    }
    sender.send(messagePieces(reply), { context: undefined, isSettled: true });
    if (sender.waitingBytes === 0) return;
    this.#congested.add(sender);
    const { waitingBytesMax } = REQUEST_LIMITS;
    if (waitingBytes <= waitingBytesMax) return;
    const description = `More than ${waitingBytesMax} bytes of replies wait for the client to receive them`;
    link.detach({ condition: CONDITIONS.resourceLimitExceeded, description });
  }
}
