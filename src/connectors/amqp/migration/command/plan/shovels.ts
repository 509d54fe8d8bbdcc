// Decides which of RabbitMQ's shovels are copied. A copy serves the publishers in Polymq, and the original those in RabbitMQ.
import { unescape } from 'node:querystring';
import { isObject } from '../../../../../base/json.ts';
import type { Table } from '../../../../../input/schemas/read.ts';
import { keyOf, labelOf, type QueueName } from '../../steps.ts';
import type { SourceQueue } from '../source-fields.ts';
import { riskName, type Finding } from './findings.ts';
import { nameOf } from './source-estate.ts';

export interface Choice {
  /** The queues of the selected virtual hosts, and those of them that move, by `keyOf`. */
  readonly present: ReadonlyMap<string, SourceQueue>;
  readonly copied: ReadonlyMap<string, SourceQueue>;
  readonly hasVhost: (vhost: string) => boolean;
}

/** The virtual host and the queue of a shovel's end, if its URI has no host. The name is empty for an exchange. */
export function localEndOf(shovel: Table, side: 'src' | 'dest'): QueueName | undefined {
  const paths = [shovel[`${side}-uri`]].flat().map((uri) => /^amqp:\/\/(?:\/([^@?]*))?$/.exec(String(uri)));
  if (paths.includes(null)) return undefined;
  const queue = shovel[`${side}-queue`];
  return { vhost: unescape(paths[0]?.[1] || '/'), name: typeof queue === 'string' ? queue : '' };
}

/** `copied` and `unrelated` need no word. A finding says why a shovel that concerns the selection stays in RabbitMQ. */
export function judgeShovel(
  entry: Table,
  { present, copied, hasVhost }: Choice,
): 'copied' | 'unrelated' | Finding {
  const value = isObject(entry['value']) ? entry['value'] : {};
  const shovel = nameOf(entry);
  const label = labelOf(shovel, 'shovel');
  const risk = { name: riskName('shovel', shovel), queues: [] };
  const [source, destination] = [localEndOf(value, 'src'), localEndOf(value, 'dest')];
  const moves = (end: QueueName | undefined): boolean =>
    end !== undefined && hasVhost(end.vhost) && (!present.has(keyOf(end)) || copied.has(keyOf(end)));
  const isLocal = source !== undefined && destination !== undefined;
  if (!moves(source) && !moves(destination) && (isLocal || !hasVhost(shovel.vhost))) return 'unrelated';
  const isLasting = (value['src-delete-after'] ?? value['delete-after'] ?? 'never') === 'never';
  // One to or from another host would compete with the one in RabbitMQ, or close a circle. Its URIs also have passwords.
  // A stream is copied whole, so a shovel would read each of its messages on both brokers.
  if (!isLocal || !isLasting || present.get(keyOf(source))?.type === 'stream') {
    const text = `${label} keeps running in RabbitMQ`;
    const problem =
      'and misses what is published to its exchange in Polymq. Create it there before the publishers move';
    return 'src-exchange' in value
      ? { text: `${text}, ${problem}`, risk }
      : { text: `${text}. If you still need it afterwards, create it in Polymq` };
  }
  if (moves(source) && moves(destination) && hasVhost(shovel.vhost)) return 'copied';
  const text = `${label} is not copied, because this run has only a part of it, so it misses what is published in Polymq. Before its publishers move, select its virtual hosts and queues in one run`;
  return { text, risk };
}
