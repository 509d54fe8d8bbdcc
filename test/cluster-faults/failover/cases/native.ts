import { expect } from 'vitest';
import { encode, Peer } from '../../../support/uniform-clients/amqp10-peer.ts';
import { amqp10 } from '../../../support/uniform-clients/amqp10.ts';
import type { Protocol } from '../../../support/uniform-clients/client.ts';
import { eventsStore, native } from '../../../support/uniform-clients/native.ts';
import { Downstream, type StreamRequest } from '../../../support/protocol-helpers/native-shapes.ts';
import { casesOf, listening, purging, receiving, sending, settling, type Trial } from '../trial.ts';

const STREAM = { receive: 1, ack: 2, reject: 3, visibility: 4, resend: 5, modified: 6 } as const;

const queue = casesOf(native);
const log = casesOf(eventsStore);
const messageOf = (trial: Trial) => ({ ClientID: 'c', Channel: trial.name, Body: trial.message().body });

async function succeeds<T extends { readonly Error: string }>(call: Promise<T>): Promise<T> {
  const answer = await call;
  if (answer.Error !== '') throw new Error(answer.Error);
  return answer;
}

const onOwnStream = (how: keyof typeof STREAM) =>
  queue(
    'StreamQueueMessage',
    async (trial) => {
      const sent = await trial.send();
      const stream = trial.client.native.streamQueueMessage();
      const fields = {
        ClientID: 'c',
        Channel: trial.name,
        VisibilitySeconds: trial.leaseMs / 1000,
        WaitTimeSeconds: 60,
        RefSequence: 1,
      };
      const ask = (type: keyof typeof STREAM, more: Partial<StreamRequest> = {}) =>
        succeeds(stream.request({ ...fields, ...more, StreamRequestTypeData: STREAM[type] }));
      if (how !== 'receive') await ask('receive');
      if (how !== 'reject' && how !== 'resend') trial.removed(sent);
      return async () => {
        await ask(how, how === 'modified' ? { ModifiedMessage: messageOf(trial) } : {});
        if (how === 'receive' || how === 'visibility') await ask('ack');
      };
    },
    { how, ...(how !== 'receive' && { beatsDeadline: true }) },
  );

export const NATIVE_CASES = [
  queue('SendQueueMessage', sending(1)),
  queue('QueuesUpstream', sending(2)),
  queue('SendQueueMessagesBatch', (trial) => async () => {
    expect(await trial.client.native.sendBatch([messageOf(trial), messageOf(trial)])).toMatchObject({
      HaveErrors: false,
    });
  }),
  queue('QueuesDownstream', receiving),
  queue('QueuesDownstream', listening, { how: 'waiting' }),
  ...(['ack', 'release'] as const).map((how) => queue('QueuesDownstream', settling(how), { how })),
  queue(
    'QueuesDownstream',
    async (trial) => {
      await trial.send();
      const stream = trial.client.native.downstream();
      const { TransactionId } = await stream.get(trial.name);
      return () =>
        succeeds(stream.settle(Downstream.reQueueAll, TransactionId, { ReQueueChannel: trial.name }));
    },
    { how: 'requeue' },
  ),
  ...[false, true].map((isPeek) =>
    queue(
      'ReceiveQueueMessages',
      async (trial) => {
        const sent = await trial.send();
        if (!isPeek) trial.removed(sent);
        return async () => {
          const { Messages } = await succeeds(
            trial.client.native.receive(trial.name, { isPeek, waitSeconds: 15 }),
          );
          expect(Messages).toMatchObject([{ Body: sent.body }]);
        };
      },
      { how: isPeek ? 'peek' : 'take' },
    ),
  ),
  ...(Object.keys(STREAM) as (keyof typeof STREAM)[]).map(onOwnStream),
  queue(
    'AckAllQueueMessages',
    purging(({ client, name }) => client.native.ackAll(name)),
  ),
  queue(
    'Ping',
    ({ client }) =>
      () =>
        client.native.call('Ping', {}),
    { waits: 'never' },
  ),
  log('SendEvent', sending(1)),
  log('SendEventsStream', (trial) => {
    const stream = trial.client.native.eventsStream();
    return () => succeeds(stream.request({ ...messageOf(trial), Store: true }, 'EventID'));
  }),
  log('SubscribeToEvents', receiving),
  log('SubscribeToEvents', listening, { how: 'waiting' }),
];

/** A native queue through AMQP 1.0. */
const overLinks: Protocol = {
  ...native,
  async connect(endpoint, signal) {
    const peer = await Peer.open(endpoint, amqp10, signal);
    return {
      ...(await native.connect(endpoint, signal)),
      async send(name, messages) {
        const sender = await peer.sender(`queues/${name}`);
        await Promise.all(messages.map((message) => peer.send(sender, encode(message))));
      },
      consume: (name) => peer.consume(`queues/${name}`, 5, async () => undefined),
    };
  },
};

const link = casesOf(overLinks);
export const KUBEMQ_LINK_CASES = [
  link('sender', sending(2)),
  link('receiver', receiving),
  link('receiver', listening, { how: 'waiting' }),
  ...(['ack', 'release'] as const).map((how) => link('receiver', settling(how), { how, waits: 'maybe' })),
];
