import * as v from 'valibot';
import { MESSAGE_STATES } from '../../../core/browse-types.ts';
import { inPath, withQuery } from '../client/api-client.ts';
import { CommandFailure, EXIT } from '../terminal/output.ts';
import { pathOf } from '../resources/resource-path.ts';
import { describeChannel, type NamedTopic } from '../broker/warnings.ts';
import { filter, flag, maxItems, optionalText, outgoing, queue, segment, whole } from './inputs.ts';
import { searchQueue } from './queue-search.ts';
import { dataResult, RESULT_LIMITS } from './results.ts';
import { anyAnswer, READ_ONLY, tool, type Tool, type ToolContext } from './tool.ts';
import { tracePath } from './trace-path.ts';
import { recordsPath } from '../messages/records.ts';

const recordPage = v.object({
  records: v.array(anyAnswer),
  examined: v.number(),
  partlyDecoded: v.optional(v.number()),
  more: v.boolean(),
  cursor: v.string(),
});

const searchMessages = tool('search_messages', {
  title: 'Search a queue',
  description: `Lists the messages of a queue or of a topic with partitions, or those that match, without consuming or leasing any. Dead letters come with their source and reason. Bodies are cut after at most ${RESULT_LIMITS.textChars} characters; get_message shows more.`,
  annotations: READ_ONLY,
  input: {
    queue,
    ...filter,
    state: v.optional(v.picklist(MESSAGE_STATES), 'ready'),
    cursor: optionalText('The `cursor` of the previous result, to continue the search.'),
    max: maxItems(10, 50),
  },
  async run({ text, fields, attributes, ...search }, context) {
    const { topic } = (await describeChannel(context.api, search.queue, context.signal)) ?? {};
    const { cursor, max } = search;
    if (topic !== undefined)
      return topicRecords(context, topic, { cursor, max, filter: { text, fields, attributes } });
    const found = await searchQueue(context, { ...search, filter: { text, fields, attributes } });
    const more = 'The search has not reached the end of the queue. To continue, pass its `cursor`.';
    return dataResult(found, found.cursor === undefined ? [] : [more]);
  },
});

const getMessage = tool('get_message', {
  title: 'Read one message',
  description: `Shows one message of a queue with up to ${RESULT_LIMITS.messageChars} characters of its body, without consuming or leasing it.`,
  annotations: READ_ONLY,
  input: { queue, ref: segment("The message's `ref` from search_messages.") },
  async run(input, { api, signal }) {
    const path = `queues/${inPath(input.queue)}/messages/${inPath(input.ref)}`;
    return dataResult(await api.get(anyAnswer, path, { signal }), [], RESULT_LIMITS.messageChars);
  },
});

const readLog = tool('read_log', {
  title: 'Read a log',
  description:
    'Shows the newest messages of a topic or stream that keeps its messages, or those from a sequence number on. A topic with partitions is read across them, or from an offset or a time. No subscriber is affected.',
  annotations: READ_ONLY,
  input: {
    channel: segment("The log's `channel` from list_resources."),
    from: v.optional(whole(1, Number.MAX_SAFE_INTEGER, 'The first sequence number to read.')),
    partition: v.optional(whole(0, 1_000_000, 'Of a topic with partitions: only this one.')),
    offset: v.optional(whole(0, Number.MAX_SAFE_INTEGER, 'Of such a topic: the first offset to read.')),
    time: v.optional(
      whole(0, Number.MAX_SAFE_INTEGER, 'Of such a topic: read on from these Unix milliseconds.'),
    ),
    cursor: optionalText('Of such a topic: the `cursor` of the previous result, to continue.'),
    max: maxItems(10, 50),
  },
  async run({ channel, from, max, ...place }, context) {
    const { api, signal } = context;
    const { topic } = (await describeChannel(api, channel, signal)) ?? {};
    if (topic !== undefined && from === undefined) return topicRecords(context, topic, { ...place, max });
    if (topic !== undefined)
      throw new CommandFailure(EXIT.usage, [
        'This topic has partitions. Use `offset` or `time` in place of `from`.',
      ]);
    if (Object.keys(place).length > 0)
      throw new CommandFailure(EXIT.usage, [
        '`partition`, `offset`, `time` and `cursor` need a topic with partitions.',
      ]);
    const path = withQuery(`logs/${inPath(channel)}/events`, {
      from,
      max,
      last: from === undefined ? max : undefined,
    });
    return dataResult(await api.get(anyAnswer, path, { signal }));
  },
});

const trace = tool('trace', {
  title: 'Trace messages',
  description:
    'Answers "why did my message not arrive?". With `text`, `fields`, `attributes` or `problemsOnly`, finds traced messages, including those that were consumed or dropped. With `messageId`, shows everything that happened to that message and its copies, and why it waits. With `channel` alone, shows the newest events there.',
  annotations: READ_ONLY,
  input: {
    messageId: optionalText('The id of a message. It takes no other field.'),
    text: optionalText('Text in the body, an attribute or the correlation id, such as an order number.'),
    fields: filter.fields,
    attributes: filter.attributes,
    problemsOnly: flag('Only messages that were dropped, refused or dead-lettered, or that are stuck.'),
    channel: optionalText('Only this channel. `*` matches any text.'),
    max: maxItems(20, 200),
  },
  async run({ problemsOnly = false, ...query }, { api, signal }) {
    const hasPairs = Object.keys({ ...query.fields, ...query.attributes }).length > 0;
    if ((query.messageId ?? query.text ?? query.channel) === undefined && !problemsOnly && !hasPairs)
      throw new CommandFailure(EXIT.usage, [
        'Give messageId, text, fields, attributes, problemsOnly or channel.',
      ]);
    const path = tracePath({ ...query, problems: problemsOnly ? 'true' : undefined });
    return dataResult(await api.get(anyAnswer, path, { signal }));
  },
});

const previewRouting = tool('preview_routing', {
  title: 'Preview where a message would go',
  description:
    'Shows which subscriptions or bindings of a topic or exchange would take a message, and why the others would not. Nothing is sent.',
  annotations: READ_ONLY,
  input: outgoing,
  async run({ kind, name, ...message }, { api, signal }) {
    const path = `${await pathOf(api, kind, name)}/publish`;
    return dataResult(await api.post(anyAnswer, path, { ...message, dryRun: true }, { signal }));
  },
});

export const MESSAGE_TOOLS: readonly Tool[] = [searchMessages, getMessage, readLog, trace, previewRouting];

/** One step through the records of a topic with partitions. The fields that only serve a copy are left out. */
async function topicRecords(
  { api, signal }: ToolContext,
  topic: NamedTopic,
  query: object,
): Promise<ReturnType<typeof dataResult>> {
  const body = { partition: topic.partition, ...query };
  const { records, examined, partlyDecoded, more, cursor } = await api.post(
    recordPage,
    recordsPath(topic),
    body,
    {
      signal,
    },
  );
  const shown = records.map(
    ({ attributes: _attributes, properties: _properties, protocol: _protocol, ...rest }) => rest,
  );
  const note = 'The topic has more records. To continue, repeat the call with its `cursor`.';
  return dataResult({ records: shown, examined, partlyDecoded, ...(more && { cursor }) }, more ? [note] : []);
}
