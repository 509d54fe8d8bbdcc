import * as v from 'valibot';
import { cursorQuery, purgeBody, searchQuery, topologyQuery } from '../../src/ops/api/resource-routes.js';
import { fromShape, query, type Topic } from './schema.js';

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
        after: 'In the list by kind and id: the `next` of the previous page.',
      }),
      responses: { 200: ['One page.', 'ResourcePage'] },
    },
    'POST /api/v1/resources/{kind}': {
      id: 'createResource',
      summary: 'Create a resource',
      body: 'Definition',
      responses: { 201: ['The resource.', 'ResourceDetail'] },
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
      body: 'Definition',
      responses: { 200: ['The resource.', 'ResourceDetail'] },
      errors: [404, 412],
    },
    'DELETE /api/v1/resources/{kind}/{id}': {
      id: 'deleteResource',
      summary: 'Delete a resource with its messages',
      responses: { 204: ['Deleted.'] },
      errors: [404, 412],
    },
    'POST /api/v1/resources/{kind}/{id}/purge': {
      id: 'purgeResource',
      summary: "Delete a queue's ready and delayed messages",
      body: fromShape(purgeBody, { inFlight: 'Also the messages in flight.' }),
      responses: { 200: ['Purged.', 'PurgeResult'] },
      errors: [404],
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
    'GET /api/v1/topology': {
      id: 'getTopology',
      summary: 'Get the map of where messages flow',
      query: query(topologyQuery, {
        search: 'Only the nodes with this text in their names, and their neighbours.',
        focus: 'Only the node with this id, and its neighbours.',
        depth: 'How many edges away a neighbour may be. The default is 2 for `focus` and 1 for `search`.',
        max: 'The most nodes to return.',
      }),
      responses: { 200: ['The map.', 'Topology'] },
      errors: [404],
    },
  },
};
