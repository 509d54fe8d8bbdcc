import { integerOf } from '../../mapping/queue-arguments.ts';
import type { Queue } from '../../model/types.ts';
import { rulesOf } from '../../rabbitmq-versions.ts';
import type { FieldTable } from '../../wire/field-table.ts';
import type { ChannelHost } from '../host.ts';

const ARGUMENT = 'x-consumer-timeout';

/**
 * The acknowledgement timeout in milliseconds: the consumer's argument, else the queue's, else the
 * setting. 0 means no limit.
 */
export function ackTimeoutOf(
  host: Pick<ChannelHost, 'config'>,
  queue: Queue,
  consumerArguments?: FieldTable,
): number {
  if (queue.type !== 'quorum' && rulesOf(host.config).timesOutOnlyOnQuorum) return 0;
  const field = consumerArguments?.get(ARGUMENT) ?? queue.effective.get(ARGUMENT);
  const own = field === undefined ? undefined : integerOf(field);
  return own !== undefined && own >= 0 ? own : host.config.consumerTimeoutMs;
}
