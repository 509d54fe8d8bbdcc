/** The properties of MQTT 5 (section 2.2.2). */
import { Fields, varintBytes, writeVarint } from './fields.ts';
import { NO_BYTES } from './packets.ts';
import { malformed, protocolError } from './reasons.ts';

export type UserProperty = readonly [name: string, value: string];

/** A `flag` is 0 or 1. The types that begin with `positive` cannot be 0. */
interface Values {
  flag: number;
  u16: number;
  positiveU16: number;
  u32: number;
  positiveU32: number;
  positiveVarint: number;
  text: string;
  binary: Buffer;
}

const TABLE = {
  payloadFormat: [0x01, 'flag'],
  messageExpiry: [0x02, 'u32'],
  contentType: [0x03, 'text'],
  responseTopic: [0x08, 'text'],
  correlationData: [0x09, 'binary'],
  subscriptionId: [0x0b, 'positiveVarint'],
  sessionExpiry: [0x11, 'u32'],
  assignedClientId: [0x12, 'text'],
  serverKeepAlive: [0x13, 'u16'],
  authenticationMethod: [0x15, 'text'],
  authenticationData: [0x16, 'binary'],
  requestProblemInformation: [0x17, 'flag'],
  willDelay: [0x18, 'u32'],
  requestResponseInformation: [0x19, 'flag'],
  responseInformation: [0x1a, 'text'],
  serverReference: [0x1c, 'text'],
  reasonString: [0x1f, 'text'],
  receiveMaximum: [0x21, 'positiveU16'],
  topicAliasMaximum: [0x22, 'u16'],
  topicAlias: [0x23, 'u16'],
  maximumPacketSize: [0x27, 'positiveU32'],
} as const satisfies Record<string, readonly [id: number, type: keyof Values]>;

const USER_PROPERTY = 0x26;

export type PropertyName = keyof typeof TABLE;

export type PropertyValues = {
  readonly [Name in PropertyName]?: Values[(typeof TABLE)[Name][1]] | undefined;
} & { readonly user?: readonly UserProperty[] | undefined };

export interface Properties extends PropertyValues {
  /** The properties that subscribers get unaltered, as the publisher encoded them. It keeps the order of user properties, and their repeats. */
  readonly forwarded: Buffer;
}

export const NO_PROPERTIES: Properties = { forwarded: NO_BYTES };

export const FORWARDED: readonly PropertyName[] = [
  'payloadFormat',
  'contentType',
  'responseTopic',
  'correlationData',
];

const NAMES = new Map<number, PropertyName>(
  Object.entries(TABLE).map(([name, [id]]) => [id, name as PropertyName]),
);

/** Reads a length and the properties that follow it. User properties are allowed everywhere. */
export function readProperties(packet: Fields, allowed: readonly PropertyName[]): Properties {
  const length = packet.varint();
  if (length === 0) return NO_PROPERTIES;
  const from = packet.skip(length);
  return readBlock(new Fields(packet.bytes, from, from + length), allowed);
}

/** Decodes `Properties.forwarded`. */
export function readForwarded(forwarded: Buffer): Properties {
  return forwarded.length === 0 ? NO_PROPERTIES : readBlock(new Fields(forwarded), FORWARDED);
}

function readBlock(fields: Fields, allowed: readonly PropertyName[]): Properties {
  const values: Record<string, unknown> = {};
  const user: UserProperty[] = [];
  const pieces: Buffer[] = [];
  let pieceAt = fields.at;
  while (!fields.isDone) {
    const { at } = fields;
    const id = fields.varint();
    if (id === USER_PROPERTY) {
      user.push([fields.text(), fields.text()]);
      continue;
    }
    const name = NAMES.get(id);
    if (name === undefined || !allowed.includes(name))
      throw malformed(`This packet cannot have the property 0x${id.toString(16)}`);
    const value = readValue(fields, name);
    if (name in values) throw protocolError(`The property ${name} is given twice`);
    values[name] = value;
    if (FORWARDED.includes(name)) continue;
    if (at > pieceAt) pieces.push(fields.bytes.subarray(pieceAt, at));
    pieceAt = fields.at;
  }
  const last = fields.bytes.subarray(pieceAt, fields.end);
  values['user'] = user;
  values['forwarded'] = pieces.length === 0 ? last : Buffer.concat([...pieces, last]);
  return values as unknown as Properties;
}

function readValue(fields: Fields, name: PropertyName): number | string | Buffer {
  const within = (value: number, least: number, most = Infinity): number => {
    if (value < least || value > most) throw protocolError(`The property ${name} cannot be ${value}`);
    return value;
  };
  const type = TABLE[name][1];
  switch (type) {
    case 'flag':
      return within(fields.u8(), 0, 1);
    case 'positiveU16':
      return within(fields.u16(), 1);
    case 'positiveU32':
      return within(fields.u32(), 1);
    case 'positiveVarint':
      return within(fields.varint(), 1);
    default:
      return fields[type]();
  }
}

/** Encodes the properties that have a value, without the length that precedes them in a packet. */
export function encodeProperties({ user = [], ...values }: PropertyValues): Buffer {
  const pieces: Buffer[] = [];
  for (const [name, value] of Object.entries<number | string | Buffer | undefined>(values)) {
    if (value === undefined) continue;
    const [id, type] = TABLE[name as PropertyName];
    pieces.push(Buffer.of(id), typeof value === 'number' ? encodeNumber(value, type) : withLength(value));
  }
  for (const [name, value] of user)
    pieces.push(Buffer.of(USER_PROPERTY), withLength(name), withLength(value));
  return pieces.length === 0 ? NO_BYTES : Buffer.concat(pieces);
}

function encodeNumber(value: number, type: keyof Values): Buffer {
  if (type === 'positiveVarint') {
    const bytes = Buffer.allocUnsafe(varintBytes(value));
    writeVarint(bytes, value, 0);
    return bytes;
  }
  const bytes = Buffer.allocUnsafe(type === 'flag' ? 1 : type === 'u16' || type === 'positiveU16' ? 2 : 4);
  bytes.writeUIntBE(value, 0, bytes.length);
  return bytes;
}

function withLength(value: string | Buffer): Buffer {
  const bytes = typeof value === 'string' ? Buffer.from(value) : value;
  return Buffer.concat([encodeNumber(bytes.length, 'u16'), bytes]);
}
