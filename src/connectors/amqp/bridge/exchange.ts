import { BrokerError } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import { roomIn } from '../../../core/queue-state.ts';
import { formatBytes, NO_BODY, type PortableMessage } from '../../kit/portable/message.ts';
import type {
  BridgedCopies,
  BridgedExchange,
  BridgedSend,
  BridgePlan,
  TopicBridge,
} from '../../kit/topic-bridge.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { encodeOrigin, encodeRoute } from '../mapping/message-origin.ts';
import { DURATION_MS_MAX } from '../mapping/publish-properties.ts';
import { internalQueue, routingTypeOf, type Exchange, type BridgeQueue, type Queue } from '../model/types.ts';
import type { Vhost } from '../topology/vhost.ts';
import { encodeProperties } from '../wire/properties.ts';
import { ReplyError } from '../wire/reply.ts';
import { propertiesOf, routingKeyOf, SHORT_STRING_BYTES_MAX, topicOf } from './messages.ts';
import type { ChannelName } from '../../../core/channel-name.ts';

const NO_COPIES: BridgedCopies = { messages: [], appends: [], isBlocked: false };
/** What a content header frame has besides its property list. */
const HEADER_FRAME_BYTES = 20;

/** The queue through which the exchange reaches MQTT's subscribers. */
export class SubscriberQueue implements BridgeQueue {
  readonly vhost: string;
  readonly queue: Queue;
  readonly exchange: string;
  onSubscribing: BridgeQueue['onSubscribing'];
  readonly #bridge: TopicBridge;

  constructor(bridge: TopicBridge, { vhost, exchange, inbox }: BridgePlan) {
    this.#bridge = bridge;
    this.exchange = exchange;
    this.vhost = vhost;
    this.queue = internalQueue(inbox, inbox);
  }

  takes(exchange: Exchange, routingKey: string): boolean {
    if (exchange.name !== this.exchange || unfitness(exchange) !== undefined) return false;
    return this.#bridge.hasSubscribers?.(topicOf(routingKey)) === true;
  }

  queuesBehind(routingKey: string): readonly ChannelName[] {
    return this.#bridge.queuesOf?.(topicOf(routingKey)) ?? [];
  }

  bindings(coming: Iterable<string>): ReturnType<BridgeQueue['bindings']> {
    return [...new Set([...(this.#bridge.filters?.() ?? []), ...coming])]
      .map((filter) => ({ exchange: this.exchange, key: routingKeyOf(filter).replaceAll('+', '*') }))
      .filter(({ key }) => Buffer.byteLength(key) <= SHORT_STRING_BYTES_MAX);
  }
}

/** The exchange's side of the bridge to MQTT's topics. */
export class ExchangeEndpoint implements BridgedExchange {
  readonly vhost: string;
  readonly #context: ConnectionContext;
  readonly #subscribers: SubscriberQueue;
  readonly #name: string;

  constructor(context: ConnectionContext, subscribers: SubscriberQueue) {
    this.#context = context;
    this.#subscribers = subscribers;
    this.#name = subscribers.exchange;
    this.vhost = subscribers.vhost;
  }

  get hasUsers(): boolean {
    return this.#context.access.enforced;
  }

  get onSubscribing(): BridgeQueue['onSubscribing'] {
    return this.#subscribers.onSubscribing;
  }

  subscribersChanged(): void {
    const vhost = this.#context.topology.vhosts.known(this.vhost);
    if (vhost !== undefined) vhost.version++;
  }

  countPublish(): void {
    const exchange = this.#context.topology.vhosts.known(this.vhost)?.exchanges.get(this.#name);
    if (exchange !== undefined) exchange.published++;
  }

  problem(): string | undefined {
    const found = this.#find();
    return typeof found === 'string' ? found : undefined;
  }

  route(message: PortableMessage, send: BridgedSend): BridgedCopies {
    const found = this.#find();
    if (typeof found === 'string') throw new BrokerError('precondition', `Cannot publish, because ${found}`);
    const { vhost, exchange } = found;
    const key = routingKeyOf(formatBytes(message.key ?? NO_BODY));
    const body = message.body ?? NO_BODY;
    const expirationMs = send.expirationMs && Math.min(send.expirationMs, DURATION_MS_MAX);
    const properties = propertiesOf(message, expirationMs, this.#context.clock.now());
    const queues = vhost
      .route(exchange, [key], () => properties)
      .filter((one) => one !== this.#subscribers.queue);
    if (queues.length === 0) return NO_COPIES;
    const bytes = encodeProperties(properties);
    this.#requireFitting(key, bytes, body);
    const content = {
      body,
      id: send.id,
      clientId: send.clientId,
      note: send.note,
      provenance: send.provenance,
      origin: encodeOrigin(encodeRoute(this.#name, key), bytes),
      policy: expirationMs === undefined ? undefined : { expirationMs },
      transient: message.isTransient === true,
    };
    const [messages, appends]: [OutgoingMessage[], OutgoingMessage[]] = [[], []];
    for (const { channel, type } of queues) {
      if (type === 'stream') appends.push({ ...content, channel });
      else messages.push({ ...content, channel, copyOf: messages[0] });
    }
    return { messages, appends, isBlocked: queues.some((queue) => this.#refuses(queue, body)) };
  }

  #refuses({ channel, effective }: Queue, body: Uint8Array): boolean {
    if (!effective.has('x-overflow')) return false;
    const room = roomIn(this.#context.broker, channel);
    return room !== undefined && !room.dropsOldest && !room.fits(body.length);
  }

  /** As for a client, a virtual host exists from its first use. Returns the problem if there is one. */
  #find(): { readonly vhost: Vhost; readonly exchange: Exchange } | string {
    const { topology } = this.#context;
    let vhost: Vhost;
    try {
      vhost = topology.vhosts.known(this.vhost) ?? topology.vhosts.open(this.vhost);
    } catch (caught) {
      if (!(caught instanceof ReplyError)) throw caught;
      return `the virtual host in CONNECTORS_MQTT_VHOST cannot be opened: ${caught.message}`;
    }
    const exchange = vhost.exchanges.get(this.#name);
    const problem = exchange === undefined ? 'does not exist' : unfitness(exchange);
    if (exchange !== undefined && problem === undefined) return { vhost, exchange };
    return (
      `exchange '${this.#name}' in vhost '${this.vhost}' ${problem ?? ''}. ` +
      'Declare it as a topic exchange, or change CONNECTORS_MQTT_EXCHANGE'
    );
  }

  #requireFitting(key: string, properties: Buffer, body: Uint8Array): void {
    const { maxFrameSize, maxMessageSize } = this.#context.config;
    const refusal = `A binding of exchange '${this.#name}' matches the message, but`;
    if (Buffer.byteLength(key) > SHORT_STRING_BYTES_MAX)
      throw new BrokerError(
        'invalid-argument',
        `${refusal} its topic is longer than a routing key of ${SHORT_STRING_BYTES_MAX} bytes`,
      );
    if (properties.length + HEADER_FRAME_BYTES > maxFrameSize)
      throw new BrokerError(
        'limit',
        `${refusal} its properties exceed a frame of ${maxFrameSize} bytes (CONNECTORS_AMQP_MAX_FRAME_SIZE)`,
      );
    if (body.length > maxMessageSize)
      throw new BrokerError(
        'limit',
        `${refusal} its payload exceeds ${maxMessageSize} bytes (CONNECTORS_AMQP_MAX_MESSAGE_SIZE)`,
      );
  }
}

function unfitness(exchange: Exchange): string | undefined {
  if (exchange.internal) return 'is internal';
  return routingTypeOf(exchange) === 'topic' ? undefined : `has the type ${exchange.type}`;
}
