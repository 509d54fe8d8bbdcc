import type { Handlers } from '../session/handler.ts';
import { ADMIN_HANDLERS } from './admin/index.ts';
import { apiVersions } from './api-versions.ts';
import { fetch } from './fetch.ts';
import { findCoordinator } from './find-coordinator.ts';
import { GROUP_HANDLERS } from './groups/index.ts';
import { listOffsets } from './list-offsets.ts';
import { metadata } from './metadata.ts';
import { offsetForLeaderEpoch } from './offset-for-leader-epoch.ts';
import { inOrder } from './produce-order.ts';
import { produce } from './produce.ts';
import { SASL_HANDLERS } from './sasl/index.ts';
import { SHARE_HANDLERS } from './share/index.ts';
import { TRANSACTION_HANDLERS } from './transactions/index.ts';

/** Every request that is served. ApiVersions offers exactly these. */
export const HANDLERS: Handlers = {
  ApiVersions: apiVersions(() => HANDLERS),
  ...SASL_HANDLERS,
  Metadata: metadata,
  ...ADMIN_HANDLERS,
  FindCoordinator: findCoordinator,
  Produce: inOrder(produce),
  Fetch: fetch,
  ListOffsets: listOffsets,
  OffsetForLeaderEpoch: offsetForLeaderEpoch,
  ...TRANSACTION_HANDLERS,
  ...GROUP_HANDLERS,
  ...SHARE_HANDLERS,
};
