import type { Properties } from './properties.ts';

/** The protocol level: 3 is MQTT 3.1, and 4 is MQTT 3.1.1. */
export type Version = 3 | 4 | 5;
export type Qos = 0 | 1 | 2;

export const PACKET_TYPE = {
  connect: 1,
  connack: 2,
  publish: 3,
  puback: 4,
  pubrec: 5,
  pubrel: 6,
  pubcomp: 7,
  subscribe: 8,
  suback: 9,
  unsubscribe: 10,
  unsuback: 11,
  pingreq: 12,
  pingresp: 13,
  disconnect: 14,
} as const;

export const NO_BYTES: Buffer = Buffer.alloc(0);

/** What a PUBLISH and a will have in common. */
interface Content {
  readonly topic: string;
  readonly qos: Qos;
  readonly retain: boolean;
  readonly properties: Properties;
  readonly payload: Buffer;
}

export interface Connect {
  readonly type: 'connect';
  readonly version: Version;
  /** The client is another broker's bridge. */
  readonly isBridge: boolean;
  readonly cleanStart: boolean;
  readonly keepAliveSeconds: number;
  readonly properties: Properties;
  readonly clientId: string;
  readonly will: Content | undefined;
  readonly userName: string | undefined;
  readonly password: Buffer | undefined;
}

export interface Publish extends Content {
  readonly type: 'publish';
  /** 0 with QoS 0. */
  readonly packetId: number;
}

export interface Acknowledgement<Type = 'puback' | 'pubrec' | 'pubrel' | 'pubcomp'> {
  readonly type: Type;
  readonly packetId: number;
  readonly reason: number;
}

export interface SubscribeRequest {
  readonly filter: string;
  readonly qos: Qos;
  readonly noLocal: boolean;
  readonly retainAsPublished: boolean;
  /** When the retained messages are sent. */
  readonly retainHandling: 'always' | 'if-new' | 'never';
}

export interface Subscribe {
  readonly type: 'subscribe';
  readonly packetId: number;
  readonly subscriptionId: number | undefined;
  readonly requests: readonly SubscribeRequest[];
}

export interface Unsubscribe {
  readonly type: 'unsubscribe';
  readonly packetId: number;
  readonly filters: readonly string[];
}

export interface Disconnect {
  readonly type: 'disconnect';
  readonly reason: number;
  readonly sessionExpirySeconds: number | undefined;
}

/** The packets that a client sends. */
export type Packet =
  | Connect
  | Publish
  | Acknowledgement
  | Subscribe
  | Unsubscribe
  | Disconnect
  | { readonly type: 'pingreq' };
