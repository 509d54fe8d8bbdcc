import type { AmqpChannel } from '../channel/amqp-channel.js';
import type { Exchange } from '../topology/types.js';

/** Counts a publish for the management API. `exchange` is undefined for the default exchange. */
export function countPublish(channel: AmqpChannel, exchange: Exchange | undefined, copies: number): void {
  const { vhost } = channel.host;
  const counts =
    exchange === undefined ? vhost.defaultExchangeCounts : (exchange.counts ??= { in: 0, out: 0 });
  counts.in++;
  counts.out += copies;
  channel.counts.published++;
  vhost.counts.published++;
}

export function countUnroutable(channel: AmqpChannel, isMandatory: boolean): void {
  const name = isMandatory ? 'returned' : 'dropped';
  channel.counts[name]++;
  channel.host.vhost.counts[name]++;
}

export function countConfirm(channel: AmqpChannel): void {
  channel.counts.confirmed++;
  channel.host.vhost.counts.confirmed++;
}
