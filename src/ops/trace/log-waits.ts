import type { Client } from '../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { MessageEvent } from '../../core/ports/observer.ts';
import { INSPECTED_MAX } from '../../core/waiting-types.ts';
import type { Json } from '../api/responses/json.ts';
import type { Tracer } from './tracer.ts';

/** Most logs that one call asks about. The messages in further ones get the code `unknown`. */
const LOGS_MAX = 200;

type Event = Pick<MessageEvent, 'event' | 'resource' | 'resourceKind' | 'messageId' | 'consumer'>;

/** Like `waitingOf`, for the logs whose connector knows the positions of their readers. */
export async function waitingInLogs(
  events: readonly Event[],
  client: Client,
  tracer: Pick<Tracer, 'viewOf'>,
): Promise<Json<'Waiting'>[]> {
  const waiting: Json<'Waiting'>[] = [];
  let logsLeft = LOGS_MAX;
  const mayRead = (channel: ChannelName): boolean => client.may({ kind: 'log', access: 'read', channel });
  for (const [resource, deliveries] of deliveriesByLog(events)) {
    const all = [...deliveries.keys()];
    const { readers } = tracer.viewOf(resource);
    if (readers === undefined || !mayRead(resource)) continue;
    const doubt = (ids: readonly string[], why: string): void => {
      const sentence = `it is not known whether it waits: ${why}`;
      for (const messageId of ids)
        waiting.push({ resource, messageId, code: 'unknown', sentence, isStuck: false });
    };
    if (logsLeft-- <= 0) {
      doubt(all, `only ${LOGS_MAX} logs are examined at a time`);
      continue;
    }
    const ids = all.slice(-INSPECTED_MAX);
    doubt(all.slice(0, -INSPECTED_MAX), `only ${INSPECTED_MAX} messages of a log are examined at a time`);
    try {
      for (const { similar, named, ...wait } of await readers.explain({ resource, ids, deliveries })) {
        const hint =
          similar !== undefined && mayRead(similar) ? `; ${similar} has a similar name and a consumer` : '';
        const sentence =
          named === undefined || client.sees('log', named.channel) ? wait.sentence : named.without;
        waiting.push({ resource, ...wait, sentence: sentence + hint });
      }
    } catch (caught) {
      doubt(ids, BrokerError.from(caught).message);
    }
  }
  return waiting;
}

/** The messages of each log, with the number of their deliveries to each consumer since its last acknowledgement. */
function deliveriesByLog(events: readonly Event[]): Map<ChannelName, Map<string, Map<string, number>>> {
  const logs = new Map<ChannelName, Map<string, Map<string, number>>>();
  for (const { event, resource, resourceKind, messageId, consumer = '' } of events) {
    if (resourceKind !== 'log' || messageId === '' || event === 'refused') continue;
    const messages = logs.get(resource) ?? new Map<string, Map<string, number>>();
    const counts = messages.get(messageId) ?? new Map<string, number>();
    logs.set(resource, messages.set(messageId, counts));
    if (event === 'delivered') counts.set(consumer, (counts.get(consumer) ?? 0) + 1);
    else if (event === 'acked') counts.delete(consumer);
  }
  return logs;
}
