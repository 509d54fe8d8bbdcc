import { setMaxListeners } from 'node:events';
import type { BatchLogs, BatchWaitRequest } from '../../core/batch-types.ts';
import type { CatalogAccess } from '../catalog/catalog-access.ts';
import { callBatches, routedBatches, type BatchMethod } from '../partitions/routed-batches.ts';
import { LOGS, numbered, repeatable } from './batches.ts';
import type { Dispatcher, Scope } from './dispatcher.ts';
import type { ArrivedCalls } from './arrived-calls.ts';

const SCOPES: Partial<Record<BatchMethod, Scope>> = {
  append: numbered(LOGS),
  rewrite: LOGS,
  setWindow: numbered(LOGS),
  lease: numbered(LOGS),
  settle: numbered(LOGS),
};

/** Implements `Broker.batches` across partitions. */
export function clusterBatches(
  access: CatalogAccess,
  dispatcher: Dispatcher,
  arrived: ArrivedCalls,
): BatchLogs {
  const route = (method: BatchMethod, request: Parameters<typeof callBatches>[2]): Promise<unknown> =>
    access.pass(() =>
      dispatcher.one(SCOPES[method] ?? repeatable(LOGS), request.channel, ({ batches }, _leader, call) =>
        callBatches(batches, method, call ? { ...request, call } : request),
      ),
    );
  return routedBatches(
    (method, request) =>
      method === 'settle'
        ? arrived.runIn({ kind: 'log', of: [request] }, () => route(method, request))
        : route(method, request),
    (request) => access.pass(() => waitInAny(dispatcher, request), { signal: request.signal }),
  );
}

/** Waits in every partition that has one of the logs. The first wait that ends cancels the others. */
async function waitInAny(dispatcher: Dispatcher, request: BatchWaitRequest): Promise<void> {
  if (request.signal?.aborted === true) return;
  const over = new AbortController();
  const { signal } = over;
  const abort = (): void => over.abort();
  // Turn off Node's warning about too many listeners. Each partition's wait adds a listener to the signal, which is not a
  // leak.
  setMaxListeners(0, signal);
  request.signal?.addEventListener('abort', abort);
  try {
    const parts = dispatcher.parts(
      { ...repeatable(LOGS), signal },
      request.positions,
      ({ batches }, positions) => batches.wait({ ...request, positions, signal }),
    );
    await Promise.race(parts.map(({ result }) => result));
  } finally {
    request.signal?.removeEventListener('abort', abort);
    abort();
  }
}
