import type { Duplex } from 'node:stream';
import { Slice } from '../../../base/slices.ts';
import { peerTimeout } from '../../../base/peer-timeout.ts';
import { OVER_BUDGET_TEXT, type BodyClaim } from '../../../base/body-budget.ts';
import { realTime, type Timer } from '../../../base/clock.ts';
import { holderOf } from '../../../base/memory/holder.ts';
import { dropsConnection } from '../../../core/ports/faults.ts';
import type { Session, SessionContext } from '../../kit/hosting/protocol.ts';
import { needsReconnect } from '../../kit/reconnect.ts';
import { failureCauseOf, isInternalError, mqttErrorOf } from '../errors.ts';
import type { Shared } from '../shared.ts';
import { parseSubscription } from '../topics/filters.ts';
import { shareChannel, topicChannel } from '../topics/names.ts';
import { encodeConnack, encodeDisconnect } from '../wire/encode.ts';
import { withValidCharacters, Fields } from '../wire/fields.ts';
import { Framer, PacketTooLarge } from '../wire/framing.ts';
import { decodePacket, readProtocol } from '../wire/decode.ts';
import { PACKET_TYPE, type Subscribe, type Version, type Packet } from '../wire/packets.ts';
import { MqttError, REASON, protocolError } from '../wire/reasons.ts';
import { Output } from './output.ts';
import type { Peer } from './peer.ts';
import type { PeerConnection } from './peer-connection.ts';
import { Replies } from './replies.ts';
import { inputOf, type ConnectionInput, type PauseReason } from '../../../transport/net/connection-input.ts';
import { BrokerError } from '../../../core/errors.ts';
import { OPERATIONS } from '../operations/index.ts';
import { reportRefused } from '../publishing/incoming.ts';
import { reportConnectionFailure } from '../../../transport/net/connection-failures.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/** Of the CONNECT, where a login is required. */
const LOGIN_BYTES_MAX = 64 * 1024;
/** Input that is held without asking the broker's budget, and that is still read while a packet is being worked on. */
const SMALL_BYTES = 64 * 1024;
/** Time for the client to read the last packet. Closing a socket that has unread input would reset it. */
const LINGER_MS = 2000;
const JOINED_SUBSCRIBES_MAX = 500;
const REASON_LENGTH_MAX = 500;

type Operation = (peer: Peer, packet: Packet) => Promise<void> | undefined;

/** Reads the packets of one client and runs them in order. */
export class Connection implements Session, PeerConnection {
  readonly context: SessionContext;
  readonly shared: Shared;
  readonly output: Output;
  readonly replies: Replies;
  readonly #slice = new Slice();
  /** Undefined until the CONNECT has named one. */
  askedVersion: Version | undefined;
  packetBytesMax = Infinity;
  peer: Peer | undefined;
  readonly #stream: Duplex;
  readonly #input: ConnectionInput;
  readonly #framer: Framer;
  #claim: BodyClaim | undefined;
  #timer: Timer | undefined;
  #heardAt = 0;
  /** What the next packet has to wait for. */
  #heldFor: PauseReason | undefined;
  /** `gone`: the stream has ended, but packets that came before its end may be left. `ending`: no more packets are read. */
  #state: 'open' | 'gone' | 'ending' | 'closed' = 'open';

  /** `stream` is the socket, or the bytes of its WebSocket. */
  constructor(context: SessionContext, shared: Shared, stream: Duplex) {
    const { capabilities, maxBufferedBytes } = shared.config;
    const needsLogin = context.isLoginRequired || !shared.users.isEmpty;
    this.context = context;
    this.shared = shared;
    this.output = new Output(stream, maxBufferedBytes, shared.traffic);
    this.#stream = stream;
    this.#input = inputOf(stream);
    const memory = holderOf(stream);
    memory.sayWhy = (reason) => this.fail(new MqttError(REASON.quotaExceeded, reason));
    this.replies = new Replies(memory);
    this.#framer = new Framer(
      Math.min(capabilities.maxPacketSizeBytes, needsLogin ? LOGIN_BYTES_MAX : Infinity),
    );
    context.loginDeadline.start();
    eventsOf(stream).on('data', (chunk: Buffer) => this.#onData(chunk));
  }

  get version(): Version {
    return this.askedVersion ?? 4;
  }

  get isClosed(): boolean {
    return this.#state === 'closed';
  }

  get isBetweenSlices(): boolean {
    return this.#heldFor === 'time-slice';
  }

  /** For the CONNECT that has been accepted. */
  begin(peer: Peer, keepAliveSeconds: number): void {
    this.peer = peer;
    this.#framer.bytesMax = this.shared.config.capabilities.maxPacketSizeBytes;
    this.#framer.needsShortestLength = this.version === 5;
    this.#heardAt = realTime(this.context.clock).now();
    if (keepAliveSeconds > 0) this.#watch(keepAliveSeconds * 1500);
  }

  takeSubscribes(): readonly Subscribe[] {
    const framer = this.#framer;
    const packets: Subscribe[] = [];
    while (framer.nextType === PACKET_TYPE.subscribe && packets.length < JOINED_SUBSCRIBES_MAX) {
      const fields = framer.next();
      if (fields === undefined) break;
      this.shared.traffic.packetsReceived++;
      packets.push(decodePacket(framer.first, fields, this.version) as Subscribe);
    }
    return packets;
  }

  writeWithReason(encode: (reasonString?: string) => Buffer, text: string | undefined): void {
    const packet = encode(text && withValidCharacters(text.slice(0, REASON_LENGTH_MAX)));
    const fitting = packet.length > this.packetBytesMax ? encode() : packet;
    if (fitting.length <= this.packetBytesMax) this.output.write(fitting);
  }

  fail(error: unknown): void {
    if (this.isClosed) return;
    this.#state = 'closed';
    if (error !== undefined && !dropsConnection(error)) this.#sayWhy(error);
    this.output.close();
    this.peer?.roomWait?.end();
    this.#timer?.cancel();
    this.#claim?.release();
    const { socket } = this.context;
    if (!socket.destroyed) {
      this.#stream.end();
      this.#input.stopPausing();
      this.#timer = realTime(this.context.clock).after(LINGER_MS, () => socket.destroy());
    }
    if (this.peer !== undefined) this.shared.sessions.close(this.peer.session);
  }

  end(error: unknown): void {
    if (this.#state === 'ending' || this.isClosed) return;
    this.#state = 'ending';
    this.peer?.roomWait?.end();
    this.replies.finish(this.replies.begin(0), () => this.fail(error));
  }

  endDeliveries(): boolean | undefined {
    return this.#state === 'open' && this.peer !== undefined
      ? this.peer.session.deliveries?.end() === true
      : undefined;
  }

  drain(): void {
    // Acknowledgements that have already arrived still count, or their messages would be delivered again.
    if (this.#heldFor === 'time-slice') {
      this.#heldFor = undefined;
      this.#read(true);
    }
    this.end(new MqttError(REASON.serverShuttingDown, 'The broker is shutting down'));
  }

  /** A client may close right behind its last packets. Its DISCONNECT among them must still discard the will. */
  destroy(): void {
    this.output.close();
    this.context.socket.destroy();
    if (this.#state === 'open') this.#readRest();
    else if (this.#state !== 'gone') this.fail(undefined);
    if (this.isClosed) this.#timer?.cancel();
  }

  #readRest(): void {
    this.#state = 'gone';
    for (const chunk of this.#input.takeUnread()) this.#framer.push(chunk);
    if (this.#heldFor === undefined) this.#read();
  }

  describe(): ReturnType<Session['describe']> {
    const { peer } = this;
    if (peer === undefined) return { consumes: [] };
    const channels = peer.session.listSubscriptions().map((one) => {
      const { group, filter } = parseSubscription(one);
      return group === undefined ? topicChannel(filter) : shareChannel(group, filter);
    });
    const own = peer.session.hasQueue ? [peer.session.channel] : [];
    return { name: peer.clientId, library: peer.library, consumes: [...own, ...channels] };
  }

  #sayWhy(error: unknown): void {
    const { peer, askedVersion: version, context, shared } = this;
    const { reason, message } = mqttErrorOf(error, peer === undefined ? 'connack' : 'disconnect');
    if (isInternalError(error)) context.log.error('Internal error in an MQTT connection', { error });
    else context.log.debug('Closed an MQTT connection', { clientId: peer?.clientId, reason: message });
    if (reason === REASON.malformedPacket || reason === REASON.protocolError)
      shared.counters.protocol_errors_total++;
    if (peer === undefined) shared.counters.refused_connects_total++;
    const cause = version === undefined ? undefined : failureCauseOf(error, reason, peer !== undefined);
    if (cause !== undefined) reportConnectionFailure(holderOf(context.socket), { cause, reason: message });
    // MQTT.js and Mosquitto's clients give up after any refusing CONNACK, even "Server unavailable", but retry when the connection closes.
    if (reason === REASON.serverUnavailable && needsReconnect(error)) return;
    if (peer === undefined && version !== undefined)
      this.writeWithReason(
        (reasonString) => encodeConnack(version, reason, false, { reasonString }),
        message,
      );
    else if (version === 5) this.writeWithReason((text) => encodeDisconnect(reason, text), message);
  }

  #onData(chunk: Buffer): void {
    if (this.#state !== 'open') return;
    this.#heardAt = realTime(this.context.clock).now();
    this.shared.traffic.bytesReceived += chunk.length;
    this.#framer.push(chunk);
    if (this.#heldFor === undefined) this.#read();
    else if (this.#framer.heldBytes > SMALL_BYTES) this.#input.waitFor(this.#heldFor);
  }

  #read(isLastTurn = false): void {
    const framer = this.#framer;
    try {
      while (this.#state === 'open' || this.#state === 'gone') {
        if (!isLastTurn && (framer.heldBytes > 0 || this.#state === 'gone') && this.#slice.isSpent()) {
          this.#holdUntil(this.#slice.next(), 'time-slice');
          return;
        }
        const fields = framer.next();
        if (fields === undefined) {
          this.#waitForInput();
          return;
        }
        const work = dispatch(this, framer.first, fields);
        // A PUBLISH waits only for its user's quota.
        if (work !== undefined)
          this.#holdUntil(work, framer.first >> 4 === PACKET_TYPE.publish ? 'quota' : 'pending-requests');
        else if (this.replies.isFull) this.#holdUntil(this.replies.whenEmpty(), 'pending-writes');
        else if (this.#isBackedUp()) this.#holdUntil(this.output.whenWritable(), 'unread-output');
        if (this.#heldFor !== undefined) return;
      }
    } catch (error) {
      reportOversize(this, framer.first, error);
      this.end(error);
    }
  }

  #isBackedUp(): boolean {
    // Messages stop at the first limit, so only a client that does not read its acknowledgements reaches this one.
    const { maxBufferedBytes, capabilities } = this.shared.config;
    const bytesMax = maxBufferedBytes + capabilities.maxPacketSizeBytes + SMALL_BYTES;
    return this.output.waitingBytes > bytesMax;
  }

  #holdUntil(work: Promise<void>, reason: PauseReason): void {
    this.#heldFor = reason;
    if (this.#input.isPaused) this.#input.waitFor(reason);
    void work
      .catch((error: unknown) => this.end(error))
      .then(() => {
        this.#heldFor = undefined;
        this.#read();
      });
  }

  #waitForInput(): void {
    if (this.#state === 'gone') {
      this.fail(undefined);
      return;
    }
    this.#input.waitFor(undefined);
    const { heldBytes } = this.#framer;
    if (heldBytes <= SMALL_BYTES) return this.#claim?.release();
    const evict = (): void => this.end(new MqttError(REASON.serverBusy, OVER_BUDGET_TEXT));
    this.#claim ??= this.context.bodies.claim({ isPaused: false, evict });
    if (!this.#claim.hold(heldBytes)) evict();
  }

  /** Closes the connection after `limitMs` without input [MQTT-3.1.2-22], unless the broker itself has stopped reading. */
  #watch(limitMs: number): void {
    const clock = realTime(this.context.clock);
    if (this.#input.isPaused && !this.output.isCongested) this.#heardAt = clock.now();
    const leftMs = this.#heardAt + limitMs - clock.now();
    if (leftMs > 0) this.#timer = peerTimeout(clock, leftMs, () => this.#watch(limitMs));
    else {
      this.shared.counters.keep_alive_timeouts_total++;
      this.fail(
        new MqttError(REASON.keepAliveTimeout, 'Nothing arrived for one and a half keep-alive intervals'),
      );
    }
  }
}

/** Decodes a packet and runs its operation. If that returns a promise, the next packet waits for it. */
function dispatch(connection: Connection, first: number, fields: Fields): Promise<void> | undefined {
  const { peer } = connection;
  connection.shared.traffic.packetsReceived++;
  if (peer === undefined) noteVersion(connection, first, fields);
  else if (first >> 4 === PACKET_TYPE.connect) throw protocolError('A connection can have only one CONNECT');
  const packet = decodePacket(first, fields, connection.version);
  if (packet.type === 'connect') return OPERATIONS.connect(connection, packet);
  return (OPERATIONS[packet.type] as Operation)(peer as Peer, packet);
}

/** The version decides the form of a refusal, so it is read before the rest of the CONNECT is checked. */
function noteVersion(connection: Connection, first: number, { bytes, at, end }: Fields): void {
  if (first >> 4 !== PACKET_TYPE.connect) throw protocolError('The first packet must be a CONNECT');
  try {
    connection.askedVersion = readProtocol(new Fields(bytes, at, end)).version;
  } catch (error) {
    if (error instanceof MqttError && error.reason === REASON.unsupportedProtocolVersion)
      connection.askedVersion = 4;
    throw error;
  }
}

/** If the error is about a packet that is too large: traces the beginning of a PUBLISH, and reads the version of a CONNECT. */
function reportOversize(connection: Connection, first: number, error: unknown): void {
  if (!(error instanceof PacketTooLarge)) return;
  const { peer, version } = connection;
  try {
    if (peer === undefined) {
      noteVersion(connection, first, error.beginning);
      return;
    }
    const packet = decodePacket(first, error.beginning, version);
    if (packet.type !== 'publish') return;
    const refusal = new BrokerError(
      'limit',
      `${error.message} (CONNECTORS_MQTT_CAPABILITIES_MAX_PACKET_SIZE_BYTES)`,
    );
    reportRefused(
      peer,
      { ...packet, topic: peer.topicOf(packet), forwarded: packet.properties.forwarded, expiresAt: 0 },
      refusal,
    );
  } catch {
    // Too little of the packet has arrived to say what it is.
  }
}
