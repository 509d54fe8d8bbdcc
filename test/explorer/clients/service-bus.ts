import { ServiceBusClient, type ServiceBusReceivedMessage } from '@azure/service-bus';
import type { Received } from '../compare.js';
import { fromBytes, outcomeOf, toBytes } from '../script.js';
import type { World } from '../world/world.js';
import { decodeValue, entityPath } from './amqp10.js';
import { defined, fromTable, oneByOne, toMs, toTable, toValue, type Client } from './client.js';

/** The SDK's own tokens last an hour, and the broker's clock can be further ahead. */
const SIGNATURE = 'SharedAccessSignature sr=sb%3A%2F%2F127.0.0.1&sig=any&se=9999999999&skn=explorer';

function open(world: World): ServiceBusClient {
  const text = `Endpoint=sb://127.0.0.1:${world.broker.port('service-bus')};SharedAccessSignature=${SIGNATURE};UseDevelopmentEmulator=true`;
  const client = new ServiceBusClient(text, { retryOptions: { maxRetries: 0 } });
  world.onClose(() => client.close());
  return client;
}

function decode(message: ServiceBusReceivedMessage): Received {
  return {
    body: fromBytes(message.body ?? ''),
    key: message.sessionId,
    id: message.messageId?.toString(),
    contentType: message.contentType,
    correlationId: message.correlationId?.toString(),
    attributes: fromTable(message._rawAmqpMessage.applicationProperties, decodeValue),
  };
}

export const serviceBusClient: Client = {
  send: (world, { to, messages }) =>
    oneByOne(messages, async (message) => {
      const sender = world.shared(open).createSender(to);
      const encoded = defined({
        body: toBytes(message.body),
        messageId: message.id,
        sessionId: message.key,
        partitionKey: message.key,
        contentType: message.contentType,
        correlationId: message.correlationId,
        timeToLive: toMs(message.ttlMinutes),
        scheduledEnqueueTimeUtc: message.delayMinutes
          ? new Date(world.broker.now() + toMs(message.delayMinutes)!)
          : undefined,
        applicationProperties: toTable(message, toValue) as Record<string, string | number | boolean>,
      });
      await sender.sendMessages(encoded).finally(() => sender.close());
    }),

  async receive(world, { from, outcomes, count, received }) {
    const options = {
      skipParsingBodyAsJson: true,
      skipConvertingDate: true,
      maxAutoLockRenewalDurationInMs: 0,
    };
    const receiver = world.shared(open).createReceiver(entityPath(world, from.name), options);
    const held: ServiceBusReceivedMessage[] = [];
    while (held.length < count) {
      const batch = await receiver.receiveMessages(count - held.length, {
        maxWaitTimeInMs: world.rules.patienceMs,
      });
      if (batch.length === 0) return;
      held.push(...batch);
      received.push(...batch.map(decode));
    }
    for (const [i, message] of held.entries()) {
      const outcome = outcomeOf(outcomes, received[i]!);
      if (outcome === 'ack') await receiver.completeMessage(message);
      if (outcome === 'release') await receiver.abandonMessage(message);
      if (outcome === 'reject') await receiver.deadLetterMessage(message);
      if (outcome !== 'defer') continue;
      await receiver.deferMessage(message);
      const [deferred] = await receiver.receiveDeferredMessages(message.sequenceNumber!);
      // Here the SDK turns binary properties into plain objects.
      received[i] = { ...decode(deferred!), attributes: received[i]!.attributes };
      await receiver.completeMessage(deferred!);
    }
    await receiver.close();
  },
};
