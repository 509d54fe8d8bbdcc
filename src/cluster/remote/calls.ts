import type { BatchReadRequest, BatchWaitRequest } from '../../core/batch-types.ts';
import type { BrowseRequest, TakeRequest } from '../../core/browse-types.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { ParkedRequest } from '../../core/commit-types.ts';
import type { LogReadRequest } from '../../core/log-types.ts';
import type { PeekOptions, PurgeScope } from '../../core/queue-types.ts';
import type { AdmitRequest } from '../../core/send-types.ts';
import type { InspectRequest } from '../../core/waiting-types.ts';
import { callBatches, type BatchMethod } from '../partitions/routed-batches.ts';
import { readEvents, readPeeked, writeEvents, writePeeked } from './answer-codec.ts';
import { plainReplacement, readPage, replacementOf, writePage } from './browse-codec.ts';
import { PARTITION_LIMITS } from './limits.ts';
import { Ask } from './protocol.ts';
import type { RemoteCall } from './remote-call.ts';
import { leaseMsOf, plainLock } from './request-codec.ts';
import type { AcquireRequest, GroupListRequest, GroupLock } from '../../core/lock-types.ts';
import type { Claim } from '../partitions/partition.ts';
import { BrokerError, OUTCOME_UNKNOWN } from '../../core/errors.ts';
import type { WindowRelease, WindowSettleRequest } from '../../core/window-types.ts';
import { PURGE_SCOPE } from './fields/browse-requests.ts';
import { LOG_READ_REQUEST } from './fields/log-requests.ts';
import { PARKED_REQUEST } from './fields/queue-requests.ts';
import { sentFields } from './fields/table.ts';

/** The payload of `Ask.groupLocks`. */
export type LockCall =
  | readonly ['acquire', Omit<AcquireRequest, 'signal'>]
  | readonly ['renew', GroupLock, number]
  | readonly ['release' | 'stateOf', GroupLock]
  | readonly ['list', GroupListRequest];

type BatchCall =
  | readonly ['wait', Omit<BatchWaitRequest, 'signal'>]
  | readonly [BatchMethod, Parameters<typeof callBatches>[2]];

function row<Args extends readonly unknown[], Plain, Result>(
  call: RemoteCall<Args, Plain, Result>,
): typeof call {
  return call;
}

const bounded = (maxBytes = Infinity): number => Math.min(maxBytes, PARTITION_LIMITS.answerBytesMax);

/** The calls between nodes that have no request codec of their own. Released nodes read these values, so their shapes must stay. */
export const CALLS = {
  peek: row({
    kind: Ask.peek,
    toPlain: (channel: ChannelName, max: number, options?: PeekOptions) =>
      [channel, max, options ?? {}] as const,
    run: ({ partition }, request) => partition.peek(...request),
    write: writePeeked,
    read: readPeeked,
  }),
  purge: row({
    kind: Ask.purge,
    toPlain: (channel: ChannelName, scope: PurgeScope) => [channel, sentFields(PURGE_SCOPE, scope)] as const,
    run: ({ partition }, request) => partition.purge(...request),
  }),
  readLog: row({
    kind: Ask.readLog,
    toPlain: (request: LogReadRequest) => ({
      ...sentFields(LOG_READ_REQUEST, request),
      maxBytes: bounded(request.maxBytes),
    }),
    run: ({ partition }, request) => partition.readLog(request),
    write: writeEvents,
    read: readEvents,
  }),
  stats: row({
    kind: Ask.stats,
    toPlain: (channels: readonly ChannelName[]) => channels,
    run: ({ partition }, channels) => partition.stats(channels),
  }),
  browse: row({
    kind: Ask.browse,
    toPlain: (request: BrowseRequest) => ({ ...request, maxBytes: bounded(request.maxBytes) }),
    run: ({ partition }, request) => partition.browse(request),
    write: writePage,
    read: readPage,
  }),
  take: row({
    kind: Ask.take,
    toPlain: ({ orders, ...request }: TakeRequest) => ({
      ...request,
      orders: orders.map((one) => ({
        ...one,
        replacement: one.replacement && plainReplacement(one.replacement),
      })),
    }),
    run: ({ partition }, { orders, ...request }) =>
      partition.take({
        ...request,
        orders: orders.map((one) => ({
          ...one,
          replacement: one.replacement && replacementOf(one.replacement),
        })),
      }),
  }),
  inspect: row({
    kind: Ask.inspect,
    toPlain: (request: InspectRequest) => request,
    run: ({ partition }, request) => partition.inspect(request),
  }),
  admit: row({
    kind: Ask.admit,
    toPlain: (request: AdmitRequest) => request,
    run: ({ partition }, request) => partition.admit(request),
  }),
  batches: row({
    kind: Ask.batches,
    toPlain(call: BatchCall): BatchCall {
      if (call[0] !== 'read') return call;
      const { loan: _loan, ...sent } = call[1] as BatchReadRequest;
      return [call[0], Object.assign(sent, { allocate: undefined })];
    },
    run({ partition: { batches } }, call, signalOf): Promise<unknown> {
      if (call[0] === 'settle') {
        // The previous release sends the release of a holder's leases in a field of its own.
        const { release, ...request } = call[1] as WindowSettleRequest & { release?: WindowRelease };
        return batches.settle({ ...request, settlements: release ?? request.settlements });
      }
      return call[0] === 'wait'
        ? batches.wait({ ...call[1], signal: signalOf() })
        : callBatches(batches, ...call);
    },
  }),
  groupLocks: row({
    kind: Ask.groupLocks,
    toPlain: (call: LockCall) => call,
    run({ locks }, call, signalOf): Promise<unknown> {
      if (call[0] === 'acquire') return locks.acquire({ ...call[1], signal: signalOf() });
      if (call[0] === 'renew') return locks.renew(call[1], call[2]);
      return call[0] === 'list' ? locks.list(call[1]) : locks[call[0]](call[1]);
    },
  }),
  reclaim: row({
    kind: Ask.reclaim,
    toPlain: (claim: Claim) => claim,
    run: (leader, claim) => leader.reclaim(claim),
  }),
  receiveParked: row({
    kind: Ask.receiveParked,
    toPlain(request: ParkedRequest): ParkedRequest {
      const dispatchMode = { kind: 'lease', leaseMs: leaseMsOf(request.dispatchMode) } as const;
      const lock = request.lock && plainLock(request.lock);
      return { ...sentFields(PARKED_REQUEST, request), dispatchMode, lock };
    },
    run: (leader, request) => leader.receiving(() => leader.partition.receiveParked(request)),
    write: (w, deliveries, _names, leader) => leader.writeReceived(w, deliveries),
    read(r, attachment, [{ channel, sequences, dispatchMode }]) {
      const deliveries = attachment.readDeliveries(r);
      // Fail if deliveries are missing, or can no longer be acknowledged. The next leader parks those messages again.
      if (deliveries.length < sequences.length || (dispatchMode.kind === 'auto' && attachment.isEnded))
        return Promise.reject(
          new BrokerError(
            'unavailable',
            `The leader of queue '${channel}' has changed. Try again`,
            OUTCOME_UNKNOWN,
          ),
        );
      attachment.ackIfAuto(deliveries, dispatchMode);
      return deliveries;
    },
  }),
};
