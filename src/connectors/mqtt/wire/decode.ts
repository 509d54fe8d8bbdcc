import type { Fields } from './fields.ts';
import {
  PACKET_TYPE,
  type Acknowledgement,
  type Connect,
  type Disconnect,
  type Packet,
  type Publish,
  type Qos,
  type Subscribe,
  type SubscribeRequest,
  type Unsubscribe,
  type Version,
} from './packets.ts';
import {
  FORWARDED,
  NO_PROPERTIES,
  readProperties,
  type Properties,
  type PropertyName,
} from './properties.ts';
import { malformed, MqttError, protocolError, REASON } from './reasons.ts';

const ALLOWED = {
  connect: [
    'sessionExpiry',
    'receiveMaximum',
    'maximumPacketSize',
    'topicAliasMaximum',
    'requestResponseInformation',
    'requestProblemInformation',
    'authenticationMethod',
    'authenticationData',
  ],
  will: [...FORWARDED, 'messageExpiry', 'willDelay'],
  publish: [...FORWARDED, 'messageExpiry', 'topicAlias', 'subscriptionId'],
  acknowledgement: ['reasonString'],
  subscribe: ['subscriptionId'],
  unsubscribe: [],
  disconnect: ['sessionExpiry', 'reasonString', 'serverReference'],
} satisfies Record<string, readonly PropertyName[]>;

const PUBLISH_REASONS = [0x00, 0x10, 0x80, 0x83, 0x87, 0x90, 0x91, 0x97, 0x99];
const RELEASE_REASONS = [0x00, 0x92];
const DISCONNECT_REASONS = [
  0x00, 0x04, 0x80, 0x81, 0x82, 0x83, 0x90, 0x93, 0x94, 0x95, 0x96, 0x97, 0x98, 0x99,
];

/** Mosquitto's addition to the protocol level, which its bridges set unless `try_private` is off. */
const BRIDGE_FLAG = 0x80;
const RETAIN_HANDLING = ['always', 'if-new', 'never'] as const;
const PINGREQ = { type: 'pingreq' } as const;

/** Reads the protocol's name and level from a CONNECT. The version decides the form of a refusal. */
export function readProtocol(fields: Fields): Pick<Connect, 'version' | 'isBridge'> {
  const name = fields.text();
  const level = fields.u8();
  const version = level & ~BRIDGE_FLAG;
  const isBridge = version !== level;
  if (name === 'MQIsdp' && version === 3) return { version, isBridge };
  // In MQTT 5, a bridge uses subscription options in place of the flag.
  if (name === 'MQTT' && (version === 4 || (version === 5 && !isBridge))) return { version, isBridge };
  if (name !== 'MQTT' && name !== 'MQIsdp') throw malformed('The protocol name is not MQTT');
  throw new MqttError(REASON.unsupportedProtocolVersion, 'Only MQTT 3.1, 3.1.1 and 5 are supported');
}

/** Decodes a packet from its first byte and the bytes after its length. Throws MqttError. The result refers to those bytes. */
export function decodePacket(first: number, fields: Fields, version: Version): Packet {
  const type = first >> 4;
  if (type === PACKET_TYPE.publish) return readPublish(first, fields, version);
  const hasFlag =
    type === PACKET_TYPE.pubrel || type === PACKET_TYPE.subscribe || type === PACKET_TYPE.unsubscribe;
  // MQTT 3.1 reserves no flags. It even sets DUP on these three packets when they are sent again.
  if (version > 3 && (first & 0x0f) !== (hasFlag ? 2 : 0))
    throw malformed('The reserved flags of the fixed header are wrong');
  const packet = readOther(type, fields, version);
  if (!fields.isDone) throw malformed('The packet has bytes after its last field');
  return packet;
}

function readOther(type: number, fields: Fields, version: Version): Packet {
  switch (type) {
    case PACKET_TYPE.connect:
      return readConnect(fields);
    case PACKET_TYPE.puback:
      return readAcknowledgement('puback', fields, version, PUBLISH_REASONS);
    case PACKET_TYPE.pubrec:
      return readAcknowledgement('pubrec', fields, version, PUBLISH_REASONS);
    case PACKET_TYPE.pubrel:
      return readAcknowledgement('pubrel', fields, version, RELEASE_REASONS);
    case PACKET_TYPE.pubcomp:
      return readAcknowledgement('pubcomp', fields, version, RELEASE_REASONS);
    case PACKET_TYPE.subscribe:
      return readSubscribe(fields, version);
    case PACKET_TYPE.unsubscribe:
      return readUnsubscribe(fields, version);
    case PACKET_TYPE.pingreq:
      return PINGREQ;
    case PACKET_TYPE.disconnect:
      return readDisconnect(fields, version);
    default:
      throw protocolError(`The broker does not expect a packet of the type ${type}`);
  }
}

function propertiesOf(fields: Fields, version: Version, allowed: readonly PropertyName[]): Properties {
  return version === 5 ? readProperties(fields, allowed) : NO_PROPERTIES;
}

function qosOf(bits: number): Qos {
  if (bits === 3) throw malformed('There is no QoS 3');
  return bits as Qos;
}

function readPacketId(fields: Fields): number {
  const packetId = fields.u16();
  if (packetId === 0) throw protocolError('A packet identifier cannot be 0');
  return packetId;
}

function readConnect(fields: Fields): Connect {
  const { version, isBridge } = readProtocol(fields);
  const flags = fields.u8();
  const [hasWill, hasPassword, hasUserName] = [0x04, 0x40, 0x80].map((bit) => (flags & bit) !== 0);
  const qos = qosOf((flags >> 3) & 3);
  const retain = (flags & 0x20) !== 0;
  if (version > 3 && (flags & 0x01) !== 0) throw malformed('The reserved connect flag is set');
  if (!hasWill && (qos > 0 || retain)) throw malformed('The will has a QoS or a retain flag, but no message');
  if (version !== 5 && hasPassword && !hasUserName) throw malformed('There is a password but no user name');
  const keepAliveSeconds = fields.u16();
  const properties = propertiesOf(fields, version, ALLOWED.connect);
  if (properties.authenticationData !== undefined && properties.authenticationMethod === undefined)
    throw protocolError('There is authentication data but no authentication method');
  const clientId = fields.text();
  const will = hasWill
    ? {
        qos,
        retain,
        properties: propertiesOf(fields, version, ALLOWED.will),
        topic: fields.text(),
        payload: fields.binary(),
      }
    : undefined;
  // MQTT 3.1 allows the flag of a user name or a password without the field.
  const isOmitted = (): boolean => version === 3 && fields.isDone;
  return {
    type: 'connect',
    version,
    isBridge,
    cleanStart: (flags & 0x02) !== 0,
    keepAliveSeconds,
    properties,
    clientId,
    will,
    userName: hasUserName && !isOmitted() ? fields.text() : undefined,
    password: hasPassword && !isOmitted() ? fields.binary() : undefined,
  };
}

function readPublish(first: number, fields: Fields, version: Version): Publish {
  const qos = qosOf((first >> 1) & 3);
  if (qos === 0 && (first & 0x08) !== 0) throw malformed('A PUBLISH with QoS 0 cannot have the DUP flag');
  const topic = fields.text();
  const packetId = qos === 0 ? 0 : readPacketId(fields);
  const properties = propertiesOf(fields, version, ALLOWED.publish);
  if (properties.subscriptionId !== undefined)
    throw protocolError("A client's PUBLISH cannot have a subscription identifier");
  return {
    type: 'publish',
    topic,
    qos,
    retain: (first & 1) !== 0,
    packetId,
    properties,
    payload: fields.rest(),
  };
}

function readReason(fields: Fields, version: Version, allowed: readonly number[]): number {
  if (version !== 5 || fields.isDone) return REASON.success;
  const reason = fields.u8();
  if (!allowed.includes(reason))
    throw protocolError(`This packet cannot have the reason code 0x${reason.toString(16)}`);
  return reason;
}

function readAcknowledgement(
  type: Acknowledgement['type'],
  fields: Fields,
  version: Version,
  reasons: readonly number[],
): Acknowledgement {
  const packetId = readPacketId(fields);
  const reason = readReason(fields, version, reasons);
  if (!fields.isDone) propertiesOf(fields, version, ALLOWED.acknowledgement);
  return { type, packetId, reason };
}

function readSubscribe(fields: Fields, version: Version): Subscribe {
  const packetId = readPacketId(fields);
  const { subscriptionId } = propertiesOf(fields, version, ALLOWED.subscribe);
  const requests: SubscribeRequest[] = [];
  while (!fields.isDone) {
    const filter = fields.text();
    const options = fields.u8();
    if ((options & (version === 5 ? 0xc0 : 0xfc)) !== 0)
      throw malformed('The reserved bits of the subscription options are set');
    const retainHandling = RETAIN_HANDLING[options >> 4];
    if (retainHandling === undefined) throw protocolError('Retain Handling cannot be 3');
    if ((options & 3) === 3) throw protocolError('There is no QoS 3');
    requests.push({
      filter,
      qos: (options & 3) as Qos,
      noLocal: (options & 0x04) !== 0,
      retainAsPublished: (options & 0x08) !== 0,
      retainHandling,
    });
  }
  if (requests.length === 0) throw protocolError('A SUBSCRIBE needs at least one topic filter');
  return { type: 'subscribe', packetId, subscriptionId, requests };
}

function readUnsubscribe(fields: Fields, version: Version): Unsubscribe {
  const packetId = readPacketId(fields);
  propertiesOf(fields, version, ALLOWED.unsubscribe);
  const filters: string[] = [];
  while (!fields.isDone) filters.push(fields.text());
  if (filters.length === 0) throw protocolError('An UNSUBSCRIBE needs at least one topic filter');
  return { type: 'unsubscribe', packetId, filters };
}

function readDisconnect(fields: Fields, version: Version): Disconnect {
  const reason = readReason(fields, version, DISCONNECT_REASONS);
  const properties = fields.isDone ? NO_PROPERTIES : propertiesOf(fields, version, ALLOWED.disconnect);
  return { type: 'disconnect', reason, sessionExpirySeconds: properties.sessionExpiry };
}
