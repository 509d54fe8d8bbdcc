/** The limits of one connection. A dialect sets those that it wants to differ. */
export interface Limits {
  /** The largest frame in either direction. It cannot change once the connection is open. */
  readonly frameBytesMax: number;
  /** The client is asked for a frame at least this often, and is dropped after twice as long. It cannot change once the connection is open. */
  readonly idleMs: number;
  /** The time for the protocol headers, SASL and `open`. */
  readonly handshakeMs: number;
  readonly sessionsMax: number;
  /** Of all sessions together. */
  readonly linksMax: number;
  /** The largest incoming message on any link. Keep it small until the client has logged in. */
  readonly messageBytesMax: number;
  /** The connection is not read while the incoming messages that the dialect has not settled take more than this. */
  readonly unsettledBytesMax: number;
  /** The outgoing deliveries of one link that wait or are unsettled. At this number the link has no credit. */
  readonly deliveriesMax: number;
}

export const DEFAULT_LIMITS: Limits = {
  frameBytesMax: 64 * 1024,
  idleMs: 60_000,
  handshakeMs: 30_000,
  sessionsMax: 5_000,
  linksMax: 20_000,
  messageBytesMax: 64 * 1024,
  unsettledBytesMax: 16 * 1024 * 1024,
  deliveriesMax: 65_536,
};

/** For a client that has not logged in. */
export const LIMITS_BEFORE_LOGIN = {
  sessionsMax: 256,
  linksMax: 256,
  messageBytesMax: DEFAULT_LIMITS.messageBytesMax,
  unsettledBytesMax: 256 * 1024,
} as const;
