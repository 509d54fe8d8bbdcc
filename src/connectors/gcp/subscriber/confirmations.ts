import { create, toBinary } from '@bufbuild/protobuf';
import { ackIdText, type AckIdList } from '../wire/acknowledge.ts';
import { StreamingPullResponseSchema } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import type { SettleOutcome } from './settle.ts';

/** Encodes the `acknowledge_confirmation` field of a StreamingPullResponse. */
export function acknowledgeConfirmation(ackIds: AckIdList, outcome: SettleOutcome): Uint8Array {
  const acknowledgeConfirmation = {
    ...named(ackIds, outcome),
    unorderedAckIds: outcome.unordered.map((i) => ackIdText(ackIds, i)),
  };
  return toBinary(
    StreamingPullResponseSchema,
    create(StreamingPullResponseSchema, { acknowledgeConfirmation }),
  );
}

/** Encodes the `modify_ack_deadline_confirmation` field of a StreamingPullResponse. */
export function modifyConfirmation(ackIds: AckIdList, outcome: SettleOutcome): Uint8Array {
  const modifyAckDeadlineConfirmation = named(ackIds, outcome);
  return toBinary(
    StreamingPullResponseSchema,
    create(StreamingPullResponseSchema, { modifyAckDeadlineConfirmation }),
  );
}

function named(
  list: AckIdList,
  { settled, invalid }: SettleOutcome,
): { readonly ackIds: string[]; readonly invalidAckIds: string[] } {
  const text = (i: number): string => ackIdText(list, i);
  return { ackIds: settled.map(text), invalidAckIds: invalid.map(text) };
}
