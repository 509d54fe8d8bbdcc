/** Who hears what comes on a subject. */
export interface SubjectListener {
  /** The bytes are lent: they are overwritten once this returns. */
  message(bytes: Buffer): void;
  /** Nobody listened to a message that had `reply` for its answers. */
  unheard(reply: string): void;
  /** The connection broke: what was under way in either direction may be gone. */
  broke(): void;
}

/** As much of core NATS as the bus needs: in order between two nodes, at most once. */
export interface Subjects {
  /** Of one message. */
  readonly payloadBytesMax: number;
  /** The one subscription, which outlasts breaks; others reach it when a `flush` behind this has resolved. */
  listen(subject: string, listener: SubjectListener): void;
  /** One message of `head` and `payload`, which are the caller's again at once. Throws `unavailable` without a connection. */
  publish(subject: string, head: Uint8Array, payload: Uint8Array, reply?: string): void;
  /** Resolves when the server has taken what was published. Rejects with `unavailable` when the connection breaks first. */
  flush(): Promise<void>;
  /** Ends it behind what was published, which is not waited for long. Never rejects. */
  close(): Promise<void>;
}
