import type { Delivery } from '../../support/uniform-clients/client.ts';
import { connectJms } from '../../support/uniform-clients/jms.ts';
import { serviceBus, toDelivery, type ServiceBusClient } from '../../support/uniform-clients/service-bus.ts';
import { Violation } from '../compare.ts';
import type { Model } from '../model/model.ts';
import { selectNothing } from './amqp.ts';
import type { Client } from './client.ts';
import { decodeWithKey, fromRheaValue } from './messages.ts';
import { translate } from './translate.ts';

const jms = { connect: connectJms };

const nameOf = (name: string, model: Model): string => model.channel(name).replace('servicebus.', '');
const decode = (delivery: Delivery) => decodeWithKey(delivery, fromRheaValue);

export const serviceBusClient = translate({
  protocol: serviceBus,
  nameOf,
  decode,
  async consume(client, path, { count, received }, { rules }) {
    const consumer = await client.consume(path, { prefetch: 0 });
    return {
      ...consumer,
      // The SDK drops its link if the drain after a partial batch is slow, so it asks for the exact number and waits.
      async take() {
        const taken = await consumer.take(count - received.length, rules.patienceMs);
        if (taken.length === 0) throw new Violation('stuck', 'Waited in vain for messages');
        return taken;
      },
    };
  },
  async defer(
    { receiver }: Awaited<ReturnType<ServiceBusClient['consume']>>,
    { message, attributes, deliveryCount }: ReturnType<typeof toDelivery>,
  ) {
    await receiver.deferMessage(message);
    const [deferred] = await receiver.receiveDeferredMessages(message.sequenceNumber!);
    await receiver.completeMessage(deferred!);
    // Here the SDK turns binary properties into plain objects.
    return { ...toDelivery(deferred!), attributes, deliveryCount };
  },
});

export const serviceBusJmsClient: Client = {
  ...translate({
    protocol: jms,
    nameOf,
    decode,
    consume: async (client, path, { from }) =>
      from.isGrouped ? client.consumeSessions(path) : client.consume(path),
  }),
  select: (world, { name }) => world.use(jms, ({ peer }) => selectNothing(peer, nameOf(name, world.model))),
};
