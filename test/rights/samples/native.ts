import { once } from 'node:events';
import { WebSocket } from 'ws';
import { MANAGEMENT_CHANNEL } from '../../../src/connectors/native/channels/manage-channels.ts';
import { CHANNEL_RIGHTS, NATIVE_RIGHTS } from '../../../src/connectors/native/rights.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import {
  audited,
  eventually,
  failing,
  filtered,
  format,
  guarded,
  named,
  open,
  step,
  type Protocol,
  type Step,
} from '../sample.ts';
import type { Caller } from '../scene.ts';
import { replyQueue, TEMPORARY } from './amqp.ts';

function clientOf(caller: Caller): NativeClient {
  const client = caller.reuse(
    'native',
    () => new NativeClient(`127.0.0.1:${caller.port('native-grpc')}`, caller.user, { token: caller.token }),
  );
  caller.track(() => client.close());
  return client;
}

function check(answer: unknown): unknown {
  if (/"(Error|details)":"Error/.test(format(answer))) throw new Error(format(answer));
  return answer;
}

const message = { ClientID: 'client', Channel: '$a', Body: '$secret64' };
const unary = (method: string, request: object = {}): Step =>
  step(method, request, async (caller, input) => check(await clientOf(caller).call(method, input)));

function streamed(
  method: string,
  opener: 'upstream' | 'downstream' | 'streamQueueMessage' | 'eventsStream',
  request: object,
): Step {
  return step(method, { ...message, ...request }, async (caller, input) => {
    const stream = clientOf(caller)[opener]();
    caller.track(() => stream.cancel());
    return check(await stream.request(input as never, opener === 'eventsStream' ? 'EventID' : 'RequestID'));
  });
}

/** The protocol does not confirm a subscription, so this waits until the broker has it. */
function subscribe(opener: 'listen' | 'subscribe' | 'serve', SubscribeTypeData: number): Step {
  return step(
    opener === 'serve' ? 'SubscribeToRequests' : 'SubscribeToEvents',
    '$a',
    async (caller, Channel) => {
      const { live } = caller.scene.broker.running.broker;
      const subscription = clientOf(caller)[opener]({ Channel, SubscribeTypeData });
      caller.track(() => subscription.cancel());
      let end: unknown;
      void subscription.ended.then((status) => (end = status));
      const isListening = (kind: 'events' | 'commands' | 'queries') =>
        live.activity(kind).some(({ channel, subscribers }) => channel === Channel && subscribers > 0);
      await eventually(
        () =>
          end !== undefined ||
          subscription.events.length > 0 ||
          (['events', 'commands', 'queries'] as const).some(isListening),
      );
      if (end !== undefined) throw new Error(format(end));
      return subscription.events;
    },
  );
}

const overWebSocket = step('SendEventsStreamConfirmed', message, async (caller, input) => {
  const socket = new WebSocket(`ws://127.0.0.1:${caller.port('native-rest')}/send/stream`, {
    headers: { authorization: `Bearer ${caller.token}` },
  });
  caller.track(() => socket.terminate());
  await once(socket, 'open');
  socket.send(JSON.stringify(input));
  const [answer] = await once(socket, 'message');
  return check(JSON.parse(String(answer)));
});

const send = unary('SendQueueMessage', message);
const store = unary('SendEvent', { ...message, Store: true });
const redirected = { ...message, Policy: { MaxReceiveCount: 1, MaxReceiveQueue: '$b' } };
const receive = (fields: object) =>
  unary('ReceiveQueueMessages', { ...message, MaxNumberOfMessages: 1, WaitTimeSeconds: 1, ...fields });
const manage = (Metadata: string, Tags: object) =>
  named(
    Metadata,
    unary('SendRequest', {
      ClientID: 'client',
      RequestTypeData: 2,
      Channel: MANAGEMENT_CHANNEL,
      Metadata,
      Tags,
      Timeout: 60_000,
    }),
  );

export const NATIVE: Protocol = {
  name: 'the native API',
  operations: { ...NATIVE_RIGHTS, ...CHANNEL_RIGHTS },
  refusal: /Error 412: access denied to resource/,
  samples: [
    open(unary('Ping')),
    guarded('write $a Events', overWebSocket),
    guarded('write $a Events', unary('SendEvent', message)),
    guarded('write $a EventsStore', store),
    guarded('write $a EventsStore', streamed('SendEventsStream', 'eventsStream', { Store: true })),
    guarded('read $a Events', subscribe('listen', 1)),
    guarded('read $a EventsStore', subscribe('subscribe', 2), store),
    ...['Commands', 'Queries'].flatMap((kind, i) => [
      guarded(`read $a ${kind}`, subscribe('serve', 3 + i)),
      guarded(
        `write $a ${kind}`,
        failing(/Error 301/, unary('SendRequest', { ...message, RequestTypeData: 1 + i, Timeout: 5 })),
      ),
    ]),
    open(unary('SendResponse', { ClientID: 'client', ReplyChannel: '$a', RequestID: 'r' }), send),
    guarded('write $a', send),
    ...[
      unary('SendQueueMessage', redirected),
      unary('SendQueueMessagesBatch', { Messages: [redirected] }),
      streamed('QueuesUpstream', 'upstream', { Messages: [redirected] }),
    ].map((request) => guarded('write $a, write $b', request)),
    ...[
      receive({ IsPeak: true }),
      streamed('QueuesDownstream', 'downstream', { RequestTypeData: 1, MaxItems: 1, WaitTimeout: 1000 }),
      streamed('StreamQueueMessage', 'streamQueueMessage', { StreamRequestTypeData: 1, WaitTimeSeconds: 1 }),
    ].map((request) => guarded('read $a', request, send)),
    { ...guarded('read $a', receive({}), send), isAudited: false },
    guarded(`read ${TEMPORARY}`, receive({ Channel: TEMPORARY, IsPeak: true }), ...replyQueue(true)),
    audited(guarded('read $a', unary('AckAllQueueMessages', message), send)),
    guarded('any $a', unary('QueuesInfo', { QueueName: '$a' }), send),
    filtered('any $a', unary('QueuesInfo'), send),
    ...Object.entries({
      queues: 'Queues',
      events_store: 'EventsStore',
      events: 'Events',
      commands: 'Commands',
      queries: 'Queries',
    }).flatMap(([channel_type, kind]) => {
      const make = manage('create-channel', { channel_type, channel: '$a' });
      return [
        guarded(
          `${kind === 'Queues' || kind === 'EventsStore' ? 'write|manage' : 'manage'} $a ${kind}`,
          make,
        ),
        guarded(`manage $a ${kind}`, manage('delete-channel', { channel_type, channel: '$a' }), make),
        filtered(`any $a ${kind}`, manage('list-channels', { channel_type }), make),
      ];
    }),
  ],
};
