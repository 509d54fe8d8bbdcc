import { varintBytes, writeVarint } from './fields.ts';
import { NO_BYTES, PACKET_TYPE, type Acknowledgement, type Qos, type Version } from './packets.ts';
import { encodeProperties, type PropertyValues } from './properties.ts';
import { FIRST_FAILURE, REASON } from './reasons.ts';

export const PINGRESP: Buffer = Buffer.of(PACKET_TYPE.pingresp << 4, 0);

const REMAINING_BYTES_MAX = 268_435_455;

/** The return codes of a CONNACK in MQTT 3.1.1, by reason code. Other failures have none, and only close the connection. */
const RETURN_CODES: Readonly<Record<number, number>> = {
  [REASON.success]: 0,
  [REASON.unsupportedProtocolVersion]: 1,
  [REASON.clientIdentifierNotValid]: 2,
  [REASON.unspecifiedError]: 3,
  [REASON.serverUnavailable]: 3,
  [REASON.quotaExceeded]: 3,
  [REASON.badUserNameOrPassword]: 4,
  [REASON.notAuthorized]: 5,
  // These can never succeed, and a client that only sees its connection close would try again.
  [REASON.packetTooLarge]: 5,
  [REASON.topicNameInvalid]: 5,
};

function packetOf(first: number, ...parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(first), varintOf(body.length), body]);
}

function varintOf(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(varintBytes(value));
  writeVarint(bytes, value, 0);
  return bytes;
}

function blockOf(values: PropertyValues): Buffer {
  const properties = encodeProperties(values);
  return Buffer.concat([varintOf(properties.length), properties]);
}

function idOf(packetId: number): Buffer {
  return Buffer.of(packetId >> 8, packetId & 0xff);
}

/** Empty if the version has no way to give the reason. */
export function encodeConnack(
  version: Version,
  reason: number,
  isSessionPresent: boolean,
  properties: PropertyValues,
): Buffer {
  // MQTT 3.1 has no Session Present flag.
  const [first, flags] = [PACKET_TYPE.connack << 4, isSessionPresent && version > 3 ? 1 : 0];
  if (version === 5) return packetOf(first, Buffer.of(flags, reason), blockOf(properties));
  const code = RETURN_CODES[reason];
  return code === undefined ? NO_BYTES : Buffer.of(first, 2, flags, code);
}

/** MQTT 3.1.1 has neither a reason code nor a reason string. */
export function encodeAcknowledgement(
  version: Version,
  type: Acknowledgement['type'],
  packetId: number,
  reason: number = REASON.success,
  reasonString?: string,
): Buffer {
  const first = (PACKET_TYPE[type] << 4) | (type === 'pubrel' ? 2 : 0);
  if (version === 5 && reasonString !== undefined)
    return packetOf(first, idOf(packetId), Buffer.of(reason), blockOf({ reasonString }));
  const hasReason = version === 5 && reason !== REASON.success;
  const bytes = Buffer.allocUnsafe(hasReason ? 5 : 4);
  bytes[0] = first;
  bytes[1] = bytes.length - 2;
  bytes[2] = packetId >> 8;
  bytes[3] = packetId & 0xff;
  if (hasReason) bytes[4] = reason;
  return bytes;
}

export function encodeSuback(
  version: Version,
  packetId: number,
  reasons: readonly number[],
  reasonString?: string,
): Buffer {
  const first = PACKET_TYPE.suback << 4;
  if (version === 5) return packetOf(first, idOf(packetId), blockOf({ reasonString }), Buffer.from(reasons));
  return packetOf(first, idOf(packetId), Buffer.from(reasons.map((one) => Math.min(one, FIRST_FAILURE))));
}

export function encodeUnsuback(version: Version, packetId: number, reasons: readonly number[]): Buffer {
  const rest = version === 5 ? [blockOf({}), Buffer.from(reasons)] : [];
  return packetOf(PACKET_TYPE.unsuback << 4, idOf(packetId), ...rest);
}

/** Only MQTT 5 lets a server send it. */
export function encodeDisconnect(reason: number, reasonString?: string): Buffer {
  const rest = reasonString === undefined ? [] : [blockOf({ reasonString })];
  return packetOf(PACKET_TYPE.disconnect << 4, Buffer.of(reason), ...rest);
}

/** A PUBLISH on its way to one subscriber. */
export interface OutgoingPublish {
  readonly topic: string;
  readonly payload: Uint8Array;
  readonly qos: Qos;
  readonly retain: boolean;
  readonly isDuplicate: boolean;
  /** 0 with QoS 0. */
  readonly packetId: number;
  /** See `Properties.forwarded`. */
  readonly forwarded: Buffer;
  readonly expirySeconds: number | undefined;
  readonly subscriptionIds: readonly number[];
}

/** `alias` 0 is none. With `isAliasKnown`, the topic is left out. Undefined if the message does not fit into any packet. */
export function encodePublish(
  version: Version,
  publish: OutgoingPublish,
  alias = 0,
  isAliasKnown = false,
): Buffer | undefined {
  const { payload, qos, forwarded } = publish;
  const topic = isAliasKnown ? '' : publish.topic;
  const topicBytes = Buffer.byteLength(topic);
  const added = version === 5 ? addedProperties(publish, alias) : NO_BYTES;
  const propertyBytes = added.length + forwarded.length;
  const blockBytes = version === 5 ? varintBytes(propertyBytes) + propertyBytes : 0;
  const remaining = 2 + topicBytes + (qos > 0 ? 2 : 0) + blockBytes + payload.length;
  if (remaining > REMAINING_BYTES_MAX) return undefined;
  const bytes = Buffer.allocUnsafe(1 + varintBytes(remaining) + remaining);
  bytes[0] =
    (PACKET_TYPE.publish << 4) | (publish.isDuplicate ? 8 : 0) | (qos << 1) | (publish.retain ? 1 : 0);
  let at = bytes.writeUInt16BE(topicBytes, writeVarint(bytes, remaining, 1));
  at += bytes.write(topic, at);
  if (qos > 0) at = bytes.writeUInt16BE(publish.packetId, at);
  if (version === 5) {
    at = writeVarint(bytes, propertyBytes, at);
    if (added.length > 0) at += added.copy(bytes, at);
    if (forwarded.length > 0) at += forwarded.copy(bytes, at);
  }
  bytes.set(payload, at);
  return bytes;
}

function addedProperties({ expirySeconds, subscriptionIds }: OutgoingPublish, alias: number): Buffer {
  if (expirySeconds === undefined && alias === 0 && subscriptionIds.length === 0) return NO_BYTES;
  const own = encodeProperties({ messageExpiry: expirySeconds, topicAlias: alias === 0 ? undefined : alias });
  return Buffer.concat([
    own,
    ...subscriptionIds.map((subscriptionId) => encodeProperties({ subscriptionId })),
  ]);
}
