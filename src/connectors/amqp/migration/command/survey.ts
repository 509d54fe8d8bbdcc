// What the command learns when it looks at RabbitMQ as a whole.
import { QUEUE_TYPES } from '../../mapping/queue-type.ts';
import type { Read, SourceQueue } from './source-fields.ts';

/** What RabbitMQ has now in the selected virtual hosts. */
export interface Survey {
  /** When it began. */
  readonly at: number;
  /** By `keyOf`, whether they are selected or not. */
  readonly present: ReadonlyMap<string, SourceQueue>;
  /** The selected ones. */
  readonly queues: readonly SourceQueue[];
  readonly clients: readonly string[];
  /** The delayed exchanges. */
  readonly delayed: readonly Read<'delayed'>[];
  /** RabbitMQ's shovels, and the queues that they read, by `keyOf`. */
  readonly shovels: ReadonlySet<string>;
  readonly shovelled: ReadonlySet<string>;
  /** The queues that this run or an earlier one has added, by `keyOf`. */
  readonly own: ReadonlyMap<string, SourceQueue>;
}

interface OwnConnections {
  readonly name: string;
  readonly user: string;
  readonly vhosts: readonly string[];
}

/** A line for each kind of client. In each of `own.vhosts`, one connection may be the command's own. */
export function describeClients(all: readonly Read<'connection'>[], own: OwnConnections): readonly string[] {
  const ours = own.vhosts.flatMap((vhost) => {
    const similar = all.filter((one) => one.vhost === vhost && one.user === own.user);
    return (
      similar.find((one) => one.client_properties?.connection_name === own.name) ??
      similar.find(({ protocol }) => protocol === undefined) ??
      []
    );
  });
  const lines = all
    // The connection of a local shovel has the name of an Erlang process.
    .filter((one) => !ours.includes(one) && !one.name.startsWith('<'))
    .map(({ user = '?', name, vhost = '?', client_properties: properties }) => {
      const title = properties?.connection_name ? ` (${properties.connection_name})` : '';
      return `${user} at ${name.replace(/:\d+ -> .*/, '')}${title}, vhost '${vhost}'`;
    });
  return [...new Set(lines)].sort();
}

/** Why the owner of a queue could not get its messages from a copy. Undefined if the queue can move. */
export function whyStaying(queue: SourceQueue): string | undefined {
  const { name, type, exclusive, auto_delete, messages, consumers } = queue;
  if (exclusive === true) return 'it is exclusive to a client of RabbitMQ';
  if (name.startsWith('amq.')) return 'RabbitMQ has named it, so no client can declare it in Polymq';
  if (/^mqtt-(subscription|will)-/.test(name))
    return "it belongs to an MQTT session, whose device can read it only in RabbitMQ. Let the device connect there once more, or add --except-queue 'mqtt-*'";
  if ('x-internal-purpose' in queue.arguments)
    return 'a federation link of another broker reads it in RabbitMQ';
  if (!QUEUE_TYPES.some((known) => known === type)) return `Polymq has no queues of the type ${type}`;
  // A copy of a subscriber's queue would never get a consumer, and so never be deleted.
  return auto_delete && (messages === 0 || (consumers !== undefined && consumers > 0))
    ? 'it is an auto-delete queue that is empty or has a consumer in RabbitMQ'
    : undefined;
}
