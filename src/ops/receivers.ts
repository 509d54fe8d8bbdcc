import type { Broker } from '../core/broker-api.ts';
import type { ChannelName } from '../core/channel-name.ts';
import { BrokerError } from '../core/errors.ts';
import type { Json } from './api/responses/json.ts';

/** A queue's consumers and pollers with their connections. Undefined if it is no queue, or its node cannot answer. */
export async function receiversOf(
  broker: Pick<Broker, 'inspect'>,
  channel: ChannelName,
): Promise<Json<'Receiver'>[] | undefined> {
  try {
    const { receivers } = await broker.inspect({ channel, withReceivers: true });
    return receivers.map(({ consumer = '', ...rest }) => ({ channel, name: consumer, ...rest }));
  } catch (caught) {
    if (caught instanceof BrokerError) return undefined;
    throw caught;
  }
}
