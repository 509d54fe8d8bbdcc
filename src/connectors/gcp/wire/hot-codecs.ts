import { create, toBinary } from '@bufbuild/protobuf';
import {
  decodeAcknowledgeRequest,
  decodeModifyAckDeadlineRequest,
  decodePullRequest,
  type AckIdList,
  type PullRequestView,
} from './acknowledge.ts';
import { PullRequestSchema } from './gen/google/pubsub/v1/pubsub_pb.ts';
import { decodePublishRequest } from './publish.ts';
import { decodeStreamingPullRequest } from './streaming-pull.ts';

/** A codec for one message type. Some implement only the direction that the server needs. */
interface Codec<T> {
  encode(value: T): Uint8Array;
  decode(bytes: Uint8Array): T;
}

function requestCodec<T>(decode: (bytes: Uint8Array) => T): Codec<T> {
  return {
    decode,
    encode: () => {
      throw new TypeError('This codec can only decode requests');
    },
  };
}

/**
 * A decoded request keeps its original bytes in `ackIds`, so encoding it for another node returns
 * those.
 */
function settlingCodec<T extends { readonly ackIds: AckIdList }>(decode: (bytes: Uint8Array) => T): Codec<T> {
  return { decode, encode: ({ ackIds }) => ackIds.bytes };
}

const pullRequest: Codec<PullRequestView> = {
  decode: decodePullRequest,
  encode: (view) => toBinary(PullRequestSchema, create(PullRequestSchema, view)),
};

/** Responses that operations encode themselves. */
const encodedAlready: Codec<Uint8Array> = { encode: (bytes) => bytes, decode: (bytes) => bytes };

/**
 * Specialized codecs for the messages of the hot path, by full type name. All others are generated.
 */
export const HOT_CODECS = {
  'google.pubsub.v1.PublishRequest': requestCodec(decodePublishRequest),
  'google.pubsub.v1.PublishResponse': encodedAlready,
  'google.pubsub.v1.PullRequest': pullRequest,
  'google.pubsub.v1.PullResponse': encodedAlready,
  'google.pubsub.v1.StreamingPullRequest': settlingCodec(decodeStreamingPullRequest),
  'google.pubsub.v1.StreamingPullResponse': encodedAlready,
  'google.pubsub.v1.AcknowledgeRequest': settlingCodec(decodeAcknowledgeRequest),
  'google.pubsub.v1.ModifyAckDeadlineRequest': settlingCodec(decodeModifyAckDeadlineRequest),
};
