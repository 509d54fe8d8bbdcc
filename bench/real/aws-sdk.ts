import { SQS } from '@aws-sdk/client-sqs';
import { numberedBody, numberIn, SILENCE_MS_MAX, type Round } from './round.ts';

const CONCURRENT_CALLS = 16;
const BATCH = 10;

/** Sends one at a time, sends in tens, and then receives and deletes in tens. */
export const round: Round = async ({ port, name, ledger, timed }) => {
  const sqs = new SQS({
    endpoint: `http://127.0.0.1:${port}`,
    useQueueUrlAsEndpoint: false,
    region: 'us-east-1',
    credentials: { accessKeyId: 'bench', secretAccessKey: 'bench' },
  });
  const { QueueUrl } = await sqs.createQueue({ QueueName: name });

  const sendAll = async (hasMore: () => boolean, send: () => Promise<void>): Promise<number> => {
    const before = ledger.confirmed;
    await concurrently(async () => {
      while (hasMore()) await send();
    });
    return ledger.confirmed - before;
  };
  await timed('send', (hasMore) =>
    sendAll(hasMore, async () => {
      const sequence = ledger.send();
      await sqs.sendMessage({ QueueUrl, MessageBody: numberedBody(sequence) });
      ledger.confirm(sequence);
    }),
  );
  await timed('send in tens', (hasMore) =>
    sendAll(hasMore, async () => {
      const sequences = Array.from({ length: BATCH }, () => ledger.send());
      const Entries = sequences.map((one) => ({ Id: String(one), MessageBody: numberedBody(one) }));
      const { Failed = [] } = await sqs.sendMessageBatch({ QueueUrl, Entries });
      if (Failed.length > 0) throw new Error(`SendMessageBatch failed for ${JSON.stringify(Failed)}`);
      for (const sequence of sequences) ledger.confirm(sequence);
    }),
  );

  await timed('receive and delete', async () => {
    let lastArrival = performance.now();
    // Short polls, because a long poll on the emptied queue would add its wait to the time.
    await concurrently(async () => {
      while (!ledger.complete && performance.now() - lastArrival < SILENCE_MS_MAX) {
        const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, MaxNumberOfMessages: BATCH });
        if (Messages.length === 0) continue;
        lastArrival = performance.now();
        for (const { Body = '' } of Messages) ledger.receive(numberIn(Body));
        const Entries = Messages.map(({ ReceiptHandle }, at) => ({ Id: String(at), ReceiptHandle }));
        const { Failed = [] } = await sqs.deleteMessageBatch({ QueueUrl, Entries });
        if (Failed.length > 0) throw new Error(`DeleteMessageBatch failed for ${JSON.stringify(Failed)}`);
      }
    });
    return ledger.received;
  });
  await sqs.deleteQueue({ QueueUrl });
  sqs.destroy();
};

async function concurrently(work: () => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: CONCURRENT_CALLS }, work));
}
