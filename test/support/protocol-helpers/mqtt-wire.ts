import { once } from 'node:events';
import type { IConnackPacket, IConnectPacket, IPublishPacket, ISubscription, Packet } from 'mqtt-packet';
import { expect, onTestFinished } from 'vitest';
import { MqttSocket } from './mqtt-socket.ts';

let ids = 0;

/** A name that no other test of the process uses, for a client id or a topic. */
export const unique = (word: string): string => `${word}-${++ids}`;

/** An MQTT client that sends only what it is told to. */
export class RawMqtt extends MqttSocket {
  connack: IConnackPacket | undefined;
  readonly #packets: Packet[] = [];
  #wake: (() => void) | undefined;
  #lastId = 1000;

  /** It is closed at the end of the test. */
  constructor(port: number, version = 5) {
    super(port, version);
    this.socket.on('close', () => this.#wake?.());
    onTestFinished(() => void this.socket.destroy());
  }

  /** Resolves with the client when the CONNACK has come, whatever it says. */
  static async open(port: number, options: Partial<IConnectPacket> = {}): Promise<RawMqtt> {
    const { protocolVersion = 5 } = options;
    const client = new RawMqtt(port, protocolVersion);
    await once(client.socket, 'connect');
    client.send({
      cmd: 'connect',
      clientId: unique('client'),
      clean: true,
      keepalive: 0,
      protocolVersion,
      ...options,
    });
    client.connack = (await client.next()) as IConnackPacket;
    return client;
  }

  protected onPackets(packets: readonly Packet[]): void {
    for (const packet of packets) this.#packets.push(packet);
    this.#wake?.();
  }

  /** The next packet, or undefined when the connection has closed. */
  async next(): Promise<Packet | undefined> {
    while (this.#packets.length === 0 && !this.socket.closed)
      await new Promise<void>((resolve) => (this.#wake = resolve));
    return this.#packets.shift();
  }

  /** Checks the next packet. Its payload is compared as text. */
  async expect(expected: object): Promise<IPublishPacket> {
    const packet = await this.next();
    expect(packet?.cmd === 'publish' ? { ...packet, payload: String(packet.payload) } : packet).toMatchObject(
      expected,
    );
    return packet as IPublishPacket;
  }

  /** Sends a request that waits for everything before it, and returns the packets that came before its answer. */
  async rest(): Promise<readonly Packet[]> {
    const packets: Packet[] = [];
    this.send({ cmd: 'unsubscribe', messageId: ++this.#lastId, unsubscriptions: ['none'] });
    for (let packet; (packet = await this.next())?.cmd !== 'unsuback';) {
      if (packet === undefined) throw new Error('The connection closed');
      packets.push(packet);
    }
    return packets;
  }

  /** Resolves with the SUBACK's reason code. */
  async subscribe(
    topic: string,
    options: Partial<ISubscription> = {},
    subscriptionIdentifier?: number,
  ): Promise<unknown> {
    const properties = subscriptionIdentifier === undefined ? {} : { properties: { subscriptionIdentifier } };
    this.send({
      cmd: 'subscribe',
      messageId: ++this.#lastId,
      subscriptions: [{ topic, qos: 1, ...options }],
      ...properties,
    });
    return ((await this.expect({ cmd: 'suback' })) as unknown as { granted: unknown[] }).granted[0];
  }

  publishOf(topic: string, payload: string | Buffer, options: Partial<IPublishPacket> = {}): IPublishPacket {
    return {
      cmd: 'publish',
      topic,
      payload,
      qos: 1,
      dup: false,
      retain: false,
      messageId: ++this.#lastId,
      ...options,
    };
  }

  /** Completes the exchange of a publish, with QoS 1 by default. Resolves with the reason code of the first acknowledgement. */
  async publish(
    topic: string,
    payload: string | Buffer,
    options: Partial<IPublishPacket> = {},
  ): Promise<number> {
    const packet = this.publishOf(topic, payload, options);
    const { qos, messageId = 0 } = packet;
    this.send(packet);
    if (qos === 0) return (await this.rest()).length;
    const answer = (await this.expect({ cmd: qos === 1 ? 'puback' : 'pubrec', messageId })) as {
      reasonCode?: number;
    };
    const { reasonCode = 0 } = answer;
    if (qos === 1 || reasonCode >= 0x80) return reasonCode;
    this.send({ cmd: 'pubrel', messageId });
    await this.expect({ cmd: 'pubcomp', messageId });
    return reasonCode;
  }

  /** Checks the next message and acknowledges it. */
  async receive(expected: object): Promise<IPublishPacket> {
    const packet = await this.expect({ cmd: 'publish', ...expected });
    const { qos, messageId = 0 } = packet;
    if (qos > 0) this.send({ cmd: qos === 1 ? 'puback' : 'pubrec', messageId });
    if (qos < 2) return packet;
    await this.expect({ cmd: 'pubrel', messageId });
    this.send({ cmd: 'pubcomp', messageId });
    return packet;
  }

  /** Resolves when the broker has closed the connection. */
  async disconnect(options: object = {}): Promise<void> {
    this.send({ cmd: 'disconnect', ...options });
    await this.closed;
  }

  /** Ends the connection without a DISCONNECT, and resolves when the broker has seen that. */
  async drop(): Promise<void> {
    this.send(Buffer.of(0, 0));
    await this.closed;
  }
}

/** The options of a CONNECT that resumes a session or begins a persistent one. */
export function persistent(
  clientId: string,
  properties: IConnectPacket['properties'] = {},
): Partial<IConnectPacket> {
  return { clientId, clean: false, properties: { sessionExpiryInterval: 3600, ...properties } };
}
