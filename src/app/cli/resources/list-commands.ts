import { Option, type Command } from 'commander';
import * as v from 'valibot';
import { addApi, ApiClient } from '../client/api-client.ts';
import { deleteQueueCommand } from './delete-queue.ts';
import type { Terminal } from '../terminal/output.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { size, table, type Column } from '../terminal/table.ts';

const queue = v.looseObject({
  ...fieldsOf(responses.QueueStats, 'channel', 'ready', 'delayed', 'inFlight', 'bytes'),
  ...fieldsOf(responses.QueueStats, 'subChannels', 'consumers', 'waiters', 'settings'),
});
const log = v.looseObject(
  fieldsOf(
    responses.LogStats,
    'channel',
    'events',
    'bytes',
    'firstSequence',
    'lastSequence',
    'subscriptions',
  ),
);
const channel = v.looseObject(fieldsOf(responses.Channel, 'kind', 'channel', 'messages', 'subscribers'));

const more = { more: v.boolean() };

/** `polymq queues|logs|channels list`, and `polymq queues delete`. */
export function listCommands(program: Command, terminal: Terminal): void {
  const queues = program.command('queues').description('list or delete the queues of a running broker');
  const list = (group: Command, what: string): Command =>
    addApi(group.command('list [prefix]'), terminal)
      .description(`list ${what}, optionally only those whose names start with [prefix]`)
      .option('--json', 'print one JSON object per line');

  const queuesList = list(queues, 'queues and their message counts').action(async (prefix: string = '') => {
    const answer = await new ApiClient(queuesList).get(
      v.object({ queues: v.array(queue), ...more }),
      `queues?prefix=${encodeURIComponent(prefix)}`,
    );
    print(terminal, queuesList, { rows: answer.queues, more: answer.more }, [
      { heading: 'QUEUE', value: (row) => row.channel },
      { heading: 'READY', value: (row) => row.ready },
      { heading: 'DELAYED', value: (row) => row.delayed },
      { heading: 'IN FLIGHT', value: (row) => row.inFlight },
      { heading: 'CONSUMERS', value: (row) => row.consumers + row.waiters },
      { heading: 'SIZE', value: (row) => size(row.bytes) },
      ...(answer.queues.some(stateOf) ? [{ heading: 'STATE', value: stateOf }] : []),
    ]);
  });
  deleteQueueCommand(queues, terminal);

  const logs = program
    .command('logs')
    .description('list the logs: the topics, streams and Events Store channels that keep their messages');
  const logsList = list(logs, 'logs').action(async (prefix: string = '') => {
    const answer = await new ApiClient(logsList).get(
      v.object({ logs: v.array(log), ...more }),
      `logs?prefix=${encodeURIComponent(prefix)}`,
    );
    print(terminal, logsList, { rows: answer.logs, more: answer.more }, [
      { heading: 'LOG', value: (row) => row.channel },
      { heading: 'EVENTS', value: (row) => row.events },
      { heading: 'FIRST', value: (row) => row.firstSequence },
      { heading: 'LAST', value: (row) => row.lastSequence },
      { heading: 'READERS', value: (row) => row.subscriptions },
      { heading: 'SIZE', value: (row) => size(row.bytes) },
    ]);
  });

  const channels = program
    .command('channels')
    .description('list all channels: queues, logs and live channels');
  const channelsList = list(channels, 'channels of every kind')
    .addOption(
      new Option('--kind <kind>', 'list only channels of this kind').choices([
        'queue',
        'log',
        'events',
        'commands',
        'queries',
      ]),
    )
    .action(async (prefix: string = '') => {
      const { kind } = channelsList.opts<{ kind?: string }>();
      const answer = await new ApiClient(channelsList).get(
        v.object({ channels: v.array(channel), ...more }),
        `channels?prefix=${encodeURIComponent(prefix)}${kind === undefined ? '' : `&kind=${kind}`}`,
      );
      print(terminal, channelsList, { rows: answer.channels, more: answer.more }, [
        { heading: 'KIND', value: (row) => row.kind },
        { heading: 'CHANNEL', value: (row) => row.channel },
        { heading: 'MESSAGES', value: (row) => row.messages },
        { heading: 'SUBSCRIBERS', value: (row) => row.subscribers },
      ]);
    });
}

function stateOf({ settings }: v.InferOutput<typeof queue>): string {
  return 'pausedAt' in settings ? 'paused' : '';
}

function print<Row>(
  terminal: Terminal,
  command: Command,
  answer: { readonly rows: readonly Row[]; readonly more: boolean },
  columns: readonly Column<Row>[],
): void {
  const { rows } = answer;
  if (command.opts<{ json?: boolean }>().json === true) {
    for (const row of rows) terminal.out(`${JSON.stringify(row)}\n`);
  } else {
    terminal.out(table(rows, columns));
  }
  if (answer.more) terminal.error('polymq: The list is truncated. Give a name prefix to narrow it.\n');
}
