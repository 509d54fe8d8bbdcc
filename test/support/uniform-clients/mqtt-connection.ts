/* One MQTT 5 connection of MQTT.js, whose caller acknowledges the messages. */
import { randomUUID } from 'node:crypto';
import type { Socket } from 'node:net';
import { MqttClient, type IClientOptions, type IPublishPacket } from 'mqtt';
import { generate, type Packet } from 'mqtt-packet';
import { createWebSocketStream, WebSocket } from 'ws';
import type { Delivery, Endpoint, Message } from './client.ts';
import { addressOf, defined, Inbox, Lifetime, openSocket, toBuffer, toSeconds } from './parts.ts';

export const TCP = { listener: 'mqtt', tlsListener: 'mqtts' };
export const WEB_SOCKET = { listener: 'mqtt-ws' };

const VERSION = { protocolVersion: 5 } as const;
/** MQTT.js reads nothing more until it has acknowledged a message, unless the handler fails. */
const NOT_YET = new Error('The caller acknowledges this message');

export interface MqttOptions extends IClientOptions {
  readonly isWebSocket?: boolean;
}

export interface MqttMessage extends Message {
  /** Default: 1. */
  readonly qos?: 0 | 1 | 2;
  readonly retain?: boolean;
}

export interface MqttDelivery extends Delivery {
  readonly packet: IPublishPacket;
}

export class MqttConnection {
  readonly mqtt: MqttClient;
  readonly lifetime: Lifetime;
  readonly inbox: Inbox<MqttDelivery>;
  isSessionPresent = false;
  readonly #socket: Socket;
  readonly #webSocket: WebSocket | undefined;
  /** What waits for a PUBREL, by packet identifier. */
  readonly #releases = new Map<number, () => void>();

  get isWebSocket(): boolean {
    return this.#webSocket !== undefined;
  }

  static async open(endpoint: Endpoint, options: MqttOptions, signal?: AbortSignal): Promise<MqttConnection> {
    const connection = new MqttConnection(endpoint, options, new Lifetime(signal));
    await connection.lifetime.run(() => new Promise((resolve) => connection.mqtt.once('connect', resolve)));
    return connection;
  }

  private constructor(endpoint: Endpoint, { isWebSocket, ...options }: MqttOptions, lifetime: Lifetime) {
    const { login } = endpoint;
    const transport = new Lifetime();
    // The library handles the last packets a few ticks after the socket has closed.
    transport.onEnd((reason) => setImmediate(lifetime.end, reason));
    this.lifetime = lifetime;
    this.inbox = new Inbox(lifetime);
    this.#socket = openSocket(endpoint, isWebSocket ? WEB_SOCKET : TCP, transport);
    if (isWebSocket) {
      const { host, port } = addressOf(endpoint, WEB_SOCKET);
      this.#webSocket = new WebSocket(`ws://${host}:${port}`, 'mqtt', {
        createConnection: () => this.#socket,
      });
    }
    const stream = this.#webSocket ? createWebSocketStream(this.#webSocket) : this.#socket;
    this.mqtt = new MqttClient(() => stream, {
      ...VERSION,
      clientId: randomUUID(),
      keepalive: 600,
      reconnectPeriod: 0,
      customHandleAcks: (_topic, _payload, _packet, done) => done(NOT_YET),
      ...(login && { username: login.user, password: login.token }),
      ...options,
    });
    this.mqtt.on('packetreceive', (packet) => this.#receive(packet));
    this.mqtt.on('error', (error) => {
      if (error !== NOT_YET) transport.end(error);
    });
    lifetime.onEnd(() => {
      transport.cut();
      this.mqtt.end(true);
    });
  }

  async publish(topic: string, message: MqttMessage): Promise<void> {
    const { payload, qos, retain, properties } = encodePublish(topic, message);
    await this.lifetime.run(() => this.mqtt.publishAsync(topic, payload, { qos, retain, properties }));
  }

  async subscribe(filter: string, qos: 0 | 1 | 2 = 1): Promise<void> {
    await this.lifetime.run(() => this.mqtt.subscribeAsync(filter, { qos }));
  }

  async unsubscribe(filter: string): Promise<void> {
    await this.lifetime.run(() => this.mqtt.unsubscribeAsync(filter));
  }

  /** Resolves when the broker has read all earlier packets. */
  roundTrip(): Promise<void> {
    return this.unsubscribe('none');
  }

  async ack(deliveries: readonly MqttDelivery[]): Promise<void> {
    const acknowledge = async ({ packet: { qos, messageId = 0 } }: MqttDelivery): Promise<void> => {
      if (qos > 0)
        this.mqtt.stream.write(generate({ cmd: qos === 2 ? 'pubrec' : 'puback', messageId }, VERSION));
      if (qos === 2) await new Promise<void>((resolve) => this.#releases.set(messageId, resolve));
    };
    await this.lifetime.run(() => Promise.all(deliveries.map(acknowledge)));
    await this.roundTrip();
  }

  /** Sends the last packets and the end of the connection in one piece. The library would wait for their answers. */
  async close(...last: Packet[]): Promise<void> {
    const bytes = [...last, { cmd: 'disconnect' } as const].map((packet) => generate(packet, VERSION));
    if (this.#webSocket) {
      this.#socket.cork();
      for (const one of bytes) this.#webSocket.send(one);
      this.#webSocket.close();
      this.#socket.uncork();
    } else if (this.#socket.writable) this.#socket.end(Buffer.concat(bytes));
    await new Promise((resolve) => this.lifetime.onEnd(resolve));
  }

  #receive(packet: Packet): void {
    if (packet.cmd === 'connack') {
      this.isSessionPresent = packet.sessionPresent;
      // The library would refuse a large message itself.
      delete packet.properties?.maximumPacketSize;
    } else if (packet.cmd === 'publish') this.inbox.add(decode(packet));
    else if (packet.cmd === 'pubrel') {
      this.#releases.get(packet.messageId!)?.();
      this.#releases.delete(packet.messageId!);
    } else if (packet.cmd === 'disconnect') {
      const error = new Error(`Disconnected with ${packet.reasonCode}: ${packet.properties?.reasonString}`);
      this.lifetime.end(Object.assign(error, { code: packet.reasonCode }));
    }
  }
}

/** A persistent session whose side of QoS 1 and 2 the library keeps. When a node fails or falls silent, it resumes at the next. */
export function resumingSession(
  nextNode: () => Endpoint,
  { silenceMs, ...options }: IClientOptions & { readonly silenceMs: number },
  signal: AbortSignal,
): MqttClient {
  const connect = (): Socket => {
    const lifetime = new Lifetime(signal);
    return openSocket(nextNode(), TCP, lifetime).setTimeout(silenceMs, lifetime.cut);
  };
  const client = new MqttClient(connect, {
    clean: false,
    keepalive: 0,
    resubscribe: false,
    reconnectPeriod: 30,
    reconnectOnConnackError: true,
    ...options,
  });
  signal.addEventListener('abort', () => client.end(true));
  return client.on('error', () => undefined);
}

/** The result also serves as a will. */
export function encodePublish(topic: string, message: MqttMessage) {
  const { body, attributes = {}, correlationId, qos = 1, retain = false } = message;
  const properties = defined({
    userProperties: Object.keys(attributes).length > 0 ? (attributes as Record<string, string[]>) : undefined,
    contentType: message.contentType,
    correlationData: correlationId === undefined ? undefined : Buffer.from(correlationId),
    responseTopic: message.replyTo,
    messageExpiryInterval: toSeconds(message.ttlMs),
  });
  return { cmd: 'publish', topic, payload: toBuffer(body), qos, retain, dup: false, properties } as const;
}

function decode(packet: IPublishPacket): MqttDelivery {
  const { userProperties, contentType, correlationData } = packet.properties ?? {};
  return {
    body: toBuffer(packet.payload),
    attributes: { ...userProperties },
    contentType,
    correlationId: correlationData?.toString(),
    replyTo: packet.properties?.responseTopic,
    isRedelivered: packet.dup,
    packet,
  };
}
