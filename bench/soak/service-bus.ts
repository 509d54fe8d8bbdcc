import {
  ServiceBusClient,
  type ServiceBusReceivedMessage,
  type ServiceBusReceiver,
} from '@azure/service-bus';
import { bodyText } from '../client/body.js';
import { manageEntity } from '../client/service-bus.js';
import { ownDisposition } from './amqp10.js';
import type { Load } from './load.js';

const QUEUE = 'soak';
const SESSION_QUEUE = 'soak-sessions';
const BATCH = 10;
const CONCURRENT_CALLS = 50;

/** A queue with abandoned and dead-lettered messages, sessions that are used once, and short-lived connections and queues. */
export async function addServiceBus(load: Load, port: number): Promise<void> {
  const open = (): ServiceBusClient =>
    new ServiceBusClient(
      `Endpoint=sb://127.0.0.1:${port};SharedAccessKeyName=soak;SharedAccessKey=soak;UseDevelopmentEmulator=true;`,
    );
  const client = open();
  const subscribe = (
    receiver: ServiceBusReceiver,
    processMessage: (message: ServiceBusReceivedMessage) => Promise<void>,
  ): void => {
    const processError = ({ error }: { error: Error }): Promise<void> => {
      load.fail('Service Bus', error);
      return Promise.resolve();
    };
    receiver.subscribe(
      { processMessage, processError },
      { autoCompleteMessages: false, maxConcurrentCalls: CONCURRENT_CALLS },
    );
  };

  const flow = load.flow('service-bus');
  await manageEntity(port, 'PUT', QUEUE);
  const sender = client.createSender(QUEUE);
  // This opens the link, which concurrent first sends would each try to do.
  await sender.createMessageBatch();
  const receiver = client.createReceiver(QUEUE);
  subscribe(receiver, async (message) => {
    const outcome = flow.process(String(message.body), true);
    if (outcome === 'ack') return receiver.completeMessage(message);
    await ownDisposition();
    return outcome === 'retry' ? receiver.abandonMessage(message) : receiver.deadLetterMessage(message);
  });
  const deadLetters = client.createReceiver(QUEUE, { subQueueType: 'deadLetter' });
  subscribe(deadLetters, (message) => {
    flow.receiveDeadLetter(String(message.body));
    return deadLetters.completeMessage(message);
  });
  load.every('service-bus', 10, () =>
    flow.send(BATCH, (bodies) => sender.sendMessages(bodies.map((body) => ({ body })))),
  );

  const sessions = load.flow('service-bus-sessions');
  await manageEntity(port, 'PUT', SESSION_QUEUE, { settings: '<RequiresSession>true</RequiresSession>' });
  const sessionSender = client.createSender(SESSION_QUEUE);
  await sessionSender.createMessageBatch();
  load.every('service-bus-sessions', 4, async (turn) => {
    const sessionId = `session-${turn}`;
    await sessions.send(1, ([body]) => sessionSender.sendMessages({ body, sessionId }));
    const session = await client.acceptSession(SESSION_QUEUE, sessionId);
    for (const message of await session.receiveMessages(1)) {
      sessions.receive(String(message.body));
      await session.completeMessage(message);
    }
    await session.close();
  });

  load.every('temporary Service Bus queue', 0.5, async (turn) => {
    const name = `${QUEUE}-${turn}`;
    await manageEntity(port, 'PUT', name);
    const shortLived = open();
    await shortLived.createSender(name).sendMessages({ body: bodyText() });
    await shortLived.createReceiver(name).receiveMessages(1);
    await shortLived.close();
    await manageEntity(port, 'DELETE', name);
  });
}
