/* MQTT 5, with MQTT.js. A queue is a persistent session or a shared subscription, and each consumer has its own connection. */
import { setMaxListeners } from 'node:events';
import {
  PREFETCH,
  type Client,
  type ConsumeOptions,
  type Consumer,
  type Endpoint,
  type Protocol,
} from './client.ts';
import {
  MqttConnection,
  TCP,
  WEB_SOCKET,
  type MqttDelivery,
  type MqttMessage,
  type MqttOptions,
} from './mqtt-connection.ts';

const NEVER_EXPIRES = 0xffff_ffff;

const RETRYABLE_CODES = Object.values({
  implementationSpecificError: 0x83,
  serverUnavailable: 0x88,
  serverBusy: 0x89,
  serverShuttingDown: 0x8b,
  // A CONNECT that was delayed can replace a later one.
  sessionTakenOver: 0x8e,
});

const sharedFilter = (name: string): string => `$share/${name}/${name}`;

export function persistent(
  clientId: string,
  receiveMaximum = 1,
  sessionExpiryInterval = NEVER_EXPIRES,
): MqttOptions {
  return { clientId, clean: false, properties: { sessionExpiryInterval, receiveMaximum } };
}

/** The session `name` subscribes to `name/#`, and a message's key is the rest of its topic. */
class SessionClient implements Client {
  /** The connection that publishes. */
  readonly connection: MqttConnection;
  readonly #endpoint: Endpoint;
  readonly #others = new Set<MqttConnection>();
  readonly #ended = new AbortController();

  constructor(endpoint: Endpoint, connection: MqttConnection) {
    this.#endpoint = endpoint;
    this.connection = connection;
    setMaxListeners(0, this.#ended.signal);
    connection.lifetime.onEnd((reason) => this.#ended.abort(reason));
  }

  /** A further connection, which ends with the client at the latest. */
  async open(options: MqttOptions = {}): Promise<MqttConnection> {
    const connection = await MqttConnection.open(
      this.#endpoint,
      { isWebSocket: this.connection.isWebSocket, ...options },
      this.#ended.signal,
    );
    this.#others.add(connection);
    connection.lifetime.onEnd(() => this.#others.delete(connection));
    return connection;
  }

  async create(name: string): Promise<void> {
    const session = await this.open(persistent(name));
    await session.subscribe(`${name}/#`, 2).finally(() => session.close());
  }

  async remove(name: string): Promise<void> {
    await (await this.open({ clientId: name })).close();
  }

  async send(name: string, messages: readonly MqttMessage[]): Promise<void> {
    await Promise.all(
      messages.map((one) => this.connection.publish(one.key ? `${name}/${one.key}` : name, one)),
    );
  }

  consume(
    name: string,
    {
      prefetch = PREFETCH,
      expirySeconds,
    }: ConsumeOptions & { readonly expirySeconds?: number | undefined } = {},
  ): Promise<Consumer<MqttDelivery>> {
    return this.#consumeOn(() => this.open(persistent(name, Math.max(prefetch, 1), expirySeconds)));
  }

  /** Consumes in a session that ends with its connection. */
  subscribe(filter: string): Promise<Consumer<MqttDelivery>> {
    return this.#consumeOn(async () => {
      const session = await this.open();
      await session.subscribe(filter);
      return session;
    });
  }

  /** Only the end of a connection returns a message, so `release` returns all that are unsettled. */
  async #consumeOn(resume: () => Promise<MqttConnection>): Promise<Consumer<MqttDelivery>> {
    let session = await resume();
    return {
      take: (max, waitMs) => session.inbox.take(max, waitMs),
      untaken: () => session.inbox.untaken(),
      ack: (deliveries) => session.ack(deliveries),
      async release() {
        await session.close();
        session = await resume();
      },
    };
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#others, (connection) => connection.close()));
    await this.connection.close();
  }

  cut(): void {
    this.connection.lifetime.cut();
  }
}

/** The connections that hold a message of a shared subscription. They are its members, so any client's `remove` ends them. */
const holders = new Map<MqttDelivery, MqttConnection>();

/** A persistent session keeps `$share/name/name` in existence. A consumer joins it for one message at a time. */
class SharedClient extends SessionClient {
  override async create(name: string): Promise<void> {
    const keeper = await this.open(persistent(`${name}-keeper`));
    await keeper.subscribe(sharedFilter(name)).finally(() => keeper.close());
  }

  override async remove(name: string): Promise<void> {
    await super.remove(`${name}-keeper`);
    for (const [{ packet }, member] of holders) if (packet.topic === name) await member.close();
  }

  override async send(name: string, messages: readonly MqttMessage[]): Promise<void> {
    await Promise.all(messages.map((message) => this.connection.publish(name, message)));
  }

  override async consume(name: string): Promise<Consumer<MqttDelivery>> {
    return {
      take: async (_max, waitMs) => {
        const member = await this.open({ properties: { receiveMaximum: 1 } });
        await member.subscribe(sharedFilter(name));
        await member.roundTrip();
        const [delivery] = await member.inbox.take(1, waitMs);
        if (delivery === undefined) return member.close().then(() => []);
        holders.set(delivery, member);
        member.lifetime.onEnd(() => holders.delete(delivery));
        return [delivery];
      },
      async ack(deliveries) {
        for (const delivery of deliveries) {
          const member = holders.get(delivery);
          if (member === undefined) throw new Error('The connection that held the message has closed');
          // The next message must not come to this connection.
          await member.unsubscribe(sharedFilter(name));
          await member.ack([delivery]);
          await member.close();
        }
      },
      async release(deliveries) {
        for (const delivery of deliveries) await holders.get(delivery)?.close();
      },
    };
  }
}

export const mqtt: Protocol<SessionClient> = {
  name: 'MQTT',
  ...TCP,
  guarantees: { order: 'strict', deduplicatesMs: 0, ack: 'unanswered', hasLease: false },
  channelOf: (name) => `mqtt.~session.${name}`,
  connect: async (endpoint, signal) =>
    new SessionClient(endpoint, await MqttConnection.open(endpoint, {}, signal)),
  isRetryable(error) {
    const { code } = error as { code?: unknown };
    return typeof code !== 'number' || RETRYABLE_CODES.includes(code);
  },
};

export const mqttWs: Protocol<SessionClient> = {
  ...mqtt,
  name: `${mqtt.name}-ws`,
  listener: WEB_SOCKET.listener,
  tlsListener: WEB_SOCKET.listener,
  connect: async (endpoint, signal) =>
    new SessionClient(endpoint, await MqttConnection.open(endpoint, { isWebSocket: true }, signal)),
};

export const mqttShared: Protocol<SessionClient> = {
  ...mqtt,
  name: 'MQTT shared subscription',
  guarantees: { ...mqtt.guarantees, order: 'none' },
  channelOf: (name) => `mqtt.~share.${name}~${name}`,
  connect: async (endpoint, signal) =>
    new SharedClient(endpoint, await MqttConnection.open(endpoint, {}, signal)),
};
