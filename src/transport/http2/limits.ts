/** The limits of one HTTP/2 connection. */
export interface Http2Limits {
  /** Largest frame payload taken (SETTINGS_MAX_FRAME_SIZE). */
  readonly frameBytesMax: number;
  /** Bytes of one compressed header block over all its frames, and the number of CONTINUATION frames. */
  readonly headerBlockBytesMax: number;
  readonly continuationsMax: number;
  /** Size of a decoded header list as RFC 9113, section 6.5.2 counts it. */
  readonly headerListBytesMax: number;
  /** The size of the HPACK table for decoding requests. */
  readonly headerTableBytes: number;
  /** Concurrent streams. Further ones are refused, and the client may retry them. */
  readonly streamsMax: number;
  /** The flow-control windows: the unconsumed bytes that a peer may have on one stream and on the connection. */
  readonly streamWindowBytes: number;
  readonly connectionWindowBytes: number;
  /** Frames per second that cost work but carry no data: PING, SETTINGS, PRIORITY and empty DATA. */
  readonly controlFramesPerSecondMax: number;
  /** Streams per second that the peer resets, or that are refused or reset for a protocol error. */
  readonly resetsPerSecondMax: number;
  /** Unsent output of the connection. Above this, reading pauses and DATA waits in its stream. */
  readonly socketPendingBytesMax: number;
  /** Bytes that wait in one stream for flow-control credit. Above this, `write` returns false. */
  readonly streamPendingBytesMax: number;
  /** The same for all streams together. Above this, new streams are refused. */
  readonly connectionPendingBytesMax: number;
  /** Time for the preface and the first SETTINGS. */
  readonly handshakeMs: number;
  /** A peer that is silent for `keepaliveMs` gets a PING, and is disconnected if it stays silent for the timeout. */
  readonly keepaliveMs: number;
  readonly keepaliveTimeoutMs: number;
  /** Time for the peer to close after our last GOAWAY. */
  readonly lingerMs: number;
  /** How long a drain waits for the PING acknowledgement before it sends the final GOAWAY. */
  readonly drainRoundTripMs: number;
}

export const HTTP2_LIMITS: Http2Limits = {
  frameBytesMax: 16_384,
  headerBlockBytesMax: 64 * 1024,
  continuationsMax: 16,
  headerListBytesMax: 32 * 1024,
  headerTableBytes: 4096,
  streamsMax: 10_000,
  streamWindowBytes: 1024 * 1024,
  connectionWindowBytes: 8 * 1024 * 1024,
  controlFramesPerSecondMax: 10_000,
  resetsPerSecondMax: 2_000,
  socketPendingBytesMax: 1024 * 1024,
  streamPendingBytesMax: 128 * 1024,
  connectionPendingBytesMax: 64 * 1024 * 1024,
  handshakeMs: 10_000,
  keepaliveMs: 20_000,
  keepaliveTimeoutMs: 10_000,
  lingerMs: 1_000,
  drainRoundTripMs: 1_000,
};
