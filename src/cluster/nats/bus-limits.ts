/** Bounds of the bus on one node. */
export const BUS_LIMITS = {
  /**
   * Payload of one NATS message; less when the server takes less. A server reads 64 KiB at a time and allocates anew for a message that
   * is not whole then, twice over for a large one: its collector was half of what forwarding cost it.
   */
  frameBytesMax: 16 << 10,
  /** One request or reply. */
  bodyBytesMax: 128 << 20,
  /** Parts of requests and replies that are not complete. */
  assemblyBytesMax: 256 << 20,
  /** Bytes handed to the client before the server is asked whether it took them. */
  unflushedBytesMax: 4 << 20,
  /** Behind so many bytes of streams to one member it is asked whether they came; so many such slices are under way at most. */
  sliceBytes: 256 << 10,
  slicesMax: 8,
  pingTimeoutMs: 2_000,
  /** How long a bus that closes waits for what its streams have written. */
  closeTimeoutMs: 2_000,
  callsMax: 100_000,
  /** One for each forwarded connection, of all nodes and protocols: above what the connectors take by default. */
  streamsMax: 100_000,
  openTimeoutMs: 5_000,
  /** How often the other end of a stream on which something moved is asked whether all of it came, … */
  probeMs: 1_000,
  /** … and after how many of these times that of a stream which rests. */
  probesAtRest: 5,
  /** Streams with a member end when nothing came from it for so many of these times. */
  probesUnheardMax: 8,
  /** How long the parts of a request may take to come. */
  assemblyTimeoutMs: 30_000,
} as const;
