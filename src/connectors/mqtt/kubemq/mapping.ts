import { topicChannel } from '../topics/names.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { LiveMessage, LiveReply } from '../../../core/live/types.ts';
import type { OutgoingMessage, Tags } from '../../../core/message.ts';
import { NO_IDS, originOf, userPropertiesOf, type Message } from '../messages/message.ts';
import { attributesOf } from '../messages/view.ts';
import { reachedLimitAmong } from '../publishing/reached-limit.ts';
import type { ReachedLimit } from '../../../transport/publishes/room-wait.ts';
import type { Parts } from '../parts.ts';
import { DirectCopy } from '../publishing/copies.ts';
import type { Subscription } from '../publishing/subscriber.ts';
import type { Will } from '../publishing/wills.ts';
import type { Link } from '../sessions/link.ts';
import type { MqttSession } from '../sessions/session.ts';
import type { SourceOptions } from '../sessions/source.ts';
import type { Mapping } from '../sessions/subscriptions.ts';
import { hasWildcards, matcherOf, parseFilter } from '../topics/filters.ts';
import { NO_BYTES, type Qos } from '../wire/packets.ts';
import { encodeProperties, readForwarded, type PropertyValues } from '../wire/properties.ts';
import { MqttError, REASON } from '../wire/reasons.ts';
import { isOrdinary, REPLY_PREFIX, targetOf, topicOf, type Target } from './topics.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { MQTT_RIGHTS } from '../topics/declarations.ts';
import { requireWholeLog, subscribeToWholeLog } from '../../kit/whole-logs.ts';

/** Events of a log that are read at a time. */
const EVENTS_PER_READ = 100;

/** The client that publishes. Replies go to the connection that its session has when they arrive. */
interface Sender extends Pick<Link, 'client' | 'clientId'> {
  readonly session: MqttSession;
}

const unsupported = (text: string): MqttError => new MqttError(REASON.implementationSpecificError, text);

/** Makes topics the native API's channels, as KubeMQ's MQTT connector does. Clients reach them through their own brokers. */
export class KubeMqMapping implements Mapping {
  readonly #parts: Parts;
  /** The functions that end a connected session's subscriptions to events and logs, by filter. */
  readonly #running = new WeakMap<MqttSession, Map<string, () => void>>();
  #pendingRequests = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  owns(text: string): boolean {
    return !isOrdinary(parseFilter(text).filter, this.#parts.config);
  }

  replyPrefixOf(clientId: string): string {
    return `${REPLY_PREFIX}${clientId}/`;
  }

  /** Resolves when the channel has the message and `state` is stored. Undefined for an ordinary topic. */
  publish(sender: Sender, message: Message, state: OutgoingMessage | undefined): Promise<void> | undefined {
    const { config, counters, writer } = this.#parts;
    if (isOrdinary(message.topic, config)) return undefined;
    const send = async (): Promise<void> => {
      const target = targetOf(message.topic, config, REASON.topicNameInvalid);
      requireNeeds(sender.client, MQTT_RIGHTS.publish.each.mapped, target);
      if (target.kind === 'commands' || target.kind === 'queries') this.#request(sender, target, message);
      else await this.#send(sender.client, target, message);
      counters.published_messages_total++;
      if (state !== undefined) await writer.store([state]);
    };
    return send();
  }

  /** Why the channel of a mapped topic has no room. Throws if the client cannot publish to it. */
  reachedLimitOf(client: Client, topic: string): ReachedLimit | undefined {
    const target = targetOf(topic, this.#parts.config, REASON.topicNameInvalid);
    requireNeeds(client, MQTT_RIGHTS.publish.each.mapped, target);
    const isStored = target.kind === 'queue' || target.kind === 'log';
    return isStored ? reachedLimitAmong(this.#parts, [target.channel], undefined) : undefined;
  }

  /** Throws if the client cannot have a will with this topic. False for an ordinary topic. */
  checkWill(client: Client, topic: string): boolean {
    if (isOrdinary(topic, this.#parts.config)) return false;
    const { kind, channel } = targetOf(topic, this.#parts.config, REASON.topicNameInvalid);
    if (kind === 'commands' || kind === 'queries') throw unsupported('A will cannot be a command or a query');
    requireNeeds(client, MQTT_RIGHTS.connect.each.mappedWill, { kind, channel });
    return true;
  }

  publishWill({ message, note }: Will): Promise<void> | undefined {
    const { config } = this.#parts;
    if (isOrdinary(message.topic, config)) return undefined;
    const sender = { broker: ownBrokerOf(this.#parts), clientId: note.clientId };
    return (async () =>
      this.#send(sender, targetOf(message.topic, config, REASON.topicNameInvalid), message))();
  }

  /** The QoS that a subscription gets. Throws if it is refused. */
  grant({ client, clientId }: Link, text: string, qos: Qos): Qos {
    const { group, filter } = parseFilter(text);
    if (filter.startsWith(REPLY_PREFIX)) {
      if (group === undefined && filter.startsWith(this.replyPrefixOf(clientId))) return 0;
      throw new BrokerError(
        'forbidden',
        `Access denied: a client gets only the replies under ${this.replyPrefixOf(clientId)}`,
      );
    }
    const { kind, channel } = targetOf(filter, this.#parts.config, REASON.topicFilterInvalid);
    if (kind !== 'events' && hasWildcards(filter))
      throw new MqttError(
        REASON.wildcardSubscriptionsNotSupported,
        'Only a subscription to events can have wildcards',
      );
    if (kind === 'commands' || kind === 'queries')
      throw unsupported('An MQTT client cannot answer commands or queries');
    if (kind === 'log' && group !== undefined) throw unsupported('A subscription to store/ cannot be shared');
    if (kind === 'queue' && (group === undefined || qos === 0))
      throw unsupported(`To consume a queue, subscribe to $share/{group}/${filter} with QoS 1`);
    requireNeeds(client, MQTT_RIGHTS.subscribe.each.mapped, { kind, channel });
    if (kind === 'log') requireWholeLog(client.broker, channel);
    if (kind === 'queue' && ownBrokerOf(this.#parts).queueStats(channel) === undefined)
      this.#parts.context.requireQueueName(channel);
    return kind === 'queue' ? 1 : 0;
  }

  async start(
    session: MqttSession,
    link: Link,
    subscription: Subscription,
  ): Promise<SourceOptions | undefined> {
    const { config } = this.#parts;
    const { group = '', filter } = parseFilter(subscription.filter);
    if (filter.startsWith(REPLY_PREFIX)) return undefined;
    this.grant(link, subscription.filter, subscription.qos);
    const { kind, channel, prefix } = targetOf(filter, config, REASON.topicFilterInvalid);
    const { broker } = link.client;
    if (kind === 'queue') {
      if (ownBrokerOf(this.#parts).queueStats(channel) === undefined)
        await ownBrokerOf(this.#parts).change([{ do: 'create-queue', channel, ifMissing: true }]);
      return { channel, broker, leaseMs: config.queueAckTimeoutSeconds * 1000, topic: filter, subscription };
    }
    const send = ({ channel: from, body, tags }: Pick<LiveMessage, 'channel' | 'body' | 'tags'>): void =>
      this.#sendEvent(link, subscription, {
        topic: kind === 'log' ? filter : topicOf(prefix, from),
        body,
        tags,
      });
    this.stop(session, subscription.filter);
    const stop =
      kind === 'log'
        ? this.#readLog(link, channel, send)
        : this.#readEvents(link, { pattern: channel, group }, send);
    this.#running.set(
      session,
      (this.#running.get(session) ?? new Map<string, () => void>()).set(subscription.filter, stop),
    );
    await broker.live.announced();
    return undefined;
  }

  stop(session: MqttSession, filter?: string): void {
    const running = this.#running.get(session);
    for (const key of filter === undefined ? [...(running?.keys() ?? [])] : [filter]) {
      running?.get(key)?.();
      running?.delete(key);
    }
  }

  async #send(
    { broker, clientId }: { readonly broker: Broker; readonly clientId: string },
    { kind, channel }: Target,
    message: Message,
  ): Promise<void> {
    const { ids, clock } = this.#parts.context;
    const { payload: body, expiresAt } = message;
    if (kind === 'events')
      return void broker.live.publish({
        id: ids.uuid(),
        clientId,
        channel,
        metadata: '',
        tags: attributesOf(message),
        body,
      });
    const outgoing = {
      channel,
      clientId,
      body,
      origin: originOf(message, { qos: 1, retain: false, subscriptionIds: NO_IDS }),
    };
    if (kind === 'log') {
      await broker.append([outgoing], { createMissing: true });
      return;
    }
    this.#parts.context.requireQueueName(channel);
    const policy = expiresAt === 0 ? undefined : { expirationMs: Math.max(expiresAt - clock.now(), 0) };
    const [outcome] = await broker.send([{ ...outgoing, policy }], { form: 'send', createMissing: true });
    if (outcome?.ok === false) throw outcome.error;
  }

  #request(sender: Sender, { kind, channel }: Target, message: Message): void {
    const { config, context } = this.#parts;
    const { responseTopic, correlationData } = readForwarded(message.forwarded);
    const prefix = this.replyPrefixOf(sender.clientId);
    if (responseTopic?.startsWith(prefix) !== true)
      throw unsupported(`A command or a query needs MQTT 5 and a response topic that begins with ${prefix}`);
    if (this.#pendingRequests >= config.rpcMaxPending)
      throw new BrokerError(
        'limit',
        `${config.rpcMaxPending} requests wait for their replies (CONNECTORS_MQTT_RPC_MAX_PENDING)`,
      );
    const { reply } = sender.client.broker.live.request({
      kind: kind === 'commands' ? kind : 'queries',
      id: context.ids.uuid(),
      clientId: sender.client.clientId,
      channel,
      metadata: '',
      tags: attributesOf(message),
      body: Buffer.from(message.payload),
      timeoutMs: config.rpcTimeoutSeconds * 1000,
      cache: undefined,
      trace: NO_BYTES,
    });
    this.#pendingRequests++;
    void reply
      .catch(() => undefined)
      .then((answer) => {
        this.#pendingRequests--;
        const { link } = sender.session;
        const subscription = sender.session
          .listSubscriptions()
          .find(({ filter }) => matcherOf(filter)(responseTopic));
        if (link === undefined || subscription === undefined) return;
        this.#sendEvent(
          link,
          subscription,
          { topic: responseTopic, body: answer?.body ?? NO_BYTES, tags: tagsOf(answer) },
          { correlationData },
        );
      });
  }

  #sendEvent(
    link: Link,
    { subscriptionIds }: Subscription,
    { topic, body, tags }: { readonly topic: string; readonly body: Uint8Array; readonly tags: Tags },
    properties: PropertyValues = {},
  ): void {
    const forwarded = encodeProperties({ ...properties, user: userPropertiesOf(tags) });
    const copy = new DirectCopy({ topic, payload: body, qos: 0, retain: false, forwarded, expiresAt: 0 }, 0);
    const refusal = link.send(copy.publishOf(false, subscriptionIds));
    if (refusal === undefined) return;
    const { counters, context } = this.#parts;
    counters.dropped_messages_total++;
    context.events.drop(refusal.dropReason, () => ({
      at: context.clock.now(),
      resource: topicChannel(topic),
      messageId: '',
      consumer: link.clientId,
      reason: refusal.reason,
    }));
  }

  #readEvents(
    link: Link,
    request: { readonly pattern: string; readonly group: string },
    send: (event: LiveMessage) => void,
  ): () => void {
    let isWaiting = false;
    const subscription = link.client.broker.live.subscribe({
      ...request,
      sink: {
        get open() {
          if (!link.isCongested) return true;
          if (!isWaiting)
            void link.whenWritable().then(() => {
              isWaiting = false;
              subscription.resume();
            });
          isWaiting = true;
          return false;
        },
        bufferMessages: this.#parts.config.subBuffSize,
        consumer: link.clientId,
        take: send,
        end: (reason) => link.fail(reason),
      },
    });
    return () => subscription.cancel();
  }

  #readLog(
    link: Link,
    channel: Target['channel'],
    send: (event: Pick<LiveMessage, 'channel' | 'body' | 'tags'>) => void,
  ): () => void {
    const subscription = subscribeToWholeLog(link.client.broker, {
      channel,
      start: { from: 'new' },
      createMissing: true,
      consumer: link.clientId,
    });
    const read = async (): Promise<void> => {
      for (let events; (events = await subscription.next(EVENTS_PER_READ)).length > 0;)
        for (const { message } of events) {
          if (link.isCongested) await link.whenWritable();
          send({ channel, body: message.body, tags: message.tags });
        }
    };
    read().catch((error: unknown) => link.fail(error));
    return () => subscription.close();
  }
}

/** A reply's tags, and whether the request was carried out. */
function tagsOf(reply: LiveReply | undefined): Tags {
  const error = reply === undefined ? 'No reply came in time' : reply.error;
  const tags = new Map(reply?.tags).set('kubemq-executed', String(reply?.executed === true));
  return error === '' ? tags : tags.set('kubemq-error', error);
}
