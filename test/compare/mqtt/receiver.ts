import type { IPublishPacket } from 'mqtt-packet';
import type { Connection } from './connection.ts';
import type { Delivery } from './deliveries.ts';
import { SHARED_TOPICS, type Ack } from './steps.ts';

const UNSPECIFIED_ERROR = 0x80;

interface Exchange {
  readonly delivery: Delivery;
  readonly packetId: number;
  /** The packet that the client has to send next, or undefined while it is the server's turn. */
  next: 'puback' | 'pubrec' | 'pubcomp' | undefined;
  /** The connection that has last had a packet of it. */
  connection: Connection;
  /** Whether its PUBLISH came over that connection. */
  isPublishedThere: boolean;
}

export interface ReceiverEvents {
  isHeld(delivery: Delivery): boolean;
  /** The client has taken a message over: with its arrival, its PUBACK or its PUBREC. */
  onAccepted(delivery: Delivery, connection: Connection): void;
  onReleased(delivery: Delivery): void;
  onFault(text: string): void;
}

export function isShared({ topic }: Delivery): boolean {
  return SHARED_TOPICS.includes(topic);
}

/** The receiver's side of QoS 1 and 2, for one session. Packet identifiers are the server's choice, so only their use is checked. */
export class Receiver {
  readonly #exchanges = new Map<number, Exchange>();
  readonly #events: ReceiverEvents;

  constructor(events: ReceiverEvents) {
    this.#events = events;
  }

  /** Whether an earlier connection has left this message unacknowledged, with this packet identifier. */
  knows(id: number, { messageId = 0 }: IPublishPacket): boolean {
    return this.#exchanges.get(messageId)?.delivery.id === id;
  }

  onPublish(connection: Connection, delivery: Delivery, packetId: number, receiveMaximum: number): void {
    if (delivery.qos === 0) {
      this.#events.onAccepted(delivery, connection);
      return;
    }
    if (this.#exchanges.get(packetId)?.connection === connection)
      this.#events.onFault(`m${delivery.id} has a packet identifier that is in use`);
    const next = delivery.qos === 1 ? 'puback' : 'pubrec';
    const exchange: Exchange = { delivery, packetId, next, connection, isPublishedThere: true };
    this.#exchanges.set(packetId, exchange);
    this.#checkLimit(connection, receiveMaximum);
    if (!this.#events.isHeld(delivery)) this.#advance(exchange);
  }

  onPubrel(connection: Connection, packetId: number, reasonCode: number, receiveMaximum: number): void {
    const exchange = this.#exchanges.get(packetId);
    if (exchange === undefined || reasonCode !== 0) {
      connection.countPubrel();
      this.#events.onFault(`a PUBREL with the reason code ${reasonCode} belongs to no message`);
      return;
    }
    if (exchange.connection === connection) connection.countPubrel();
    else exchange.isPublishedThere = false;
    exchange.connection = connection;
    exchange.next = 'pubcomp';
    this.#checkLimit(connection, receiveMaximum);
    this.#events.onReleased(exchange.delivery);
    if (!this.#events.isHeld(exchange.delivery)) this.#advance(exchange);
  }

  /** Copies of a message count as one. Shared messages are counted apart, because the servers choose different members. */
  acknowledge(connection: Connection, { count, skip = 0, refuses }: Omit<Ack, 'do' | 'client'>): void {
    const due = this.#on(connection).filter(({ next }) => next !== undefined);
    for (const shared of [false, true]) {
      const some = due.filter(({ delivery }) => isShared(delivery) === shared);
      const ids = [...new Set(some.map(({ delivery }) => delivery.id))].sort((a, b) => a - b);
      for (const id of ids.slice(skip, skip + count))
        for (const one of some) if (one.delivery.id === id) this.#advance(one, refuses);
    }
  }

  /** A message counts until its PUBCOMP, also after a reconnection [MQTT-3.3.4-9]. Only a PUBLISH has to wait for room. */
  #checkLimit(connection: Connection, receiveMaximum: number): void {
    const open = this.#on(connection);
    if (open.length > receiveMaximum && open.some(({ isPublishedThere }) => isPublishedThere))
      this.#events.onFault('the Receive Maximum is exceeded');
  }

  #on(connection: Connection): Exchange[] {
    return [...this.#exchanges.values()].filter((one) => one.connection === connection);
  }

  #advance(exchange: Exchange, refuses = false): void {
    const { connection, next, packetId, delivery } = exchange;
    if (connection.isLeaving || next === undefined) return;
    const isRefusal = refuses && connection.version === 5 && next !== 'pubcomp';
    connection.request({ cmd: next, messageId: packetId, reasonCode: isRefusal ? UNSPECIFIED_ERROR : 0 });
    if (next !== 'pubcomp') this.#events.onAccepted(delivery, connection);
    exchange.next = undefined;
    if (next !== 'pubrec' || isRefusal) this.#exchanges.delete(packetId);
  }
}
