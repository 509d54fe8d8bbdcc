/** Sequence numbers reserved for each second of creation time. Any excess uses later seconds' ranges. */
const SEQUENCES_PER_SECOND = 10n ** 10n;
const DIGITS = 20;

/**
 * A FIFO message's SequenceNumber: 20 digits, strictly increasing within its queue regardless of the clock,
 * and higher than those of an earlier queue with the same name. Send and receive both derive it from the
 * queue's creation time (Unix seconds) and the message's sequence.
 */
export function sequenceNumber(queueCreatedAt: number, sequence: number): string {
  return String(BigInt(queueCreatedAt) * SEQUENCES_PER_SECOND + BigInt(sequence)).padStart(DIGITS, '0');
}
