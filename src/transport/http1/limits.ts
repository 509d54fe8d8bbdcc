/** The limits of an HTTP listener. */
export interface HttpLimits {
  /** The largest request body. A larger one is read and discarded, up to a limit, and the request is refused. */
  readonly bodyBytesMax: number;
  /** Request line and headers together. */
  readonly headerBytesMax: number;
  /** The unanswered requests of one connection, and the bytes of their bodies. Reading pauses at either limit. */
  readonly pipelinedMax: number;
  readonly pipelinedBytesMax: number;
  /** Response bytes that the peer has not read. Above this, its further requests wait. */
  readonly unsentBytesMax: number;
  /** Time for a peer to send its headers, and its whole request. Waiting for an answer is not counted. */
  readonly headersTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /** How long a peer may stay above `unsentBytesMax` before it is disconnected. */
  readonly unsentTimeoutMs: number;
  /** Idle time after which a kept-alive socket is closed. */
  readonly keepAliveTimeoutMs: number;
  /** How long a refused peer may keep sending. Closing earlier could reset the connection before it reads the response. */
  readonly lingerTimeoutMs: number;
}

export const DEFAULT_HTTP_LIMITS: HttpLimits = {
  bodyBytesMax: 8 * 1024 * 1024,
  headerBytesMax: 32 * 1024,
  pipelinedMax: 32,
  pipelinedBytesMax: 64 * 1024,
  unsentBytesMax: 1024 * 1024,
  headersTimeoutMs: 10_000,
  requestTimeoutMs: 60_000,
  unsentTimeoutMs: 60_000,
  keepAliveTimeoutMs: 75_000,
  lingerTimeoutMs: 2_000,
};
