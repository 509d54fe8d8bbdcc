import { DECODING_LIMITS } from './wire/limits.ts';

/** Limits of the native API that are not configurable. Those in the first group are KubeMQ's. */
export const NATIVE_LIMITS = {
  messagesPerReceiveMax: 1024,
  waitSecondsMax: 3600,
  /** The wait that is used when a request asks for 0. */
  waitSecondsDefault: 1,
  expirationSecondsMax: 43_200,
  delaySecondsMax: 43_200,
  receiveCountMax: 1024,
  visibilitySecondsMax: 43_200,
  visibilitySecondsDefault: 60,
  /** QueuesDownstream waits at least this long, whatever was asked. */
  getWaitMsMin: 1000,
  getWaitMsMax: 3_600_000,

  ...DECODING_LIMITS,

  /** The core's largest batch. A longer one is stored in parts. */
  storedAtOnceMax: 10_000,

  /** The maximum number of messages in one Get, which is also the default. */
  getItemsMax: 4096,
  /**
   * The body bytes in one response. A larger message is sent on its own. Plain gRPC clients accept
   * 4 MiB.
   */
  responseBytes: 3_500_000,
  /** Gets that wait at once, and transactions that are open at once, on one stream. */
  getsPerStreamMax: 1024,
  transactionsPerStreamMax: 16_384,
  /** The unconfirmed sends on one stream at which reading pauses. */
  unconfirmedPerStreamMax: 8192,
  unconfirmedBytesPerStreamMax: 64 * 1024 * 1024,
  /** How long a subscriber waits for another one to leave the same durable position before it is refused. */
  takeOverMs: 1000,
  /** How long stopping the connector waits for cancelled calls to requeue their messages. */
  stopMs: 5000,
  /**
   * When an Events Store channel loses its leader, a subscriber retries every `followAgainMs` and
   * gives up after `followMsMax`.
   */
  followAgainMs: 200,
  followMsMax: 20_000,
  /** The maximum number of events in one read for a subscriber or group. */
  eventsPerRead: 64,

  /** The bytes buffered for a WebSocket above which the sender waits. */
  webSocketPendingBytes: 256 * 1024,
  /**
   * The interval between WebSocket pings. A peer that has not answered by the next ping is
   * disconnected.
   */
  webSocketPingMs: 30_000,

  /** The maximum number of channels in a list, and the maximum length of its search pattern. */
  listedChannelsMax: 50_000,
  searchLengthMax: 256,
  /** How long after its last message a channel counts as active. */
  activeMs: 10_000,
} as const;
