/** Receives the messages of the bus's subscription. */
export interface SubjectListener {
  /** The listener must copy the bytes that it keeps: they are a view of a larger buffer. */
  message(bytes: Buffer): void;
  /** NATS had no subscriber for the message that was published with this reply subject. */
  unheard(reply: string): void;
  /** The connection was lost, and messages in transit in either direction may be lost too. */
  broke(): void;
}

/** The part of core NATS that the bus needs. Messages between two nodes arrive in order, and at most once. */
export interface Subjects {
  /** The size limit of one message. */
  readonly payloadBytesMax: number;
  /** Sets the only subscription, which survives reconnects. Other nodes can reach it once a later `flush` has resolved. */
  listen(subject: string, listener: SubjectListener): void;
  /** Publishes a copy of `head` and `payload` as one message. Throws `unavailable` while there is no connection. */
  publish(subject: string, head: Uint8Array, payload: Uint8Array, reply?: string): void;
  /** Resolves when the server has received everything published so far. Rejects with `unavailable` if the connection is lost first. */
  flush(): Promise<void>;
  /** Waits briefly for published messages to be sent, then closes the connection. Never rejects. */
  close(): Promise<void>;
}
