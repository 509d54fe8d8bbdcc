/** The limits of the cluster bus on one node. */
export const BUS_LIMITS = {
  /**
   * The payload of one NATS message, or less if the server's limit is lower. A server reads 64 KiB at a time and
   * allocates a new buffer for each message that is split across reads, or two for a large one. With larger frames,
   * garbage collection took half of the server's time for forwarding.
   */
  frameBytesMax: 16 << 10,
  /** The size of one request or reply. */
  bodyBytesMax: 128 << 20,
  /** The total size of partly received requests. */
  assemblyBytesMax: 256 << 20,
  /** After publishing this many bytes, the sender waits until the server has received them. */
  unflushedBytesMax: 4 << 20,
  /**
   * After each slice of stream data to a node, a ping checks that it has arrived. At most `slicesMax` slices are
   * unconfirmed.
   */
  sliceBytes: 256 << 10,
  slicesMax: 8,
  pingTimeoutMs: 2_000,
  /** How long a closing bus waits for its streams' data to be sent. */
  closeTimeoutMs: 2_000,
  callsMax: 100_000,
  /**
   * Each forwarded connection takes one stream, so this exceeds the default connection limits of all protocols
   * together.
   */
  streamsMax: 100_000,
  openTimeoutMs: 5_000,
  /** How often an active stream is probed, which checks that the other end has received all its frames. */
  probeMs: 1_000,
  /** An idle stream is probed once in this many intervals. */
  probesWhenIdle: 5,
  /** All streams to a node fail when nothing has arrived from it for this many intervals. */
  probesUnansweredMax: 8,
  /** How long all frames of one request may take to arrive. */
  assemblyTimeoutMs: 30_000,
} as const;
