import { isReserved, type ChannelPrefix } from '../connectors/kit/channel-prefixes.ts';
import type { ResourceManager } from '../connectors/kit/resources/resource-manager.ts';
import type { Broker } from '../core/broker-api.ts';
import { channelName } from '../core/channel-name.ts';
import { BrokerError } from '../core/errors.ts';

/**
 * Makes `alias` another name of `channel`; nothing happens when it already is. When it is another channel's name it is taken
 * over with `replace`, else refused with `already-exists`.
 */
export async function setAlias(
  broker: Broker,
  names: { alias: string; channel: string; replace?: boolean },
  manager?: ResourceManager,
  prefixes: readonly ChannelPrefix[] = manager?.prefixes ?? [],
): Promise<void> {
  const alias = channelName(names.alias);
  const channel = channelName(names.channel);
  const reserved = [alias, channel].find((name) => isReserved(prefixes, name));
  if (reserved !== undefined)
    throw new BrokerError(
      'invalid-argument',
      `An alias cannot use '${reserved}', which is internal to the broker.`,
    );
  await broker.refresh([]);
  const known = broker.aliases(alias).find((one) => one.alias === alias);
  if (known?.channel === broker.resolve(channel)) return;
  if (known !== undefined && names.replace !== true) {
    throw new BrokerError(
      'already-exists',
      `'${alias}' is already an alias of '${known.channel}'. Remove that alias first.`,
    );
  }
  const prefix = manager?.prefixOf(alias);
  const isTopicName = prefix !== undefined && manager?.collection(prefix.kind).description.role === 'topic';
  if (isTopicName && broker.logStats(channel)?.settings.batchFormat !== undefined)
    throw new BrokerError(
      'invalid-argument',
      `Cannot make '${alias}' an alias of '${channel}': the subscriptions of a ${prefix.type} would not get the records of a partition. Read it as a log or a stream instead.`,
    );
  // With `keep`, the broker repeats the check for simultaneous requests.
  await broker.change([{ do: 'set-alias', alias, channel, keep: names.replace !== true }]);
}
