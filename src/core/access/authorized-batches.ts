import { rejecting } from '../../base/rejecting.ts';
import type { BatchLogs } from '../batch-types.ts';
import type { ChannelName } from '../channel-name.ts';
import type { Client } from './gatekeeper.ts';
import type { Access } from './resource.ts';

/** The batch logs as one client may use them. Deleting and rewriting records needs Manage, as deleting the log does. */
export function authorizedBatches(
  batches: BatchLogs,
  client: Pick<Client, 'require' | 'requireSight' | 'noteChange'>,
): BatchLogs {
  const checked =
    <Request extends { readonly channel: ChannelName }, Result>(
      access: Access,
      call: (request: Request) => Promise<Result>,
    ) =>
    (request: Request): Promise<Result> =>
      rejecting(() => {
        client.require('log', access, request.channel);
        return call(request);
      });
  return {
    append: checked('write', (batch) => batches.append(batch)),
    read: checked('read', (request) => batches.read(request)),
    findTime: checked('read', (request) => batches.findTime(request)),
    measure: checked('read', (request) => batches.measure(request)),
    trim: checked('manage', async (request) => {
      const result = await batches.trim(request);
      client.noteChange('trim-log', request.channel);
      return result;
    }),
    rewrite: checked('manage', (request) => batches.rewrite(request)),
    setWindow: checked('manage', (request) => batches.setWindow(request)),
    describeWindow: checked('read', (request) => batches.describeWindow(request)),
    lease: checked('read', (request) => batches.lease(request)),
    settle: checked('read', (request) => batches.settle(request)),
    async describe(request) {
      client.requireSight('log', request.channel);
      return batches.describe(request);
    },
    // A wait returns no records, so it need not end when the client loses its right.
    async wait(request) {
      for (const { channel } of request.positions) client.require('log', 'read', channel);
      return batches.wait(request);
    },
  };
}
