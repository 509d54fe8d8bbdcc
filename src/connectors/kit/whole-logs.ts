// A log's reader gets the events of that one log. The name of a topic with several partitions is that of its first log, so a client that
// reads it would silently miss the other partitions.
import type { Broker, BrokerView } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { FIRST_PART_SUFFIX } from '../../core/group-names.ts';
import type { LogStats, LogSubscription, SubscribeRequest } from '../../core/log-types.ts';

/** The batch log that a name stands for as a whole. Undefined for a plain log, and for a name that chooses one partition. */
function wholeLogOf(broker: BrokerView, name: ChannelName): LogStats | undefined {
  const stats = broker.logStats(name);
  if (stats?.settings.batchFormat === undefined || stats.settings.partOf !== undefined) return undefined;
  const target = broker.aliases(name).find(({ alias }) => alias === name)?.channel ?? name;
  return target.endsWith(FIRST_PART_SUFFIX) ? undefined : stats;
}

function refusalOf(broker: BrokerView, log: ChannelName): BrokerError | undefined {
  const last = broker.logs(`${log}~`).filter((one) => broker.logStats(one)?.settings.partOf === log).length;
  if (last === 0) return undefined;
  return new BrokerError(
    'precondition',
    `Cannot read '${log}' as one channel, because the topic has ${last + 1} partitions. ` +
      `Read each of '${log}${FIRST_PART_SUFFIX}' to '${log}~${last}', or add a route from the topic to a queue.`,
  );
}

/** Throws `precondition` if the name is that of a topic with several partitions. */
export function requireWholeLog(broker: BrokerView, name: ChannelName): void {
  const log = wholeLogOf(broker, name);
  const refusal = log && refusalOf(broker, log.channel);
  if (refusal !== undefined) throw refusal;
}

/** Subscribes for a client. Throws like `requireWholeLog`, and `next` rejects in the same way once the topic has got more partitions. */
export function subscribeToWholeLog(
  broker: BrokerView & Pick<Broker, 'subscribe'>,
  request: SubscribeRequest,
): LogSubscription {
  const log = wholeLogOf(broker, request.channel);
  if (log === undefined) return broker.subscribe(request);
  requireWholeLog(broker, request.channel);
  const subscription = broker.subscribe(request);
  let refusal: BrokerError | undefined;
  const check = (): void => {
    refusal ??= refusalOf(broker, log.channel);
    if (refusal !== undefined) subscription.close();
  };
  // The protocol of a batch format keeps its topics under this kind. It adds partitions in the same batch of changes as it rewrites the
  // topic's entry, so the check waits until all of that batch is applied.
  const unwatch = broker.registry.watch(`${log.settings.batchFormat}.topic`, (topic) => {
    if (log.channel.endsWith(topic)) queueMicrotask(check);
  });
  return {
    next: async (max) => {
      const events = await subscription.next(max);
      if (refusal !== undefined) throw refusal;
      return events;
    },
    advance: (sequence) => subscription.advance(sequence),
    close: () => {
      unwatch();
      subscription.close();
    },
  };
}
