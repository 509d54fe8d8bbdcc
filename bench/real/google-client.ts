import { PubSub, type Message } from '@google-cloud/pubsub';
import { numberedBody, numberIn, SILENCE_MS_MAX, type Round } from './round.ts';

/** Publishing goes on while earlier batches are under way, as in an application with a steady stream. */
const UNCONFIRMED_MAX = 2000;
/** The client sends its acknowledgements ten times a second, so its default of 1,000 held messages would decide the rate by itself. */
const HELD_MAX = 20_000;

/** Publishes a backlog, and then receives and acknowledges it. Batching has the client's defaults. */
export const round: Round = async ({ port, name, ledger, timed }) => {
  const pubsub = new PubSub({ projectId: 'bench', apiEndpoint: `127.0.0.1:${port}`, emulatorMode: true });
  const [topic] = await pubsub.createTopic(name);
  const [subscription] = await topic.createSubscription(name, { flowControl: { maxMessages: HELD_MAX } });

  await timed('publish', async (hasMore) => {
    const publish = async (): Promise<void> => {
      while (hasMore()) {
        const sequence = ledger.send();
        await topic.publishMessage({ data: Buffer.from(numberedBody(sequence)) });
        ledger.confirm(sequence);
      }
    };
    await Promise.all(Array.from({ length: UNCONFIRMED_MAX }, publish));
    return ledger.confirmed;
  });

  await timed('subscribe', async () => {
    let silence: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve, reject) => {
      silence = setTimeout(resolve, SILENCE_MS_MAX);
      subscription.on('error', reject);
      subscription.on('message', (message: Message) => {
        ledger.receive(numberIn(message.data.toString()));
        message.ack();
        if (ledger.complete) resolve();
        else silence?.refresh();
      });
    }).finally(() => clearTimeout(silence));
    return ledger.received;
  });
  await subscription.close();
  await subscription.delete();
  await topic.delete();
  await pubsub.close();
};
