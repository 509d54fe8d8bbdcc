import type { Handlers } from '../session/handler.js';
import { ADMIN_HANDLERS } from './admin/index.js';
import { apiVersions } from './api-versions.js';
import { fetch } from './fetch.js';
import { findCoordinator } from './find-coordinator.js';
import { GROUP_HANDLERS } from './groups/index.js';
import { listOffsets } from './list-offsets.js';
import { metadata } from './metadata.js';
import { offsetForLeaderEpoch } from './offset-for-leader-epoch.js';
import { inOrder } from './produce-order.js';
import { produce } from './produce.js';
import { SASL_HANDLERS } from './sasl/index.js';
import { SHARE_HANDLERS } from './share/index.js';
import { TRANSACTION_HANDLERS } from './transactions/index.js';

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
