import type { IConnectPacket, IPublishPacket, Packet } from 'mqtt-packet';
import type { SessionOptions } from '../suite.ts';
import type { Connect, Disconnect, Duration, Message, Subscribe } from './steps.ts';

export const LONG_SECONDS = 3600;
const WITH_WILL = 0x04;

/** Builds the packets of one run, whose names and times are its own. */
export class Packets {
  readonly shortSeconds: number;
  readonly #name: string;

  constructor({ name, isSlow }: SessionOptions) {
    this.#name = name;
    this.shortSeconds = isSlow ? 4 : 1;
  }

  /**
   * The run's name is the second level, so that the first can be a wildcard or begin with `$`. Shared topics get another name, which no
   * other filter matches. They cannot begin with `$`, because Mosquitto's shared subscriptions never match such a topic.
   */
  qualify(name: string): string {
    const isShared = /^(\$share|s)\//.test(name);
    return name.replace(/^(\$share\/\w+\/)?[^/]*/, `$&/${this.#name}${isShared ? 's' : ''}`);
  }

  unqualify(topic: string): string {
    return topic.replace(new RegExp(`/${this.#name}s?`), '');
  }

  connect({ client, version, clean = false, expiry, receiveMaximum, will }: Connect): IConnectPacket {
    const packet: IConnectPacket = {
      cmd: 'connect',
      clientId: this.#name + client,
      protocolVersion: version,
      clean,
      keepalive: 0,
      properties: {
        ...(expiry && { sessionExpiryInterval: this.#seconds(expiry) }),
        ...(receiveMaximum !== undefined && { receiveMaximum }),
      },
    };
    if (will === undefined) return packet;
    const { topic, payload, qos, retain, properties } = this.publish(will, 0);
    const delay = will.delay && { willDelayInterval: this.#seconds(will.delay) };
    return { ...packet, will: { topic, payload, qos, retain, properties: { ...properties, ...delay } } };
  }

  disconnect({ how }: Disconnect, expiry: Disconnect['expiry']): Packet {
    const properties = expiry && { properties: { sessionExpiryInterval: this.#seconds(expiry) } };
    return { cmd: 'disconnect', reasonCode: how === 'with-will' ? WITH_WILL : 0, ...properties };
  }

  publish(
    { id, padding = 0, topic, qos, retain = false, expiry, hasProperties }: Message,
    messageId: number,
  ): IPublishPacket {
    const properties = {
      ...(expiry && { messageExpiryInterval: this.#seconds(expiry) }),
      ...(hasProperties && {
        payloadFormatIndicator: true,
        contentType: 'text/plain',
        responseTopic: 'reply',
        correlationData: Buffer.of(0, id % 256),
        userProperties: { z: ['2', '1'], a: String(id) },
      }),
    };
    const payload = id === 0 ? '' : `m${id}${'.'.repeat(padding)}`;
    return {
      cmd: 'publish',
      topic: this.qualify(topic),
      payload,
      qos,
      retain,
      dup: false,
      messageId,
      properties,
    };
  }

  subscribe({ filters, id }: Subscribe, messageId: number): Packet {
    const subscriptions = filters.map((one) => ({
      topic: this.qualify(one.filter),
      qos: one.qos,
      nl: one.noLocal ?? false,
      rap: one.retainAsPublished ?? false,
      rh: one.retainHandling ?? 0,
    }));
    const properties = id !== undefined && { properties: { subscriptionIdentifier: id } };
    return { cmd: 'subscribe', messageId, subscriptions, ...properties };
  }

  #seconds(duration: Duration | 'none'): number {
    return { none: 0, short: this.shortSeconds, long: LONG_SECONDS }[duration];
  }
}
