import type { Drop } from '../../../core/drop-reasons.ts';
import type { ConsumerConnection } from '../../../core/ports/observer.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import type { PublishGrant } from '../../../core/access/grants.ts';
import { connectionOf } from '../../../transport/net/consumer-connection.ts';
import type { DirectCopy } from '../publishing/copies.ts';
import type { Link } from '../sessions/link.ts';
import type { MqttSession } from '../sessions/session.ts';
import { topicChannel } from '../topics/names.ts';
import { encodeAcknowledgement, encodePublish, type OutgoingPublish } from '../wire/encode.ts';
import type { Acknowledgement, Connect, Publish } from '../wire/packets.ts';
import { MqttError, protocolError, REASON } from '../wire/reasons.ts';
import type { PeerConnection } from './peer-connection.ts';
import type { RoomWait } from '../../../transport/publishes/room-wait.ts';
import { PublishLedger } from '../../../transport/publishes/publish-ledger.ts';

const TOO_SLOW: Drop = {
  dropReason: 'slow-subscriber',
  reason:
    'the client reads too slowly, and QoS 0 messages are not queued (CONNECTORS_MQTT_MAX_BUFFERED_BYTES)',
};
const TOO_LARGE: Drop = {
  dropReason: 'undeliverable',
  reason: "the packet would exceed the client's Maximum Packet Size",
};
const VERSION_NAMES = { 3: 'MQTT 3.1', 4: 'MQTT 3.1.1', 5: 'MQTT 5' };
/** A longer topic gets no alias, because the connection would have to remember it. */
const ALIASED_LENGTH_MAX = 1024;

/** No account has the memory of a remembered topic. */
const REMEMBERED_TOPIC_LENGTH_MAX = 256;

/** A client whose CONNECT has been accepted, with what it has asked for. */
export class Peer implements Link {
  readonly connection: PeerConnection;
  readonly session: MqttSession;
  /** As the client knows it. Its session's id may also name the user. */
  readonly clientId: string;
  readonly client: ProtocolClient;
  readonly receiveMaximum: number;
  readonly isBridge: boolean;
  readonly publishes = new PublishLedger(() => this.connection.isBetweenSlices);
  /** Made by the first publish that may have to wait. */
  roomWait: RoomWait | undefined;
  readonly #wantsProblems: boolean;
  readonly #aliasesMax: number;
  /** Topic aliases last as long as the connection, and each direction has its own. */
  #sentAliases: Map<string, number> | undefined;
  #receivedAliases: Map<number, string> | undefined;
  /** The topics that the client was last allowed to read and to write. Most clients use the same one again and again. */
  #readTopic: string | undefined;
  #written: { readonly topic: string; readonly grant: PublishGrant } | undefined;
  #rightsVersion = 0;

  constructor(
    connection: PeerConnection,
    session: MqttSession,
    client: ProtocolClient,
    { clientId, properties, isBridge }: Connect,
  ) {
    const { maxInflight, topicAliasMaximum } = connection.shared.config.capabilities;
    this.connection = connection;
    this.session = session;
    this.clientId = clientId || session.clientId;
    this.client = client;
    this.receiveMaximum = Math.min(properties.receiveMaximum ?? Infinity, maxInflight);
    this.isBridge = isBridge;
    this.#wantsProblems = properties.requestProblemInformation !== 0;
    this.#aliasesMax = Math.min(properties.topicAliasMaximum ?? 0, topicAliasMaximum);
  }

  get library(): string {
    return VERSION_NAMES[this.connection.version] + (this.isBridge ? ' bridge' : '');
  }

  get isCongested(): boolean {
    return this.connection.output.isCongested;
  }

  whenWritable(): Promise<void> {
    return this.connection.output.whenWritable();
  }

  get hasReplayRoom(): boolean {
    return this.connection.output.hasReplayRoom;
  }

  whenReplayRoom(): Promise<void> {
    return this.connection.output.whenReplayRoom();
  }

  mayRead(topic: string): boolean {
    if (!this.connection.shared.hasRules) return true;
    this.#forgetChangedRights();
    if (topic === this.#readTopic) return true;
    if (!this.client.may({ kind: 'queue', access: 'read', channel: topicChannel(topic) })) return false;
    if (topic.length <= REMEMBERED_TOPIC_LENGTH_MAX) this.#readTopic = topic;
    return true;
  }

  /** Throws AccessDenied unless the client may publish to the topic. */
  grantTo(topic: string): PublishGrant {
    this.#forgetChangedRights();
    if (topic === this.#written?.topic) return this.#written.grant;
    const grant = this.connection.shared.publisher.grantTo(this.client, topic);
    if (topic.length <= REMEMBERED_TOPIC_LENGTH_MAX) this.#written = { topic, grant };
    return grant;
  }

  #forgetChangedRights(): void {
    const version = this.connection.shared.rightsVersion();
    if (version === this.#rightsVersion) return;
    this.#rightsVersion = version;
    this.#readTopic = undefined;
    this.#written = undefined;
  }

  sendDirect(copy: DirectCopy, retain: boolean, subscriptionIds: readonly number[]): Drop | undefined {
    if (this.isCongested) return this.#noteTooSlow();
    if (this.#aliasesMax > 0 || subscriptionIds.length > 0)
      return this.send(copy.publishOf(retain, subscriptionIds));
    return this.#write(copy.packetOf(this.connection.version, retain), copy.message);
  }

  send(publish: OutgoingPublish): Drop | undefined {
    const { version } = this.connection;
    const { topic } = publish;
    if (this.#aliasesMax === 0 || topic.length > ALIASED_LENGTH_MAX)
      return this.#write(encodePublish(version, publish), publish);
    const aliases = (this.#sentAliases ??= new Map<string, number>());
    const known = aliases.get(topic);
    const alias = known ?? (aliases.size < this.#aliasesMax ? aliases.size + 1 : 0);
    const refusal = this.#write(encodePublish(version, publish, alias, known !== undefined), publish);
    if (refusal !== undefined)
      return alias === 0 ? refusal : this.#write(encodePublish(version, publish), publish);
    if (alias > 0) aliases.set(topic, alias);
    return undefined;
  }

  acknowledge(type: Acknowledgement['type'], packetId: number, reason?: number): void {
    this.connection.output.write(encodeAcknowledgement(this.connection.version, type, packetId, reason));
  }

  /** Writes a packet that may have a reason string, which the client can decline [MQTT-3.1.2-29]. */
  answer(encode: (reasonString?: string) => Buffer, text: string | undefined): void {
    this.connection.writeWithReason(encode, this.#wantsProblems ? text : undefined);
  }

  /** The topic of a PUBLISH from the client, which may set an alias or use one (section 3.3.2.3.4). */
  topicOf({ topic, properties: { topicAlias } }: Publish): string {
    if (topicAlias === undefined) return topic;
    const { topicAliasMaximum } = this.connection.shared.config.capabilities;
    if (topicAlias === 0 || topicAlias > topicAliasMaximum)
      throw new MqttError(
        REASON.topicAliasInvalid,
        `A topic alias must be between 1 and ${topicAliasMaximum}`,
      );
    const aliases = (this.#receivedAliases ??= new Map<number, string>());
    const named = topic === '' ? aliases.get(topicAlias) : topic;
    if (named === undefined) throw protocolError(`The topic alias ${topicAlias} has not been set`);
    aliases.set(topicAlias, named);
    return named;
  }

  describeConnection(): ConsumerConnection | undefined {
    return connectionOf(this.connection.context.socket, () => ({
      name: this.clientId,
      library: this.library,
    }));
  }

  fail(error: unknown): void {
    this.connection.fail(error);
  }

  /** The publisher counts the drop, but names no subscriber. */
  #noteTooSlow(): Drop {
    this.connection.context.events.setbacks.drops.note({
      reason: TOO_SLOW.dropReason,
      count: 1,
      place: { kind: 'queue', channel: this.session.channel },
      subscriber: this.clientId,
      detail: TOO_SLOW.reason,
    });
    return TOO_SLOW;
  }

  #write(packet: Buffer | undefined, { payload }: Pick<OutgoingPublish, 'payload'>): Drop | undefined {
    const { connection } = this;
    if (packet === undefined || packet.length > connection.packetBytesMax) return TOO_LARGE;
    connection.output.write(packet);
    connection.shared.counters.delivered_messages_total++;
    connection.shared.traffic.payloadBytesSent += payload.length;
    return undefined;
  }
}
