/* How long a command waits for its reply, and how many commands may wait. */
import type { EventContext } from 'rhea';
import { encode } from '../../../support/uniform-clients/amqp10-peer.ts';
import { amqp10 } from '../../../support/uniform-clients/amqp10.ts';
import { mqtt } from '../../../support/uniform-clients/mqtt.ts';
import { native } from '../../../support/uniform-clients/native.ts';
import type { ReceivedRequest } from '../../../support/protocol-helpers/native-shapes.ts';
import { check, refuses, type Talk } from '../talk.ts';
import { probe, type Probe } from './probe.ts';

const COMMANDS = { subscribeType: 3, requestType: 1 };
const TIMEOUT_SECONDS = 10 * 60;
const PENDING_MAX = 2;

/** Connects, and returns a function that sends a command to the channel `t.name`. `onReply` learns whether a command was executed. */
type Requester = (t: Talk, onReply: (isExecuted: boolean) => void) => Promise<() => Promise<unknown>>;

const overAmqp10: Requester = async (t, onReply) => {
  const { peer } = await t.world.connect(amqp10);
  const sender = await peer.sender(`commands/${t.name}`);
  const replies = peer.connection.open_receiver({ source: { dynamic: true } as never });
  replies.on('message', ({ message }: EventContext) =>
    onReply(message!.application_properties!['x-opt-kubemq-executed']),
  );
  await peer.next(replies, 'receiver_open');
  return () => peer.send(sender, encode({ body: 'command', replyTo: replies.source.address }));
};

const overMqtt: Requester = async (t, onReply) => {
  const connection = await (await t.world.connect(mqtt)).open({ clientId: t.name });
  const replyTo = `$reply/${t.name}/commands`;
  connection.mqtt.on('message', (_topic, _payload, { properties }) =>
    onReply(properties!.userProperties!['kubemq-executed'] === 'true'),
  );
  await connection.subscribe(replyTo, 0);
  return () => connection.publish(`commands/${t.name}`, { body: 'command', replyTo });
};

const asCloudEvent: Requester = async (t, onReply) => async () => {
  const event = { specversion: '1.0', type: 'command', source: 'explorer', subject: t.name };
  void fetch(`http://127.0.0.1:${t.world.broker.port('native-rest')}/ce/send/command`, {
    method: 'POST',
    headers: { 'content-type': 'application/cloudevents+json' },
    body: JSON.stringify(event),
  }).then(
    ({ ok }) => onReply(ok),
    () => onReply(false),
  );
};

/** A requester, and a native responder that answers only when it is told to. */
async function openPair(t: Talk, requester: Requester) {
  const { native: client } = await t.world.connect(native);
  const { events } = client.serve({ Channel: t.name, SubscribeTypeData: COMMANDS.subscribeType });
  // A subscription has no answer.
  await t.world.until('a responder', () =>
    client
      .ask({ Channel: t.name, RequestTypeData: COMMANDS.requestType, Metadata: 'probe', Timeout: 10 })
      .then(Boolean, () => events.length > 0),
  );
  const commands = () => events.filter(({ Metadata }) => Metadata !== 'probe');
  const replies: boolean[] = [];
  const send = await requester(t, (isExecuted) => replies.push(isExecuted));
  return {
    send,
    /** Sends a command, and returns it as the responder gets it. */
    deliver: async (): Promise<ReceivedRequest> => {
      const index = commands().length;
      await send();
      await t.world.until('the command', () => commands().length > index);
      return commands()[index]!;
    },
    answer: (command: ReceivedRequest) => client.respond(command),
    checkReplies: async (count: number): Promise<void> => {
      await t.world.until(`${count} replies`, () => replies.length >= count);
      check('Whether the commands were executed', replies, Array<boolean>(count).fill(true));
    },
  };
}

/** The responder gets the timeout with the command. It runs on real time, so the probe does not wait for its end. */
function replyTimeout(variable: string, requester: Requester): Probe {
  return probe({ [variable]: TIMEOUT_SECONDS }, async (t) => {
    const { deliver, answer, checkReplies } = await openPair(t, requester);
    const command = await deliver();
    check("The command's timeout", command.Timeout, TIMEOUT_SECONDS * 1000);
    await answer(command);
    await checkReplies(1);
  });
}

/** A third command is refused until one of two has its reply. */
function pendingLimit(variable: string, requester: Requester): Probe {
  return probe({ [variable]: PENDING_MAX }, async (t) => {
    const { send, deliver, answer, checkReplies } = await openPair(t, requester);
    const first = await deliver();
    const second = await deliver();
    await refuses('A third command', send(), /RPC_MAX_PENDING|quota/i);
    await answer(first);
    await checkReplies(1);
    await Promise.all([second, await deliver()].map(answer));
    await checkReplies(3);
  });
}

/** MQTT has commands only with `CONNECTORS_MQTT_MAPPING=kubemq`, which another probe of the broker must set. */
export const REQUESTS: readonly Probe[] = [
  replyTimeout('CONNECTORS_AMQP10_DEFAULT_RPC_TIMEOUT_SECONDS', overAmqp10),
  replyTimeout('CONNECTORS_MQTT_RPC_TIMEOUT_SECONDS', overMqtt),
  replyTimeout('CONNECTORS_CE_TIMEOUT_SECONDS', asCloudEvent),
  pendingLimit('CONNECTORS_AMQP10_RPC_MAX_PENDING', overAmqp10),
  pendingLimit('CONNECTORS_MQTT_RPC_MAX_PENDING', overMqtt),
];
