// The requests for share groups and Streams groups. No member can join, so no such group exists.
import type { Handlers } from '../../session/handler.js';
import { warnUnsupported } from '../../session/unsupported.js';
import { ErrorCode, quoted } from '../../wire/errors.js';

/** The topics that a warning lists. */
const LISTED_MAX = 5;

const NO_SHARE_GROUP = {
  errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
  errorMessage: 'Polymq has no share groups.',
};
const NO_STREAMS_GROUP = {
  errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
  errorMessage: 'Polymq has no groups with group.protocol=streams.',
};

export const OTHER_GROUP_TYPE_HANDLERS: Handlers = {
  // Without this offer, librdkafka's share consumer would wait for ever, and never say what it is.
  ShareGroupHeartbeat: {
    versions: [1, 1],
    handle({ groupId, subscribedTopicNames }, { connection, clientId }) {
      const topics = (subscribedTopicNames ?? []).slice(0, LISTED_MAX).map(quoted).join(', ');
      const errorMessage = 'Polymq has no share groups. Use a consumer group.';
      const asked = `asked to join the share group ${quoted(groupId)}${topics && ` for ${topics}`}`;
      warnUnsupported(connection, clientId, `share group ${quoted(groupId)}`, `${asked}. ${errorMessage}`);
      return { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage };
    },
  },
  ShareGroupDescribe: {
    versions: [1, 1],
    handle: ({ groupIds }) => ({ groups: groupIds.map((groupId) => ({ groupId, ...NO_SHARE_GROUP })) }),
  },
  DescribeShareGroupOffsets: {
    versions: [0, 1],
    handle: ({ groups }) => ({ groups: groups.map(({ groupId }) => ({ groupId, ...NO_SHARE_GROUP })) }),
  },
  AlterShareGroupOffsets: { versions: [0, 0], handle: () => NO_SHARE_GROUP },
  DeleteShareGroupOffsets: { versions: [0, 0], handle: () => NO_SHARE_GROUP },
  StreamsGroupDescribe: {
    versions: [0, 1],
    handle: ({ groupIds }) => ({ groups: groupIds.map((groupId) => ({ groupId, ...NO_STREAMS_GROUP })) }),
  },
};
