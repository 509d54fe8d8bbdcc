import type { Client } from '../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { PeekedMessage } from '../../core/queue-types.ts';
import type { Json } from '../api/responses/json.ts';
import { reasonOf } from '../trace/waiting.ts';

/** By sequence, why these ready messages are held back by their ordered groups. It is empty if the queue's node cannot say. */
export async function blockedAmong(
  client: Client,
  queue: ChannelName,
  messages: readonly PeekedMessage[],
): Promise<ReadonlyMap<number, Json<'WaitReason'>>> {
  const base = client.broker.baseOf(queue);
  const hasGroupKey = client.broker.queueStats(base)?.settings.groupKey !== undefined;
  const ready = messages.flatMap(({ channel, sequence }) =>
    channel === base && !hasGroupKey ? [] : [{ channel, sequence }],
  );
  if (ready.length === 0) return new Map();
  try {
    const inspection = await client.broker.inspect({ channel: queue, ready });
    return new Map(inspection.blocked.map((wait) => [wait.sequence, reasonOf(wait, inspection, client)]));
  } catch (caught) {
    if (caught instanceof BrokerError) return new Map();
    throw caught;
  }
}
