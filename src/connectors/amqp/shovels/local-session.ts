import { Socket } from 'node:net';
import { describeError } from '../../../core/errors.ts';
import { CacheCopier } from '../../../base/memory/owned-bytes.ts';
import { bufferOf } from '../../../base/bytes.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { FREE_ACCESS, rulesOnly } from '../access/access-policy.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { tableFromJson } from '../mapping/json-headers.ts';
import { decodeRoute, encodeRoute } from '../mapping/message-origin.ts';
import { withPlainValue } from '../mapping/value-bodies.ts';
import { publishTarget, type ChannelDelivery, type TranslatedChannel } from '../translated/channel.ts';
import { TranslatedConnection } from '../translated/connection.ts';
import type { PublishMethod } from '../wire/command-reader.ts';
import { EMPTY_TABLE } from '../wire/field-table.ts';
import { ReplyError } from '../wire/reply.ts';
import type { ShovelSession, Subscription, ShovelMessage } from './session.ts';
import { REFUSED, UNROUTABLE } from './session.ts';
import { silentLog } from '../../../base/log.ts';
import { StrictMode } from '../../../core/strict/strict-mode.ts';
import type { BrokerView } from '../../../core/broker-api.ts';
import { contentOf, roomIn } from '../../../core/queue-state.ts';
import { readable } from '../mapping/edited-properties.ts';
import type { QueueDeleteArgs } from '../channel/operations/queue-delete.ts';
import type { Vhost } from '../topology/vhost.ts';
import { PublishLedger } from '../../../transport/publishes/publish-ledger.ts';
import { unansweredRefusalOf } from '../errors.ts';
import { shovelIdentity } from './owner.ts';
import { RoomGate } from './room-gate.ts';

export interface LocalLogin {
  readonly vhost: string;
  /** Names the connection in traces. */
  readonly name: string;
  /** Whose access rules apply. Undefined: none do. */
  readonly owner: string | undefined;
  /** Whether the shovel's source is in this broker too. */
  readonly isMoving: () => boolean;
}

const COMMON = { ticket: 0, nowait: false } as const;
const DURABLE = { ...COMMON, durable: true, exclusive: false, autoDelete: false } as const;
const REFUSALS = { stored: undefined, unroutable: UNROUTABLE, refused: REFUSED } as const;

/** A session with this broker. It runs a client's operations without a socket, and is not in the list of connections. */
export class LocalSession implements ShovelSession {
  readonly ended: Promise<string>;
  isBlocked = false;
  readonly #connection: TranslatedConnection;
  readonly #channel: TranslatedChannel;
  readonly #gate: RoomGate;
  #end: (reason: string) => void = () => undefined;
  #subscription: Subscription | undefined;
  readonly #copier = new CacheCopier();
  /** The broker caches its routing by the target's identity. */
  #target: PublishMethod | undefined;

  static async open(context: ConnectionContext, login: LocalLogin): Promise<LocalSession> {
    const session = new LocalSession(context, login);
    await session.#channel.call('confirm.select', { nowait: false });
    return session;
  }

  private constructor(context: ConnectionContext, { vhost, name, owner, isMoving }: LocalLogin) {
    this.ended = new Promise((resolve) => (this.#end = resolve));
    const fail = (error: ReplyError): void => this.#end(error.replyText);
    this.#connection = new TranslatedConnection(
      {
        ...context,
        // The owner is an administrator, who could change RabbitMQ's permissions, so only the broker's access rules apply.
        access: owner === undefined ? FREE_ACCESS : rulesOnly(context.access),
        connections: new Map(),
        // A stored shovel must keep running when strict mode is turned on.
        strict: new StrictMode(false, silentLog),
      },
      {
        protocol: 'Direct 0-9-1',
        listener: 'amqp',
        transport: new Socket(),
        heartbeatSeconds: 0,
        isMoving,
        ledger: new PublishLedger(() => false),
        bufferedBytes: () => 0,
        onBackPressure: (reason) => void (this.isBlocked = reason !== undefined),
        close: fail,
      },
      {
        identity: shovelIdentity(owner),
        secret: undefined,
        mechanism: 'none',
        vhost,
        clientProperties: tableFromJson({ connection_name: name }),
      },
    );
    this.#channel = this.#connection.openChannel({
      deliver: (delivery) => this.#deliver(delivery),
      cancelled: () => this.#end('the broker cancelled the consumer'),
      closed: fail,
    });
    this.#gate = new RoomGate(this.#connection.session, (message, done) => this.#publishNow(message, done));
  }

  async countReady(queue: string): Promise<number | undefined> {
    this.#requireVhost();
    try {
      const answer = await this.#channel.call('queue.declare', {
        ...DURABLE,
        queue,
        passive: true,
        arguments: EMPTY_TABLE,
      });
      return answer?.name === 'queue.declare-ok' ? answer.args.messageCount : undefined;
    } catch (caught) {
      if (caught instanceof ReplyError && caught.code === 404) return undefined;
      throw caught;
    }
  }

  async declare(queue: string, args: Table): Promise<void> {
    await this.#channel.call('queue.declare', {
      ...DURABLE,
      queue,
      passive: false,
      arguments: tableFromJson(args),
    });
  }

  async bind(queue: string, exchange: string, routingKey: string): Promise<void> {
    await this.#channel.call('queue.bind', {
      ...COMMON,
      queue,
      exchange,
      routingKey,
      arguments: EMPTY_TABLE,
    });
  }

  async unbind(queue: string, exchange: string, routingKey: string): Promise<void> {
    await this.#channel.call('queue.unbind', {
      ticket: 0,
      queue,
      exchange,
      routingKey,
      arguments: EMPTY_TABLE,
    });
  }

  async deleteQueue(queue: string, ifEmpty: boolean): Promise<void> {
    const args: QueueDeleteArgs = { ...COMMON, queue, ifUnused: false, ifEmpty, isOwn: true };
    await this.#channel.call('queue.delete', args);
  }

  async consume(subscription: Subscription): Promise<void> {
    const { queue, consumerTag, prefetch: prefetchCount } = subscription;
    this.#subscription = subscription;
    await this.#channel.call('basic.qos', { prefetchSize: 0, prefetchCount, global: false });
    const flags = { noLocal: false, noAck: false, exclusive: false };
    await this.#channel.call('basic.consume', {
      ...COMMON,
      ...flags,
      queue,
      consumerTag,
      arguments: tableFromJson(subscription.arguments),
    });
  }

  async setFlow(active: boolean): Promise<void> {
    await this.#channel.call('channel.flow', { active });
  }

  publish(message: ShovelMessage, done: (refusal: string | undefined) => void): void {
    const plain = withPlainValue(message);
    try {
      this.#gate.publish(plain, done);
    } catch (caught) {
      done(describeError(caught));
    }
  }

  #publishNow(message: ShovelMessage, done: (refusal: string | undefined) => void): void {
    const { exchange, routingKey, properties, body } = message;
    try {
      if (!this.#requireVhost()) return;
      if (!this.#hasRoom(message)) {
        done(
          this.isBlocked ? 'the broker has a resource alarm, or a storage quota is used up' : SUBSCRIBER_FULL,
        );
        return;
      }
      if (this.#target?.args.exchange !== exchange || this.#target.args.routingKey !== routingKey)
        this.#target = { ...publishTarget(exchange, routingKey, this.#copier), isKept: true };
      const route = keptRoute(this.#connection.session.vhost, message);
      const target = route === undefined ? this.#target : { ...this.#target, route };
      this.#connection.ledger.receive(true, unansweredRefusalOf, (recorded) =>
        this.#channel.publish(recorded, { publish: target, properties, body }, (outcome) =>
          done(REFUSALS[outcome]),
        ),
      );
    } catch (caught) {
      done(describeError(caught));
    }
  }

  async close(): Promise<void> {
    this.#end('the connection was closed');
    if (this.#connection.running) this.#connection.session.endOfTick();
    await this.#connection.end();
  }

  #hasRoom(message: ShovelMessage): boolean {
    const { session } = this.#connection;
    if (!reachesBridgeQueue(session.vhost, message)) return true;
    // The earlier publishes of this tick must be in the counts.
    session.endOfTick();
    return !this.isBlocked && fitsBehindBridgeQueue(session.broker, session.vhost, message);
  }

  #deliver({ tag, content }: ChannelDelivery): void {
    const message = {
      ...decodeRoute(content.route),
      properties: bufferOf(content.properties),
      body: bufferOf(content.body),
    };
    this.#subscription?.deliver(message, () => {
      try {
        this.#channel.settle(tag, 'ack');
      } catch (caught) {
        this.#end(describeError(caught));
      }
    });
  }

  /** Ends the session if its virtual host has been deleted. */
  #requireVhost(): boolean {
    const { topology, vhost } = this.#connection.session;
    if (topology.vhosts.known(vhost.name) === vhost) return true;
    this.#end(`vhost '${vhost.name}' was deleted`);
    void this.close();
    return false;
  }
}

// Where a shovel into this broker must differ from a client, so that the broker drops nothing that it has moved.

const SUBSCRIBER_FULL = 'the queue of an MQTT subscriber is full';

function reachesBridgeQueue(vhost: Vhost, { exchange, routingKey, properties }: ShovelMessage): boolean {
  const found = vhost.exchanges.get(exchange);
  if (vhost.bridgeQueue === undefined || found === undefined) return false;
  return vhost.route(found, [routingKey], () => readable(properties)).includes(vhost.bridgeQueue.queue);
}

/** Every message that waits in the bridge queue may be for the same subscribers. */
function fitsBehindBridgeQueue(
  broker: BrokerView,
  { bridgeQueue }: Vhost,
  { routingKey, body }: ShovelMessage,
): boolean {
  const stats = bridgeQueue && broker.queueStats(bridgeQueue.queue.channel);
  if (bridgeQueue === undefined || stats === undefined) return true;
  const { bytes, messages } = contentOf(stats);
  return (
    roomIn(broker, bridgeQueue.queue.channel)?.fits(body.length) !== false &&
    bridgeQueue
      .queuesBehind(routingKey)
      .every((queue) => roomIn(broker, queue)?.fits(bytes + body.length, messages + 1) !== false)
  );
}

/** A queue that dead-letters by its messages' own keys needs those that they had in its namesake. */
function keptRoute(vhost: Vhost, { routingKey: queue, namesakeRoute }: ShovelMessage): Buffer | undefined {
  if (namesakeRoute === undefined) return undefined;
  const table = vhost.queues.get(queue)?.effective;
  if (table?.has('x-dead-letter-exchange') !== true || table.has('x-dead-letter-routing-key'))
    return undefined;
  return encodeRoute(namesakeRoute.exchange, namesakeRoute.routingKey);
}
