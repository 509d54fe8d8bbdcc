import { ServiceBusClient } from '@azure/service-bus';
import { manageEntity } from '../client/service-bus.ts';
import { numberedBody, numberIn, SILENCE_MS_MAX, type Round } from './round.ts';

const CONCURRENT_CALLS = 16;
const BATCH = 100;

/** Sends one at a time, sends in hundreds, and then receives in hundreds with peek-lock and completes each message. */
export const round: Round = async ({ port, name, ledger, timed }) => {
  await manageEntity(port, 'PUT', name);
  const client = new ServiceBusClient(
    `Endpoint=sb://127.0.0.1:${port};SharedAccessKeyName=bench;SharedAccessKey=bench;UseDevelopmentEmulator=true;`,
  );
  const sender = client.createSender(name);
  // This opens the connection and the link.
  await sender.createMessageBatch();

  const sendAll = async (hasMore: () => boolean, perCall: number): Promise<number> => {
    const before = ledger.confirmed;
    const work = async (): Promise<void> => {
      while (hasMore()) {
        const sequences = Array.from({ length: perCall }, () => ledger.send());
        const messages = sequences.map((one) => ({ body: Buffer.from(numberedBody(one)) }));
        await sender.sendMessages(perCall === 1 ? (messages[0] ?? []) : messages);
        for (const sequence of sequences) ledger.confirm(sequence);
      }
    };
    await Promise.all(Array.from({ length: CONCURRENT_CALLS }, work));
    return ledger.confirmed - before;
  };
  await timed('send', (hasMore) => sendAll(hasMore, 1));
  await timed('send in hundreds', (hasMore) => sendAll(hasMore, BATCH));

  const receiver = client.createReceiver(name, {
    skipParsingBodyAsJson: true,
    maxAutoLockRenewalDurationInMs: 0,
  });
  await timed('receive and complete', async () => {
    while (!ledger.complete) {
      // The SDK waits for a second if it gets fewer messages than it has asked for.
      const wanted = Math.min(BATCH, ledger.sent - ledger.received);
      const messages = await receiver.receiveMessages(wanted, { maxWaitTimeInMs: SILENCE_MS_MAX });
      if (messages.length === 0) break;
      for (const { body } of messages) ledger.receive(numberIn(String(body)));
      await Promise.all(messages.map((message) => receiver.completeMessage(message)));
    }
    return ledger.received;
  });
  await client.close();
  await manageEntity(port, 'DELETE', name);
};
