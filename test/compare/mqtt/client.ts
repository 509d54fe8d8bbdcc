import type { IPublishPacket, Packet } from 'mqtt-packet';
import type { Endpoint } from '../../support/uniform-clients/client.ts';
import type { View } from '../suite.ts';
import type { Books } from './books.ts';
import { Connection, FIRST_FAILURE } from './connection.ts';
import { viewOfDeliveries, type Delivery } from './deliveries.ts';
import type { Packets } from './packets.ts';
import { isShared, Receiver } from './receiver.ts';
import type { Shares } from './shares.ts';
import type { ClientState } from './state.ts';
import { OVERLAPPING, UNRELEASED_TOPIC, type Connect, type Message, type Step } from './steps.ts';

const UNSEEN_PACKET_ID = 0xffff;

/** What the clients of a session have in common. */
export interface Surroundings {
  readonly packets: Packets;
  readonly shares: Shares;
  readonly books: Books | undefined;
  nextEndpoint(): Endpoint;
  describeExpiry(id: number, seconds: number | undefined): Delivery['expiry'];
  onUnreleased(event: 'delivered' | 'completed', id: number): void;
  onArrival(): void;
  onFault(text: string): void;
}

/** One client id, with its connections one after the other. */
export class Client {
  connection: Connection | undefined;
  readonly #name: string;
  readonly #state: ClientState;
  readonly #around: Surroundings;
  #receiver: Receiver;
  /** By packet identifier, the QoS 2 messages whose PUBREL is held back. */
  readonly #unreleased = new Map<number, { readonly message: Message; sentOn: Connection }>();
  /** By packet identifier, what it has published in this step. */
  readonly #published = new Map<number, number>();
  #seen = { answers: [] as string[], deliveries: [] as Delivery[], pubrels: [] as string[] };
  #shown = { deliveries: 0, pubrels: 0 };
  #lastPacketId = 0;

  constructor(name: string, state: ClientState, around: Surroundings) {
    this.#name = name;
    this.#state = state;
    this.#around = around;
    this.#receiver = this.#newReceiver();
  }

  /** What has arrived since the last view stays for the next. */
  forget(): void {
    const { deliveries, pubrels } = this.#seen;
    this.#seen = {
      answers: [],
      deliveries: deliveries.slice(this.#shown.deliveries),
      pubrels: pubrels.slice(this.#shown.pubrels),
    };
    this.#shown = { deliveries: 0, pubrels: 0 };
    this.#published.clear();
    // Identifiers are used again as soon as they are free, which shows a server that has not forgotten one.
    this.#lastPacketId = 0;
  }

  view(): View {
    const { answers, deliveries, pubrels } = this.#seen;
    this.#shown = { deliveries: deliveries.length, pubrels: pubrels.length };
    return {
      [`${this.#name} was answered`]: [...answers],
      [`${this.#name} got PUBREL`]: pubrels.toSorted(),
      ...(deliveries.length > 0 && viewOfDeliveries(this.#name, deliveries)),
    };
  }

  async connect(step: Connect): Promise<boolean> {
    const earlier = this.connection;
    const endpoint = this.#around.nextEndpoint();
    const connection: Connection = new Connection(endpoint, step.version, (packet) =>
      this.#onPacket(connection, packet, step),
    );
    this.connection = connection;
    const login = endpoint.login && {
      username: endpoint.login.user,
      password: Buffer.from(endpoint.login.token),
    };
    connection.request({ ...this.#around.packets.connect(step), ...login });
    const isInTime = (await connection.answered()) && (await earlier?.ended()) !== false;
    earlier?.socket.destroy();
    return isInTime;
  }

  async leave(messages: readonly Message[], disconnect: Packet | undefined): Promise<boolean> {
    const connection = this.connection!;
    this.connection = undefined;
    const last = messages.map((message) => this.#publishPacket(message));
    const isInTime = await connection.leave(...last, ...(disconnect ? [disconnect] : []));
    connection.socket.destroy();
    return isInTime;
  }

  /** Sends the packets of a step that keeps the connection. */
  send(step: Step): void {
    const { connection } = this;
    const { packets } = this.#around;
    if (connection === undefined) return;
    if (step.do === 'publish') connection.request(...step.messages.map((one) => this.#publishPacket(one)));
    else if (step.do === 'subscribe') connection.request(packets.subscribe(step, this.#nextPacketId()));
    else if (step.do === 'unsubscribe') {
      const unsubscriptions = step.filters.map((filter) => packets.qualify(filter));
      connection.request({ cmd: 'unsubscribe', messageId: this.#nextPacketId(), unsubscriptions });
    } else if (step.do === 'ack') this.#receiver.acknowledge(connection, step);
    else if (step.do === 'flow') this.#receiver.acknowledge(connection, { count: Infinity });
    else if (step.do === 'begin') {
      const message: Message = { id: step.id, topic: UNRELEASED_TOPIC, qos: 2 };
      const packet = this.#publishPacket(message);
      this.#unreleased.set(packet.messageId!, { message, sentOn: connection });
      connection.request(packet);
    } else if (step.do === 'release') this.#release(connection, step.repeats === true);
  }

  /** Publishes a message whose acknowledgement is in no view. */
  store(message: Message): void {
    this.connection?.request(this.#around.packets.publish(message, UNSEEN_PACKET_ID));
  }

  #release(connection: Connection, repeats: boolean): void {
    for (const [messageId, { message, sentOn }] of this.#unreleased) {
      this.#published.set(messageId, message.id);
      this.#around.onUnreleased('completed', message.id);
      if (repeats && sentOn !== connection)
        connection.request({ ...this.#around.packets.publish(message, messageId), dup: true });
      else connection.request({ cmd: 'pubrel', messageId });
    }
    this.#unreleased.clear();
  }

  #nextPacketId(): number {
    do this.#lastPacketId++;
    while (this.#unreleased.has(this.#lastPacketId));
    return this.#lastPacketId;
  }

  #publishPacket(message: Message): IPublishPacket {
    const packetId = this.#nextPacketId();
    this.#published.set(packetId, message.id);
    this.#around.books?.publishing(this.#name, message);
    return this.#around.packets.publish(message, packetId);
  }

  #newReceiver(): Receiver {
    const { shares, books } = this.#around;
    return new Receiver({
      isHeld: (delivery) => this.#state.isHolding && this.#mayHold(delivery),
      onAccepted: (delivery, connection) => {
        if (isShared(delivery)) shares.onAccepted(delivery);
        const onRead = books?.accepting(delivery);
        if (onRead) connection.whenRead(() => connection === this.connection && onRead());
      },
      onReleased: (delivery) => {
        if (!isShared(delivery) && delivery.topic !== UNRELEASED_TOPIC)
          this.#seen.pubrels.push(`m${delivery.id} on ${delivery.topic}`);
      },
      onFault: (text) => this.#around.onFault(`${this.#name}: ${text}`),
    });
  }

  /**
   * Empty messages cannot be told apart, and neither can the copies of a retained message for overlapping filters. Which retained messages
   * fill a Receive Maximum first is the server's choice.
   */
  #mayHold({ id, retain }: Delivery): boolean {
    const isLimited = this.#state.connection?.receiveMaximum !== undefined;
    return id !== 0 && !(retain && (isLimited || this.#name === OVERLAPPING));
  }

  #onPacket(connection: Connection, packet: Packet, options: Connect): void {
    if (connection.isLeaving || packet.cmd === 'pingresp') return;
    const { messageId = 0 } = packet;
    if (packet.cmd === 'puback' && messageId === UNSEEN_PACKET_ID) return;
    const code = (packet as { reasonCode?: number }).reasonCode ?? 0;
    const note = (line: string): void => void this.#seen.answers.push(`${packet.cmd} ${line}`);
    if (packet.cmd === 'publish') this.#onPublish(connection, packet, options);
    else if (packet.cmd === 'pubrel')
      this.#receiver.onPubrel(connection, messageId, code, options.receiveMaximum ?? Infinity);
    else if (packet.cmd === 'suback' || packet.cmd === 'unsuback') note(JSON.stringify(packet.granted));
    // The DISCONNECT of a take-over comes over another connection, so it has no order with the CONNACK.
    else if (packet.cmd === 'disconnect') this.#seen.answers.unshift(`disconnect ${code}`);
    else if (packet.cmd === 'connack') {
      note(`${packet.returnCode ?? code}, session present: ${packet.sessionPresent}`);
      if (packet.sessionPresent) return;
      this.#around.books?.begun(this.#name);
      this.#receiver = this.#newReceiver();
      this.#unreleased.clear();
    } else {
      const id = this.#published.get(messageId);
      note(`${code} for m${id}`);
      if (id !== undefined && code < FIRST_FAILURE) this.#around.books?.confirmed(id);
      if (packet.cmd === 'pubrec' && !this.#unreleased.has(messageId))
        connection.request({ cmd: 'pubrel', messageId });
    }
  }

  #onPublish(connection: Connection, packet: IPublishPacket, { receiveMaximum = Infinity }: Connect): void {
    const { subscriptionIdentifier, messageExpiryInterval, ...others } = packet.properties ?? {};
    const [, name = '', padding = ''] = /^([^.]*)(\.*)$/.exec(String(packet.payload)) ?? ['', 'damaged'];
    const id = Number(name.slice(1));
    const properties = Object.entries(others).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
    if (padding !== '') properties.push(`padding=${padding.length}`);
    const delivery: Delivery = {
      id,
      topic: this.#around.packets.unqualify(packet.topic),
      qos: packet.qos,
      retain: packet.retain || undefined,
      dup: packet.dup || undefined,
      samePacketId: this.#receiver.knows(id, packet) || undefined,
      subscriptionIds:
        subscriptionIdentifier === undefined
          ? undefined
          : [subscriptionIdentifier].flat().sort((a, b) => a - b),
      expiry: this.#around.describeExpiry(id, messageExpiryInterval),
      properties: properties.sort().join(' ').replaceAll('"', '') || undefined,
    };
    this.#around.onArrival();
    if (connection === this.connection) this.#around.books?.arrived(this.#name, delivery);
    else this.#around.books?.arrivedLate(delivery, this.#name);
    if (isShared(delivery)) this.#around.shares.onArrival(this.#name, delivery);
    else if (delivery.topic === UNRELEASED_TOPIC) this.#around.onUnreleased('delivered', id);
    else this.#seen.deliveries.push(delivery);
    this.#receiver.onPublish(connection, delivery, packet.messageId ?? 0, receiveMaximum);
  }
}
