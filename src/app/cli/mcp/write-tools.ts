import type { ToolAnnotations } from '@modelcontextprotocol/server';
import * as v from 'valibot';
import { inPath } from '../client/api-client.ts';
import { CommandFailure, EXIT } from '../terminal/output.ts';
import { dryRun, withReport } from '../resources/reports.ts';
import { findResource, pathOf } from '../resources/resource-path.ts';
import { filter, flag, kind, optionalText, outgoing, queue, resource, whole } from './inputs.ts';
import { dataResult } from './results.ts';
import { anyAnswer, tool, type Tool } from './tool.ts';

const ADDS: ToolAnnotations = {
  readOnlyHint: false,
  destructiveHint: false,
  idempotentHint: false,
  openWorldHint: false,
};
const DESTROYS: ToolAnnotations = { ...ADDS, destructiveHint: true };

const DRY_RUN = { dryRun: flag('Only say what this would do, and change nothing.') };

const redriveStep = v.looseObject({
  results: v.array(v.looseObject({ status: v.string() })),
  cursor: v.optional(v.string()),
});

const sendMessage = tool('send_message', {
  title: 'Send a message',
  description:
    'Sends one message to an existing queue, topic or exchange, as a client of its protocol would. Consumers and push endpoints will act on it.',
  annotations: { ...ADDS, openWorldHint: true },
  input: {
    ...outgoing,
    delayMs: v.optional(whole(0, Number.MAX_SAFE_INTEGER, 'Hold it back for this long.')),
  },
  run: async ({ kind: ofKind, name, ...message }, { api }) =>
    dataResult(await api.post(anyAnswer, `${await pathOf(api, ofKind, name)}/publish`, message)),
});

const createResource = tool('create_resource', {
  title: 'Create a resource',
  description: 'Creates a queue, topic, subscription, exchange or binding.',
  // A subscription can push to any address.
  annotations: { ...ADDS, openWorldHint: true },
  input: {
    kind,
    definition: v.pipe(
      v.record(v.string(), v.unknown()),
      v.description('The fields that list_resource_kinds shows for the kind, such as {"name": "orders"}.'),
    ),
    ...DRY_RUN,
  },
  async run({ dryRun: isDry, ...input }, { api }) {
    if (isDry === true) return dataResult({ report: await dryRun(api, { action: 'create', ...input }) });
    return dataResult(
      await api.post(anyAnswer, `resources/${inPath(input.kind)}?report=true`, input.definition),
    );
  },
});

const deleteResource = tool('delete_resource', {
  title: 'Delete a resource',
  description:
    'Deletes a resource with all its messages. This cannot be undone, so use `dryRun` first to see what goes with it.',
  annotations: { ...DESTROYS, idempotentHint: true },
  input: { ...resource, ...DRY_RUN },
  async run({ dryRun: isDry, ...input }, { api }) {
    const { key, path } = await findResource(api, input.kind, input.name);
    if (isDry === true) return dataResult({ report: await dryRun(api, { action: 'delete', ...key }) });
    return dataResult({ ...input, deleted: true, ...(await api.delete(withReport, `${path}?report=true`)) });
  },
});

const purgeQueue = tool('purge_queue', {
  title: 'Purge a queue',
  description:
    "Deletes a queue's ready and delayed messages, or the records of a topic with partitions. This cannot be undone.",
  annotations: DESTROYS,
  input: { ...resource, inFlight: flag('Also delete the messages that consumers hold.'), ...DRY_RUN },
  async run({ dryRun: isDry, inFlight = false, ...input }, { api }) {
    const { key, path } = await findResource(api, input.kind, input.name);
    if (isDry === true)
      return dataResult({ report: await dryRun(api, { action: 'purge', ...key, inFlight }) });
    return dataResult(await api.post(anyAnswer, `${path}/purge?report=true`, { inFlight }));
  },
});

const redriveMessages = tool('redrive_messages', {
  title: 'Redrive dead letters',
  description:
    'Moves messages out of a dead-letter queue, each to the queue that it came from. Select them in one way: by `refs`, by `text`, `fields` and `attributes`, or with `all`. The result counts the moved messages and lists those that stayed.',
  annotations: { ...DESTROYS, openWorldHint: true },
  input: {
    queue,
    refs: v.optional(
      v.pipe(v.array(v.string()), v.minLength(1), v.description('The `ref` of each, from search_messages.')),
    ),
    ...filter,
    all: flag('Select all ready messages.'),
    to: optionalText('The `channel` of a queue to move them to instead.'),
    cursor: optionalText('The `cursor` of the previous result, to continue.'),
  },
  async run({ refs, text, fields, attributes, all = false, to, cursor, ...input }, { api }) {
    const hasFilter = text !== undefined || Object.keys({ ...fields, ...attributes }).length > 0;
    if ([refs !== undefined, hasFilter, all].filter(Boolean).length !== 1)
      throw new CommandFailure(EXIT.usage, [
        'Select the messages in one way: by refs, by a filter, or with all.',
      ]);
    const selection = refs === undefined ? { filter: { text, fields, attributes }, cursor } : { refs };
    const { results, ...step } = await api.post(redriveStep, `queues/${inPath(input.queue)}/redrive`, {
      ...selection,
      to,
    });
    const left = results.filter(({ status }) => status !== 'redriven');
    const more = 'More messages may match. To continue, pass the `cursor`.';
    return {
      ...dataResult({ ...step, left }, step.cursor === undefined ? [] : [more]),
      isError: left.length > 0,
    };
  },
});

export const WRITE_TOOLS: readonly Tool[] = [
  sendMessage,
  createResource,
  deleteResource,
  purgeQueue,
  redriveMessages,
];
