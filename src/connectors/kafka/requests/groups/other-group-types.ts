// The admin requests for share groups and Streams groups. Their members' requests are not served, so no such group exists.
import type { Handlers } from '../../session/handler.js';
import { ErrorCode } from '../../wire/errors.js';

const NO_SHARE_GROUP = {
  errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
  errorMessage: 'Polymq has no share groups.',
};
const NO_STREAMS_GROUP = {
  errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
  errorMessage: 'Polymq has no groups with group.protocol=streams.',
};

export const OTHER_GROUP_TYPE_HANDLERS: Handlers = {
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
