import { eventBridge } from '../../../support/uniform-clients/eventbridge.ts';
import { sns, snsFifo } from '../../../support/uniform-clients/sns.ts';
import { sqs, sqsFifo, type SqsClient } from '../../../support/uniform-clients/sqs.ts';
import {
  casesOf,
  extending,
  listening,
  purging,
  receiving,
  sending,
  settling,
  SHORT_LEASE_MS,
  type Trial,
} from '../trial.ts';

const queueOf = ({ client, name }: Trial<SqsClient>) => ({ QueueUrl: client.urlOf(name) });
const fifoQueue = casesOf(sqsFifo, { how: 'FIFO' });

/** A FIFO queue gives out one batch of a group at a time. */
const settlingBatch = (how: 'ack' | 'release') => async (trial: Trial) => {
  await trial.client.send(
    trial.name,
    ['a', 'b'].map((key) => ({ ...trial.message(), key })),
  );
  const held = [await trial.take(), await trial.take()];
  return () => trial.settle(how, ...held);
};

export const SQS_CASES = [
  ...[casesOf(sqs), fifoQueue].flatMap((on) => [
    on('SendMessage', sending(1)),
    on('SendMessageBatch', sending(2)),
    on('ReceiveMessage', receiving),
    on('ReceiveMessage', listening, { how: 'waiting' }),
    on('DeleteMessage', settling('ack'), { beatsDeadline: true }),
    on('DeleteMessageBatch', settlingBatch('ack'), { beatsDeadline: true }),
    on('ChangeMessageVisibility', extending, { beatsDeadline: true }),
    on('ChangeMessageVisibilityBatch', settlingBatch('release'), { beatsDeadline: true }),
    on(
      'PurgeQueue',
      purging((trial) => trial.client.sqs.purgeQueue(queueOf(trial))),
    ),
  ]),
  casesOf(sqs)('ReceiveMessage', (trial) => () => trial.client.sqs.receiveMessage(queueOf(trial)), {
    how: 'empty',
  }),
  casesOf(sqs)(
    'GetQueueUrl',
    ({ client, name }) =>
      () =>
        client.sqs.getQueueUrl({ QueueName: name }),
    { waits: 'never' },
  ),
  fifoQueue(
    'ReceiveMessage',
    async (trial) => {
      await trial.send();
      const request = {
        ...queueOf(trial),
        ReceiveRequestAttemptId: 'a',
        WaitTimeSeconds: 1,
        VisibilityTimeout: SHORT_LEASE_MS / 1000,
      };
      const poll = async () => {
        const { Messages = [] } = await trial.client.sqs.receiveMessage(request);
        return Messages.map((raw) => ({ raw, body: Buffer.from(raw.Body!), attributes: {} }));
      };
      return async () => trial.settle('ack', await trial.next(poll));
    },
    { how: 'with an attempt id', isSlow: true },
  ),
];

export const SNS_CASES = [casesOf(sns), casesOf(snsFifo, { how: 'FIFO' })].flatMap((on) => [
  on('Publish', sending(1)),
  on('PublishBatch', sending(2)),
]);

export const EVENTBRIDGE_CASES = [casesOf(eventBridge)('PutEvents', sending(2))];
