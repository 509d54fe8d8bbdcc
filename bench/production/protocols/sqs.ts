import { SEQUENCE_DIGITS } from '../../client/body.ts';
import { SqsConnection, sqsSendTemplate, type SqsReceived } from '../../client/sqs.ts';
import { repeatUntilClosed, WAIT_SECONDS, type Endpoint, type Protocol } from '../shape.ts';

const RECEIVE_MAX = 10;

/** A client is ready when its first signed request has been answered. */
async function open({ port, tls }: Endpoint, name: string) {
  const connection = await SqsConnection.open(port, undefined, tls);
  const { QueueUrl } = await connection.call<{ QueueUrl: string }>('GetQueueUrl', { QueueName: name });
  return { connection, QueueUrl };
}

/** Signed requests: SendMessage, long polls, and a DeleteMessage for each message. */
export const sqs: Protocol = {
  async create({ port, tls }, names) {
    const connection = await SqsConnection.open(port, undefined, tls);
    for (const name of names) await connection.createQueue(name);
    connection.close();
  },

  async publisher(endpoint, name) {
    const { connection, QueueUrl } = await open(endpoint, name);
    const template = sqsSendTemplate(connection.signer('SendMessage'), QueueUrl, 1);
    return {
      publish: async (sequence) => {
        template.prepare([sequence]);
        await connection.sendText(template.request);
      },
      close: () => connection.close(),
    };
  },

  async consumer(endpoint, name, receiver) {
    const { connection, QueueUrl } = await open(endpoint, name);
    const poll = { QueueUrl, MaxNumberOfMessages: RECEIVE_MAX, WaitTimeSeconds: WAIT_SECONDS };
    return repeatUntilClosed(connection, receiver, async () => {
      const { Messages = [] } = await connection.call<{ Messages?: SqsReceived[] }>('ReceiveMessage', poll);
      const acknowledged = receiver.acknowledging();
      for (const { Body } of Messages) receiver.receive(Number(Body.slice(0, SEQUENCE_DIGITS)));
      for (const { ReceiptHandle } of Messages)
        await connection.call('DeleteMessage', { QueueUrl, ReceiptHandle });
      acknowledged();
    });
  },
};
