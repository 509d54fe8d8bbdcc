/** Bounds that are enforced while a request is decoded. */
export const DECODING_LIMITS = {
  /** Messages in one batch. A longer list is not decoded beyond the message that proves it too long. */
  batchMessagesMax: 20_000,
  /** Fields of one gRPC request at all levels together; a tag counts as three. */
  requestFieldsMax: 1_000_000,
  /** Sequence numbers in one list. */
  sequencesMax: 100_000,
  /** The structure of one REST request or WebSocket message. A message of a batch has up to four objects. */
  json: { valuesMax: 500_000, containersMax: 50_000, itemsMax: 20_000 },
} as const;
