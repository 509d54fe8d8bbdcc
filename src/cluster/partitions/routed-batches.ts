import type { BatchLogs } from '../../core/batch-types.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Numbered } from '../../core/call-types.ts';

/** The methods of `BatchLogs` that concern one log. */
export type BatchMethod = Exclude<keyof BatchLogs, 'wait'>;

interface OfOneLog extends Numbered {
  readonly channel: ChannelName;
}

/** Makes a `BatchLogs` whose calls about one log all go through `route`. */
export function routedBatches(
  route: (method: BatchMethod, request: OfOneLog) => Promise<unknown>,
  wait: BatchLogs['wait'],
): BatchLogs {
  const routed = <Method extends BatchMethod>(method: Method): BatchLogs[Method] =>
    ((request: OfOneLog) => route(method, request)) as BatchLogs[Method];
  return {
    append: routed('append'),
    read: routed('read'),
    findTime: routed('findTime'),
    measure: routed('measure'),
    describe: routed('describe'),
    trim: routed('trim'),
    rewrite: routed('rewrite'),
    setWindow: routed('setWindow'),
    describeWindow: routed('describeWindow'),
    lease: routed('lease'),
    settle: routed('settle'),
    wait,
  };
}

/** Makes a call that `routedBatches` has passed on. */
export function callBatches(batches: BatchLogs, method: BatchMethod, request: OfOneLog): Promise<unknown> {
  return batches[method](request as never);
}
