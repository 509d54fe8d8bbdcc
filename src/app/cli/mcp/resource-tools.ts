import * as v from 'valibot';
import { SORT_KEYS } from '../../../ops/resources/types.ts';
import { withQuery } from '../client/api-client.ts';
import { CommandFailure, EXIT } from '../terminal/output.ts';
import { kindsAnswer } from '../resources/resource-output.ts';
import { pathOf } from '../resources/resource-path.ts';
import { maxItems, offset, optionalText, resource, whole } from './inputs.ts';
import { dataResult } from './results.ts';
import { anyAnswer, READ_ONLY, tool, type Tool } from './tool.ts';

const resourcePage = v.looseObject({ resources: v.array(anyAnswer) });

const listResources = tool('list_resources', {
  title: 'List resources',
  description:
    'Lists the queues, topics, subscriptions, consumer groups, exchanges and bindings of all protocols, with their message counts. Other tools take the `kind`, `id` and `channel` from here.',
  annotations: READ_ONLY,
  input: {
    search: optionalText('Only resources whose names contain this text.'),
    kind: optionalText('Only these kinds, separated by commas.'),
    protocol: optionalText('Only these protocols, separated by commas.'),
    sort: v.optional(
      v.pipe(v.picklist(SORT_KEYS), v.description('By name, or by a figure, largest first.')),
      'name',
    ),
    offset,
    max: maxItems(50, 200),
  },
  async run(query, { api, signal }) {
    const path = withQuery('resources', { ...query, order: query.sort === 'name' ? 'asc' : 'desc' });
    const page = await api.get(resourcePage, path, { signal });
    const resources = page.resources.map(({ definition: _definition, links: _links, ...summary }) => summary);
    return dataResult({ ...page, resources });
  },
});

const describeResource = tool('describe_resource', {
  title: 'Describe a resource',
  description:
    "Shows one resource's settings, counts, links, consumers and likely problems. It includes a topic's partitions, and a consumer group's members, offsets and lag.",
  annotations: READ_ONLY,
  input: resource,
  run: async ({ kind, name }, { api, signal }) =>
    dataResult(await api.get(anyAnswer, await pathOf(api, kind, name), { signal })),
});

const listResourceKinds = tool('list_resource_kinds', {
  title: 'List the kinds of resources',
  description:
    "Lists the kinds of resources and their protocols. With `kind`, shows the fields of that kind's definition.",
  annotations: READ_ONLY,
  input: { kind: optionalText('The kind whose fields to show.') },
  async run({ kind }, { api, signal }) {
    const { kinds } = await api.get(kindsAnswer, 'resource-kinds', { signal });
    if (kind === undefined) return dataResult({ kinds: kinds.map(({ fields: _fields, ...rest }) => rest) });
    const found = kinds.find((one) => one.kind === kind);
    if (found !== undefined) return dataResult(found);
    const names = kinds.map((one) => one.kind).join(', ');
    throw new CommandFailure(EXIT.usage, [`There is no kind '${kind}'. The kinds are: ${names}.`]);
  },
});

const getTopology = tool('get_topology', {
  title: 'Show the topology',
  description:
    'Shows where messages flow: resources as nodes, with their likely problems, and subscriptions, bindings and dead-letter routes as edges.',
  annotations: READ_ONLY,
  input: {
    search: optionalText('Only the surroundings of resources whose names contain this text.'),
    focus: optionalText('Only the surroundings of the node with this `id`.'),
    depth: v.optional(whole(0, 10, 'How many edges the surroundings reach.')),
    max: maxItems(60, 200),
  },
  run: async (query, { api, signal }) =>
    dataResult(await api.get(anyAnswer, withQuery('topology', query), { signal })),
});

const listProblems = tool('list_problems', {
  title: 'List problems',
  description:
    'Answers "what is wrong, and who is stuck?". Lists stalled consumers, blocked groups and partitions, redelivery loops, growing backlogs, drops, refused senders, dead letters and missing targets, each with advice. It needs no tracing.',
  annotations: READ_ONLY,
  input: {
    search: optionalText('Only the problems of resources whose names contain this text.'),
    max: maxItems(30, 200),
  },
  run: async (query, { api, signal }) =>
    dataResult(await api.get(anyAnswer, withQuery('problems', query), { signal })),
});

const listConnections = tool('list_connections', {
  title: 'List connections',
  description:
    'Lists the connected clients and what they consume. With access rules, only administrators may.',
  annotations: READ_ONLY,
  input: {
    search: optionalText('Only connections whose peer, user, name or queues contain this text.'),
    protocol: optionalText('Only these protocols, separated by commas.'),
    offset,
    max: maxItems(50, 200),
  },
  run: async (query, { api, signal }) =>
    dataResult(await api.get(anyAnswer, withQuery('connections', query), { signal })),
});

export const RESOURCE_TOOLS: readonly Tool[] = [
  listResources,
  describeResource,
  listResourceKinds,
  getTopology,
  listProblems,
  listConnections,
];
