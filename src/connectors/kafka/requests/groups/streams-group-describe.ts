import type { Handler } from '../../session/handler.ts';
import { ErrorCode } from '../../wire/errors.ts';

const NO_STREAMS_GROUP = {
  errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
  errorMessage: 'Polymq has no groups with group.protocol=streams.',
};

export const streamsGroupDescribe: Handler<'StreamsGroupDescribe'> = {
  versions: [0, 1],
  handle: ({ groupIds }) => ({ groups: groupIds.map((groupId) => ({ groupId, ...NO_STREAMS_GROUP })) }),
};
