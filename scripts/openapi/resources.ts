import { pauseBody } from '../../src/ops/api/queues/pauses.ts';
import { declarationsBody } from '../../src/ops/api/resources/declaration-routes.ts';
import * as v from 'valibot';
import { recordsBody, resetBody } from '../../src/ops/api/channels/partitions.ts';
import {
  cursorQuery,
  deleteQuery,
  problemsQuery,
  purgeBody,
  searchQuery,
  topologyQuery,
} from '../../src/ops/api/resources/resource-routes.ts';
import { dryRunBody } from '../../src/ops/api/resources/dry-run-route.ts';
import { reportQuery } from '../../src/ops/api/resources/resource-requests.ts';
import { fromShape, query, type Topic } from './schema.ts';

export const REPORT = { report: 'Adds `report` to the answer: what was done, in the form of a dry run.' };
const RUN_DESCRIPTION = 'While the answer has no `result`, ask again with its `id`.';
const DECLARATIONS_BODY = fromShape(declarationsBody, {
  files:
    'Each has the `name` under which its resources are remembered, and `lists`: by the key of each setting that declares resources, such as `connectors.aws.queues`, texts of JSON arrays that together are its list. A `path` tells two files of one name apart. The `gaps` of an imported file name what it only refers to, and say whether something was skipped.',
  prune: 'Also remove and replace what holds messages.',
});

export const RESOURCES: Topic = {
  name: 'Resources',
  description:
    "Queues, topics, subscriptions, exchanges, bindings and aliases, in their protocols' own words.",
  operations: {
    'GET /api/v1/resource-kinds': {
      id: 'listResourceKinds',
      summary: 'List the kinds of resources and the fields of their definitions',
      responses: { 200: ['The kinds.', 'ResourceKindList'] },
    },
    'GET /api/v1/resources': {
      id: 'listResources',
      summary: 'Search, sort and page resources',
      description:
        'With no parameters other than `kind`, `max` and `after`, it lists the resources by kind and id, without stats and aliases.',
      query: query(v.object({ ...searchQuery.entries, after: cursorQuery.entries.after }), {
        search: 'Text in the name, id or channel, in any case.',
        kind: 'Kinds, separated by commas. The list by kind and id takes only one.',
        protocol: 'Protocols, separated by commas: `sqs`, `sns`, `pubsub`, `amqp`, `native` or `alias`.',
        nested: '`false` leaves out built-in dead-letter queues, unless `kind` names only them.',
        sort: "`backlog` is a queue's ready messages, a reader's lag or a route's backlog.",
        after: 'In the list by kind and id: the `next` of the previous page.',
      }),
      responses: { 200: ['One page.', 'ResourcePage'] },
    },
    'POST /api/v1/resources/{kind}': {
      id: 'createResource',
      summary: 'Create a resource',
      body: 'Definition',
      query: query(reportQuery, REPORT),
      responses: {
        200: ['It existed already, and its protocol accepts that.', 'ChangedResource'],
        201: ['The resource.', 'ChangedResource'],
      },
      errors: [404, 409, 412],
    },
    'GET /api/v1/resources/{kind}/{id}': {
      id: 'getResource',
      summary: 'Get a resource with its links, consumers and problems',
      responses: { 200: ['The resource.', 'ResourceDetail'] },
      errors: [404],
    },
    'PATCH /api/v1/resources/{kind}/{id}': {
      id: 'updateResource',
      summary: "Change the given fields of a resource's definition",
      description: '`null` returns a field to its default, and removes an entry of a map.',
      query: query(reportQuery, REPORT),
      body: 'Definition',
      responses: { 200: ['The resource.', 'ChangedResource'] },
      errors: [404, 412],
    },
    'DELETE /api/v1/resources/{kind}/{id}': {
      id: 'deleteResource',
      summary: 'Delete a resource with its messages',
      query: query(deleteQuery, {
        ifEmpty: 'Keep a resource that holds messages, and answer 412.',
        ...REPORT,
      }),
      responses: { 200: ['Deleted, with `report=true`.', 'DeletedResource'], 204: ['Deleted.'] },
      errors: [404, 412],
    },
    'POST /api/v1/resources/{kind}/{id}/purge': {
      id: 'purgeResource',
      summary: "Delete a queue's ready and delayed messages, or the records of a topic with partitions",
      query: query(reportQuery, REPORT),
      body: fromShape(purgeBody, { inFlight: 'Also the messages in flight.' }),
      responses: { 200: ['Purged.', 'PurgedResource'] },
      errors: [404],
    },
    'POST /api/v1/resources/{kind}/{id}/pause': {
      id: 'pauseResource',
      summary: 'Stop the deliveries of a queue, stream, subscription or consumer group',
      description: 'Sends go on, and clients stay connected. The pause survives a restart and a failover.',
      body: fromShape(pauseBody, { dryRun: 'Change nothing.' }),
      responses: { 200: ['Paused.', 'PauseReport'] },
      errors: [404],
    },
    'POST /api/v1/resources/{kind}/{id}/resume': {
      id: 'resumeResource',
      summary: 'End the pause of a resource',
      body: fromShape(pauseBody, { dryRun: 'Change nothing.' }),
      responses: { 200: ['Resumed.', 'PauseReport'] },
      errors: [404],
    },
    'POST /api/v1/dry-runs': {
      id: 'dryRun',
      summary: 'Show what creating, updating, deleting or purging a resource would do',
      description: "It needs the action's rights, fails as the action would, and changes nothing.",
      body: fromShape(dryRunBody, {
        id: 'Not for `create`.',
        queue:
          'For `delete` and `purge`, in place of `kind` and `id`: a channel name, as in the routes of queues.',
        definition: 'The body of the `create` or `update` request.',
        ifEmpty: 'For `delete`.',
        inFlight: 'For `purge`.',
        delayed: 'For `purge` with `queue`.',
      }),
      responses: { 200: ['What it would do.', 'ActionReport'] },
      errors: [404, 409, 412],
    },
    'POST /api/v1/declarations/plan': {
      id: 'planDeclarations',
      summary: 'Show what applying files would create, change and remove',
      description: RUN_DESCRIPTION,
      body: DECLARATIONS_BODY,
      responses: { 200: ['The progress or the result.', 'DeclarationRun'] },
    },
    'POST /api/v1/declarations/apply': {
      id: 'applyDeclarations',
      summary: 'Make the resources what files declare',
      description: `${RUN_DESCRIPTION} It uses the caller's rights, and changes nothing if any step would be refused.`,
      body: DECLARATIONS_BODY,
      responses: { 200: ['The progress or the result.', 'DeclarationRun'] },
    },
    'GET /api/v1/declarations/runs/{id}': {
      id: 'getDeclarationRun',
      summary: 'Wait for the result of a plan or an apply',
      description:
        'It waits for half a second. A result is kept for a minute, for the user who began the run.',
      responses: { 200: ['The progress or the result.', 'DeclarationRun'] },
      errors: [404],
    },
    'POST /api/v1/migrations/{product}/{step}': {
      id: 'runMigrationStep',
      summary: 'Run a step of `polymq migrate`',
      description:
        'For administrators. The steps are internal to that command, and may change with each version.',
      body: { type: 'object' },
      responses: { 200: ["The step's result.", 'MigrationAnswer'] },
      errors: [404, 412],
    },
    'POST /api/v1/resources/{kind}/{id}/records': {
      id: 'readRecords',
      summary: "Browse, search or follow the committed records of a topic's partitions",
      body: fromShape(recordsBody, {
        partition: 'Only this partition.',
        offset: 'Begin at this offset. A topic with several partitions needs `partition` too.',
        time: 'Begin at this timestamp, in Unix milliseconds.',
        order:
          'Which records come first. The default is `oldest` with `offset` or `time`, and otherwise `newest`.',
        filter: 'As in the search of a queue. `text` also matches the key, and `attributes` are headers.',
        key: 'Only records with this key. Give one that is not UTF-8 in base64, or decoded.',
        cursor: 'The `cursor` or `endCursor` of an earlier response. It replaces `offset` and `time`.',
        max: 'The most records to return.',
        whole: 'Do not cut the bodies.',
        waitMs: 'With the order `oldest`: how long to wait if there is no record yet.',
      }),
      responses: { 200: ['The records.', 'RecordPage'] },
      errors: [404],
    },
    'POST /api/v1/resources/{kind}/{id}/reset-offsets': {
      id: 'resetOffsets',
      summary: 'Move the offsets of a consumer group that has no members',
      description:
        'Give one of `to`, `offset`, `time` and `shift`. An offset outside a partition becomes its start or its end.',
      body: fromShape(resetBody, {
        to: 'The start or the end of each partition.',
        offset: 'This offset in each partition.',
        time: 'The first record with this timestamp or a later one, in Unix milliseconds.',
        shift: 'Add this number, which may be negative, to each committed offset.',
        topic: 'Only this topic. The default is every topic in which the group has an offset.',
        partition: 'Only this partition.',
        dryRun: 'Only show the new offsets.',
      }),
      responses: { 200: ['The offsets.', 'OffsetReset'] },
      errors: [404, 412],
    },
    'GET /api/v1/resources/{kind}/{id}/history': {
      id: 'getResourceHistory',
      summary: "Get a resource's recent depth, rates and age",
      responses: { 200: ['The samples.', 'History'] },
      errors: [404],
    },
    'GET /api/v1/history': {
      id: 'getHistory',
      summary: 'Get the recent depth, rates and age of all queues together',
      responses: { 200: ['The samples.', 'History'] },
    },
    'GET /api/v1/problems': {
      id: 'listProblems',
      summary: 'List what is stuck or probably wrong, with who holds it and what to do',
      query: query(problemsQuery, {
        search: 'Only the resources with this text in their names.',
        max: 'The most resources whose problems to return.',
      }),
      responses: { 200: ['The problems.', 'ProblemList'] },
    },
    'GET /api/v1/topology': {
      id: 'getTopology',
      summary: 'Get the map of where messages flow',
      query: query(topologyQuery, {
        search: 'Only the nodes with this text in their names, and their neighbours.',
        focus: 'Only the node with this id, and its neighbours.',
        paths: 'With `focus`: all that its messages can come from or go to, in place of its neighbours.',
        depth: 'How many edges away a neighbour may be. The default is 2 for `focus` and 1 for `search`.',
        max: 'The most nodes to return.',
      }),
      responses: { 200: ['The map.', 'Topology'] },
      errors: [404],
    },
  },
};
