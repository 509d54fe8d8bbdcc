import type { Command } from 'commander';
import * as v from 'valibot';
import { addApi, ApiClient } from '../client/api-client.js';
import type { Terminal } from '../terminal/output.js';
import { fieldsOf, responses } from '../client/response-fields.js';
import { table } from '../terminal/table.js';

const status = v.object(
  fieldsOf(responses.Cluster, 'node', 'leaseLeftMs', 'members', 'channel', 'partitions'),
);

type Partitions = NonNullable<v.InferOutput<typeof status>['partitions']>;

/** Characters of a member's name that tell it from the others. */
const SHORT_ID = 8;

function partitionsTable(partitions: Partitions): string {
  return table(partitions, [
    { heading: 'PARTITION', value: ({ partition }) => partition },
    { heading: 'LEADER', value: ({ owner }) => owner?.slice(0, SHORT_ID) ?? 'none' },
    { heading: 'EPOCH', value: ({ epoch }) => epoch ?? 0 },
    { heading: 'LEASE AGE MS', value: ({ leaseAgeMs }) => leaseAgeMs ?? 0 },
    { heading: 'CHANNELS', value: ({ channels }) => channels },
    { heading: 'OUTBOX', value: ({ letters }) => letters ?? 0 },
    {
      heading: 'FOLLOWERS (LAG)',
      value: ({ followers }) =>
        followers.map(({ id, lag }) => `${id.slice(0, SHORT_ID)} (${lag})`).join(', '),
    },
  ]);
}

/** `polymq cluster status`, asked of any node, whether it serves or waits. */
export function clusterCommand(program: Command, terminal: Terminal): void {
  const group = program.command('cluster').description('inspect a cluster');
  const show = addApi(group.command('status'), terminal)
    .description('show the nodes, the leader of each partition, and the lag of the followers')
    .option('--channel <name>', 'also show which partition holds this queue or log')
    .option('--json', 'print the result as JSON')
    .action(async () => {
      const { json, channel } = show.opts<{ json?: boolean; channel?: string }>();
      const query = channel === undefined ? '' : `?channel=${encodeURIComponent(channel)}`;
      const found = await new ApiClient(show).get(status, `cluster${query}`);
      if (json === true) {
        terminal.out(`${JSON.stringify(found)}\n`);
        return;
      }
      const { node, leaseLeftMs } = found;
      terminal.out(
        table(found.members, [
          { heading: 'MEMBER', value: ({ id }) => (id === node ? `${id} *` : id) },
          { heading: 'HOST', value: ({ host }) => host },
          { heading: 'ROLE', value: ({ role }) => role },
          { heading: 'EPOCH', value: ({ epoch }) => epoch },
          { heading: 'LAG', value: ({ lag }) => lag },
        ]),
      );
      if (leaseLeftMs !== undefined)
        terminal.out(
          `The leadership lease of this node (*) expires in ${leaseLeftMs} ms unless it is renewed.\n`,
        );
      if (found.partitions !== undefined) terminal.out(`\n${partitionsTable(found.partitions)}`);
      if (found.channel !== undefined)
        terminal.out(`${found.channel.name} is in partition ${found.channel.partition}\n`);
    });
}
