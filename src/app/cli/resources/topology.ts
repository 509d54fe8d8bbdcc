import type { Command } from 'commander';
import * as v from 'valibot';
import { escapeLine } from '../../../base/terminal-text.ts';
import { addApi, ApiClient, withQuery } from '../client/api-client.ts';
import type { Terminal } from '../terminal/output.ts';
import { problems } from './resource-output.ts';

const node = v.looseObject({
  id: v.string(),
  type: v.string(),
  name: v.string(),
  scope: v.optional(v.string()),
  deadLetterSources: v.optional(v.looseObject({ ids: v.array(v.string()), total: v.number() })),
  stats: v.looseObject({
    ready: v.optional(v.number()),
    blocked: v.optional(v.number()),
    inRate: v.optional(v.number()),
    lag: v.optional(v.number()),
  }),
  problems,
});
const edge = v.looseObject({
  from: v.string(),
  to: v.string(),
  relation: v.string(),
  label: v.optional(v.string()),
  inactive: v.optional(v.string()),
  rate: v.optional(v.number()),
  backlog: v.optional(v.number()),
});
const topology = v.object({
  nodes: v.array(node),
  edges: v.array(edge),
  total: v.number(),
  truncated: v.boolean(),
  brokerProblems: v.optional(problems),
});

/** `polymq topology`, which prints each resource with where its messages go, and what is probably wrong. */
export function topologyCommand(program: Command, terminal: Terminal): void {
  const command = addApi(program.command('topology [search]'), terminal)
    .description('show where messages flow and what is probably wrong, optionally only around [search]')
    .option('--focus <node>', 'show only the neighbourhood of one node, given as KIND:ID')
    .option('--depth <edges>', 'the size of the neighbourhood')
    .option('-n, --max <count>', 'the most nodes to show, up to 2000', '500')
    .option('--json', 'print the nodes and edges as one JSON object')
    .action(async (search?: string) => {
      const { focus, depth, max, json } = command.opts<Record<string, string | undefined>>();
      const answer = await new ApiClient(command).get(
        topology,
        withQuery('topology', { search, focus, depth, max }),
      );
      terminal.out(json === undefined ? formatTopology(answer) : `${JSON.stringify(answer)}\n`);
      if (answer.truncated)
        terminal.error(
          `polymq: Only a part of the ${answer.total} nodes and their edges is shown. Give a search text or --focus.\n`,
        );
    });
}

function formatTopology({ nodes, edges, brokerProblems = [] }: v.InferOutput<typeof topology>): string {
  const labels = new Map(
    nodes.map(({ id, type, name, scope }) => [
      id,
      `${type} ${name}${scope === undefined ? '' : ` in ${scope}`}`,
    ]),
  );
  const lines = nodes.flatMap(
    ({ id, deadLetterSources, stats: { ready = 0, blocked = 0, inRate = 0, lag = 0 }, problems: found }) => {
      const stats = [
        ...(ready > 0 ? [`${ready} ready`] : []),
        ...(blocked > 0 ? [`${blocked} of them blocked`] : []),
        ...(lag > 0 ? [`lag ${lag}`] : []),
        ...(inRate > 0 ? [`${inRate}/s`] : []),
      ];
      return [
        `${labels.get(id) ?? id}${stats.length > 0 ? ` (${stats.join(', ')})` : ''}`,
        ...edges
          .filter(({ from }) => from === id)
          .map(({ to, relation, label, inactive, rate = 0, backlog }) => {
            const traffic = backlog === undefined ? '' : ` (${rate}/s, backlog ${backlog})`;
            return `  -> ${labels.get(to) ?? to} [${relation}${label === undefined ? '' : ` ${label}`}]${traffic}${inactive === undefined ? '' : ` (${inactive})`}`;
          }),
        ...formatSources(deadLetterSources, labels),
        ...found.map(({ message }) => `  ! ${message}`),
      ];
    },
  );
  return [...brokerProblems.map(({ message }) => `! ${message}`), ...lines]
    .map((line) => `${escapeLine(line)}\n`)
    .join('');
}

function formatSources(
  sources: v.InferOutput<typeof node>['deadLetterSources'],
  labels: ReadonlyMap<string, string>,
): readonly string[] {
  if (sources === undefined || sources.total === 0) return [];
  const { ids, total } = sources;
  const more = total > ids.length ? ` and ${total - ids.length} more` : '';
  return [`  <- dead letters of ${ids.map((id) => labels.get(id) ?? id).join(', ')}${more}`];
}
