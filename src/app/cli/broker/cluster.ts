import type { Command } from 'commander';
import * as v from 'valibot';
import { addApi, ApiClient, withQuery } from '../client/api-client.ts';
import type { Terminal } from '../terminal/output.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { table } from '../terminal/table.ts';
import { asUnknown, formatHealth, requireYes } from './cluster-health.ts';

const status = v.object(
  fieldsOf(
    responses.Cluster,
    'id',
    'node',
    'leaseLeftMs',
    'members',
    'channel',
    'partitions',
    'health',
    'withoutWork',
    'skippedDeclarations',
  ),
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

function formatSkipped(skipped: v.InferOutput<typeof status>['skippedDeclarations']): string {
  if (skipped === undefined) return '';
  const { node, count, declarations } = skipped;
  const more = count - declarations.length;
  return [
    `\nThe cluster serves without these declarations, which node ${node.slice(0, SHORT_ID)} cannot apply. Correct them, or the resources that they conflict with:\n`,
    ...declarations.map(({ place, reason }) => `- ${place}: ${reason}\n`),
    more > 0 ? `- ${more} not shown here. That node's log names all\n` : '',
  ].join('');
}

function formatWithoutWork(found: v.InferOutput<typeof status>['withoutWork']): string {
  if (found === undefined) return '';
  return `
These nodes cannot get any queues, because the cluster has too few partitions: ${found.nodes.map((id) => id.slice(0, SHORT_ID)).join(', ')}
Set NATS_PARTITIONS=${found.partitionsAdvised} and restart the nodes one by one. They then get new queues.
To spread the existing queues too, export the store and import it into a new cluster; see docs/cluster.md#add-nodes
`;
}

/** `counts` names each node that forwards connections, with their number. */
function formatForwarded(counts: readonly string[]): string {
  if (counts.length === 0) return '';
  return `\nConnections that are forwarded to the controller's leader, and close when it changes: ${counts.join(', ')}\n`;
}

function printStatus(found: v.InferOutput<typeof status>, terminal: Terminal): void {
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
  if (found.id !== undefined) terminal.out(`Cluster id: ${found.id}\n`);
  const offsets = found.members.map(
    ({ id, clockOffsetMs: ms }) => `${id.slice(0, SHORT_ID)} ${ms === undefined ? 'unknown' : `${ms} ms`}`,
  );
  terminal.out(`Clock offsets: ${offsets.join(', ')}\n`);
  if (found.partitions !== undefined) terminal.out(`\n${partitionsTable(found.partitions)}`);
  if (found.channel !== undefined)
    terminal.out(`${found.channel.name} is in partition ${found.channel.partition}\n`);
  terminal.out(formatWithoutWork(found.withoutWork));
  const forwarded = found.members.flatMap(({ id, forwardedConnections: count }) =>
    count === undefined ? [] : `${id.slice(0, SHORT_ID)} (${count})`,
  );
  terminal.out(formatForwarded(forwarded));
  for (const { id, restartNeeded } of found.members)
    if (restartNeeded !== undefined)
      terminal.out(
        `Node ${id.slice(0, SHORT_ID)} needs a restart for its changed settings: ${restartNeeded.join(', ')}\n`,
      );
  terminal.out(formatSkipped(found.skippedDeclarations));
  terminal.out(formatHealth(found.health));
}

/** `polymq cluster status`, asked of any node, whether it serves or waits. */
export function clusterCommand(program: Command, terminal: Terminal): void {
  const group = program.command('cluster').description('set up, inspect and repair a cluster');
  const show = addApi(group.command('status'), terminal)
    .description('show the nodes, partitions and NATS servers, and whether the cluster can lose a host')
    .option('--channel <name>', 'also show which partition holds this queue or log')
    .option('--check', 'exit with 0 if the cluster can lose a host now, 1 if not, and 3 if that is unknown')
    .option('--json', 'print the result as JSON')
    .action(async () => {
      const { json, channel, check } = show.opts<{ json?: boolean; channel?: string; check?: boolean }>();
      const found = await new ApiClient(show)
        .get(status, withQuery('cluster', { channel, fresh: 'true' }))
        .catch((error: unknown) => {
          throw check === true ? asUnknown(error) : error;
        });
      if (json === true) terminal.out(`${JSON.stringify(found)}\n`);
      else printStatus(found, terminal);
      if (check === true) requireYes(found.health);
    });
}
