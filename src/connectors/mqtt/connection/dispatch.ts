import { BrokerError } from '../../../core/errors.js';
import { OPERATIONS } from '../operations/index.js';
import { reportRefused } from '../publishing/incoming.js';
import { decodePacket, readProtocol } from '../wire/decode.js';
import { Fields } from '../wire/fields.js';
import { PacketTooLarge } from '../wire/framing.js';
import { PACKET_TYPE, type Packet } from '../wire/packets.js';
import { MqttError, protocolError, REASON } from '../wire/reasons.js';
import type { Connection } from './connection.js';
import type { Peer } from './peer.js';

type Operation = (peer: Peer, packet: Packet) => Promise<void> | undefined;

/** Decodes a packet and runs its operation. If that returns a promise, the next packet waits for it. */
export function dispatch(connection: Connection, first: number, fields: Fields): Promise<void> | undefined {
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
export function reportOversize(connection: Connection, first: number, error: unknown): void {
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
