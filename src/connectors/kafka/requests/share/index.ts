import type { Handlers } from '../../session/handler.ts';
import { alterShareGroupOffsets } from './alter-share-group-offsets.ts';
import { deleteShareGroupOffsets } from './delete-share-group-offsets.ts';
import { describeShareGroupOffsets } from './describe-share-group-offsets.ts';
import { shareAcknowledge } from './share-acknowledge.ts';
import { shareFetch } from './share-fetch.ts';
import { shareGroupDescribe } from './share-group-describe.ts';
import { shareGroupHeartbeat } from './share-group-heartbeat.ts';

export const SHARE_HANDLERS: Handlers = {
  ShareGroupHeartbeat: shareGroupHeartbeat,
  ShareGroupDescribe: shareGroupDescribe,
  ShareFetch: shareFetch,
  ShareAcknowledge: shareAcknowledge,
  DescribeShareGroupOffsets: describeShareGroupOffsets,
  AlterShareGroupOffsets: alterShareGroupOffsets,
  DeleteShareGroupOffsets: deleteShareGroupOffsets,
};
