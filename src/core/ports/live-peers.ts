/**
 * Carries live events and requests to other nodes as one-way messages, at most once, and in order between any
 * two members. An implementation batches the messages sent in one tick.
 */
export interface LivePeers {
  /** This node's name, unique among the members. */
  readonly self: string;
  /** Rejects if the delivery is not confirmed. */
  send(member: string, message: Uint8Array): Promise<void>;
  /** Reports current and future members to `handlers`. Called once, before anything is sent. */
  attach(handlers: LivePeerHandlers): void;
}

export interface LivePeerHandlers {
  joined(member: string): void;
  left(member: string): void;
  /** `message` is a view that never changes, so the handler may keep it. Must not throw. */
  message(from: string, message: Uint8Array): void;
}

/** For a broker without other nodes. */
export const NO_PEERS: LivePeers = {
  self: 'local',
  send: () => Promise.resolve(),
  attach: () => undefined,
};
