import type { ServiceBusSessionReceiver } from '@azure/service-bus';
import rhea from 'rhea';
import { expect } from 'vitest';
import { connectJms } from '../../../support/uniform-clients/jms.ts';
import {
  serviceBus,
  serviceBusTopic,
  toDelivery,
  type ServiceBusClient,
} from '../../../support/uniform-clients/service-bus.ts';
import {
  casesOf,
  holding,
  LEASE_MS,
  listening,
  receiving,
  sending,
  settling,
  type Call,
  type Trial,
} from '../trial.ts';

type BusTrial = Trial<ServiceBusClient>;

/** After an empty receive, the SDK closes its link unless it reads an answer within 200 ms, for which this process may be too busy. */
const LONG_POLLS = { pollMs: 60_000 };
const on = casesOf(serviceBus, LONG_POLLS);
const inSession = casesOf(serviceBus, {
  ...LONG_POLLS,
  how: 'session',
  queue: { settings: { requiresSession: true } },
  consuming: { session: 's' },
});
const receiverOf = async (trial: BusTrial) => (await trial.consumer()).receiver as ServiceBusSessionReceiver;

/** Defers a message, and returns the call that receives it again. */
async function defer(trial: BusTrial) {
  const receiver = await receiverOf(trial);
  const { message } = await trial.hold();
  await receiver.deferMessage(message);
  return async () => toDelivery((await receiver.receiveDeferredMessages(message.sequenceNumber!))[0]!);
}

/** For a call after which the session's lock has expired. The check of the messages accepts the session again. */
const endingSession = (prepare: (trial: BusTrial) => Promise<Call>) => async (trial: BusTrial) => {
  const call = await prepare(trial);
  return async () => {
    await call();
    await (await receiverOf(trial)).close();
    trial.forgetConsumer();
  };
};

export const SERVICE_BUS_CASES = [
  on('sender', sending(1)),
  on('sender', sending(2), { how: 'batch' }),
  casesOf(serviceBusTopic, LONG_POLLS)('sender', sending(1), { how: 'topic' }),
  on(
    'sender',
    async (trial) => {
      const transaction = await (await connectJms(trial.node, trial.signal)).begin();
      await transaction.send(trial.name, [trial.message(), trial.message()]);
      return () => transaction.commit();
    },
    { how: 'commit' },
  ),
  ...[on, inSession].flatMap((one) => [
    one('receiver', receiving),
    one('receiver', listening, { how: 'waiting' }),
    ...(['ack', 'release', 'reject'] as const).map((how) =>
      one('receiver', settling(how), { how, ...(one === on && { beatsDeadline: true }) }),
    ),
  ]),
  on(
    'receiver',
    async ({ node, name, signal }) => {
      const { peer } = await connectJms(node, signal);
      const receiver = peer.connection.open_receiver({ source: name, credit_window: 0 });
      receiver.add_credit(1);
      await peer.next(receiver, 'receiver_open');
      // A round trip, after which the broker has the credit.
      await peer.sender(name);
      return () => {
        receiver.drain_credit();
        return peer.next(receiver, 'receiver_drained');
      };
    },
    { how: 'drain', waits: 'never' },
  ),
  on(
    'renew-lock',
    holding(async (trial, { message }) => (await receiverOf(trial)).renewMessageLock(message)),
    { beatsDeadline: true },
  ),
  on(
    'peek-message',
    holding(async (trial) => expect(await (await receiverOf(trial)).peekMessages(2)).toHaveLength(1)),
  ),
  on('receive-by-sequence-number', async (trial) => {
    const receive = await defer(trial);
    return async () => trial.settle('ack', await receive());
  }),
  on(
    'update-disposition',
    async (trial) => {
      const held = await (await defer(trial))();
      return () => trial.settle('ack', held);
    },
    { beatsDeadline: true },
  ),
  on('schedule-message', async (trial) => {
    const sender = await trial.client.sender(trial.name);
    return () => sender.scheduleMessages({ body: trial.message().body }, new Date(Date.now() + 1_000));
  }),
  on('cancel-scheduled-message', async ({ client, name }) => {
    const sender = await client.sender(name);
    const numbers = await sender.scheduleMessages({ body: 'cancelled' }, new Date(Date.now() + LEASE_MS));
    return () => sender.cancelScheduledMessages(numbers);
  }),
  // The SDK for JavaScript lacks this one.
  on('batch-delete-messages', async (trial) => {
    trial.removed(await trial.send());
    const { peer } = await connectJms(trial.node, trial.signal);
    const replies = peer.connection.open_receiver(`${trial.name}/$management`);
    const requests = await peer.sender(`${trial.name}/$management`);
    return async () => {
      requests.send({
        application_properties: { operation: 'com.microsoft:batch-delete-messages' },
        body: { 'message-count': rhea.types.wrap_int(5) },
      });
      expect((await peer.next(replies, 'message')).message?.body).toEqual({ 'message-count': 1 });
    };
  }),
  inSession(
    'renew-session-lock',
    holding(async (trial) => (await receiverOf(trial)).renewSessionLock()),
    { beatsDeadline: true },
  ),
  ...(['ack', 'release', 'reject'] as const).map((how) =>
    inSession('receiver', endingSession(settling(how)), { how: `${how} in time`, needsDeadline: true }),
  ),
  inSession(
    'set-session-state',
    holding(async (trial) => {
      const receiver = await receiverOf(trial);
      await receiver.setSessionState('state');
      expect(await receiver.getSessionState()).toBe('state');
      await receiver.setSessionState(null);
    }),
  ),
  inSession(
    'get-session-state',
    holding(async (trial) => (await receiverOf(trial)).getSessionState()),
  ),
  inSession(
    'get-message-sessions',
    holding(async ({ client, name }) => {
      expect(await client.sdk.listMessageSessions(name).next()).toMatchObject({ value: 's' });
    }),
  ),
];
