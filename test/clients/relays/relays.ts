/* Every client that may acknowledge a message without waiting for its copy's outcome. None of them handles an error, and only `publishAndWait` waits. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Message as AmqpMessage } from 'amqplib';
import { generate } from 'mqtt-packet';
import type { EventContext } from 'rhea';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { encode, Peer } from '../../support/uniform-clients/amqp10-peer.ts';
import type { Endpoint } from '../../support/uniform-clients/client.ts';
import { MqttConnection } from '../../support/uniform-clients/mqtt-connection.ts';
import { Inbox, Lifetime } from '../../support/uniform-clients/parts.ts';
import { openStomp, WEBSOCKET_LISTENER } from '../../support/uniform-clients/stomp-session.ts';
import { stomp } from '../../support/uniform-clients/stomp.ts';

/** The relay reads `source`. It sends to the queue `target`, or to the exchange of that name. MQTT uses topics of these names. */
export interface Route {
  readonly source: string;
  readonly target: string;
  readonly isToExchange: boolean;
}

export interface Copy {
  readonly body: Buffer;
  /** It has a mistake for which its protocol refuses it. */
  readonly isInvalid: boolean;
}

export interface RelayClient {
  readonly lifetime: Lifetime;
  /** Each delivery, as the function that acknowledges it. */
  readonly inbox: Inbox<() => void>;
  publish(copy: Copy): void;
  /** For a relay that `getsAnswers`. Resolves with whether the copy was stored. */
  publishAndWait?(body: Buffer): Promise<boolean>;
  /** Resolves when the broker has read all that was written before. */
  roundTrip(): Promise<unknown>;
  /** A command that the broker runs only when the earlier publishes have their outcomes. */
  askInOrder?(): Promise<unknown>;
}

export interface Relay {
  readonly name: string;
  readonly listener: string;
  readonly isMqtt?: true;
  /** A queue's refusal reaches it as an answer to that one publish, and its connection goes on. */
  readonly getsAnswers?: true;
  /** It sends over a link that is attached to its target. */
  readonly hasLinkToTarget?: true;
  readonly open: (endpoint: Endpoint, route: Route) => Promise<RelayClient>;
}

export const PREFETCH = 10;

async function openAmqp(
  endpoint: Endpoint,
  { source, target, isToExchange }: Route,
  mode: 'plain' | 'confirms' | 'transaction',
): Promise<RelayClient> {
  const client = await amqp.connect(endpoint);
  const channel = mode === 'confirms' ? client.publisher : client.channel;
  const lifetime = new Lifetime();
  lifetime.onEnd(() => client.cut());
  const inbox = new Inbox<() => void>(lifetime);
  channel.on('close', lifetime.cut);
  const transaction = mode === 'transaction' ? await client.begin() : undefined;
  const ack = (raw: AmqpMessage): void => {
    channel.ack(raw);
    void transaction?.commit().catch(lifetime.cut);
  };
  await channel.prefetch(PREFETCH);
  await channel.consume(source, (raw) => raw && inbox.add(() => ack(raw)));
  return {
    lifetime,
    inbox,
    publish({ body, isInvalid }) {
      const options = { persistent: true, ...(isInvalid && { expiration: 'soon' }) };
      channel.publish(isToExchange ? target : '', target, body, options);
    },
    publishAndWait: (body) =>
      new Promise((done) =>
        client.publisher.publish('', target, body, { persistent: true }, (error) => done(error === null)),
      ),
    roundTrip: () => (mode === 'confirms' ? channel.prefetch(PREFETCH) : channel.checkQueue(source)),
    askInOrder: () => channel.checkQueue(source),
  };
}

async function openAmqp10(
  endpoint: Endpoint,
  { source, target, isToExchange }: Route,
  isSettled: boolean,
  isAnonymous: boolean,
): Promise<RelayClient> {
  const peer = await Peer.open(endpoint, amqp);
  const { connection, lifetime } = peer;
  const inbox = new Inbox<() => void>(lifetime);
  const address = isToExchange ? `/exchanges/${target}/${target}` : `/queues/${target}`;
  const receiver = connection.open_receiver({ source: `/queues/${source}`, autoaccept: false });
  receiver.on('message', ({ delivery }: EventContext) => inbox.add(() => delivery!.accept()));
  await peer.next(receiver, 'receiver_open');
  const sender = connection.open_sender({
    target: isAnonymous ? {} : { address },
    snd_settle_mode: isSettled ? 1 : 0,
  });
  // Without a listener, the end of this link would end the connection, and the acknowledgement would never be sent.
  sender.on('sender_error', () => undefined);
  await peer.next(sender, 'sendable');
  return {
    lifetime,
    inbox,
    publish({ body, isInvalid }) {
      if (isInvalid) sender.send(Buffer.of(0xff), undefined, 0);
      else sender.send(encode({ body }, isAnonymous ? { to: address } : {}));
    },
    publishAndWait(body) {
      const sent = sender.send(encode({ body }, isAnonymous ? { to: address } : {}));
      return new Promise((done) => {
        for (const event of ['accepted', 'rejected'])
          sender.on(event, ({ delivery }: EventContext) => delivery === sent && done(event === 'accepted'));
      });
    },
    async roundTrip() {
      await nextTurn();
      const session = connection.create_session();
      session.begin();
      await peer.next(session, 'session_open');
    },
  };
}

async function openStompRelay(
  endpoint: Endpoint,
  { source, target, isToExchange }: Route,
  listener: string,
  mode: 'plain' | 'receipts' | 'transaction' | 'transactional-ack',
): Promise<RelayClient> {
  const { client, lifetime, newId, write, call } = await openStomp(endpoint, { ...stomp, listener });
  const inbox = new Inbox<() => void>(lifetime);
  const destination = isToExchange ? `/exchange/${target}/${target}` : `/amq/queue/${target}`;
  let transaction: string | undefined;
  const begin = (): void => write('BEGIN', { transaction: (transaction = newId()) });
  const ack = (id: string | undefined): void => {
    if (mode === 'transactional-ack') begin();
    write('ACK', { id, transaction });
    if (transaction !== undefined) write('COMMIT', { transaction });
    transaction = undefined;
  };
  // Some errors leave the connection open.
  client.onStompError = () => undefined;
  client.onUnhandledMessage = ({ headers }) => inbox.add(() => ack(headers['ack']));
  const subscription = { id: 'relay', ack: 'client-individual', 'prefetch-count': PREFETCH };
  await call('SUBSCRIBE', { ...subscription, destination: `/amq/queue/${source}` });
  return {
    lifetime,
    inbox,
    publish({ body, isInvalid }) {
      if (mode === 'transaction' && transaction === undefined) begin();
      const receipt = mode === 'receipts' ? newId() : undefined;
      const headers = { destination, persistent: 'true', transaction, receipt };
      // A relay that copies all headers makes this mistake.
      write('SEND', { ...headers, 'message-id': isInvalid ? 'copied' : undefined }, body);
    },
    roundTrip: () => call('BEGIN', { transaction: newId() }),
  };
}

async function openMqtt(
  endpoint: Endpoint,
  { source, target }: Route,
  protocolVersion: 4 | 5,
  isWebSocket: boolean,
): Promise<RelayClient> {
  const session = { clientId: source, clean: false, protocolVersion, isWebSocket };
  const properties = protocolVersion === 5 && { properties: { sessionExpiryInterval: 3600 } };
  const connection = await MqttConnection.open(endpoint, { ...session, ...properties });
  const { mqtt: client, lifetime } = connection;
  const inbox = new Inbox<() => void>(lifetime);
  const write = (packet: Parameters<typeof generate>[0]): void =>
    void client.stream.write(generate(packet, { protocolVersion }));
  const pings: ((value?: unknown) => void)[] = [];
  // MQTT.js acknowledges a message of version 3.1.1 itself, unless this handler fails.
  client.handleMessage = (_packet, done) => done(new Error('The relay acknowledges this message'));
  client.on('packetreceive', (packet) => {
    if (packet.cmd === 'publish') inbox.add(() => write({ cmd: 'puback', messageId: packet.messageId! }));
    if (packet.cmd === 'pingresp') pings.shift()?.();
  });
  await connection.subscribe(source);
  let count = 0;
  return {
    lifetime,
    inbox,
    publish({ body, isInvalid }) {
      const topic = isInvalid ? `${target}/#` : target;
      write({ cmd: 'publish', topic, payload: body, qos: 1, messageId: ++count, dup: false, retain: false });
    },
    publishAndWait: (body) =>
      client.publishAsync(target, body, { qos: 1 }).then(
        () => true,
        () => false,
      ),
    // The answers to all other packets wait behind the answer to a publish.
    roundTrip() {
      write({ cmd: 'pingreq' });
      return new Promise((resolve) => pings.push(resolve));
    },
  };
}

const amqp10Relays = [true, false].flatMap((isSettled) =>
  [true, false].map((isAnonymous): Relay => ({
    name: `AMQP 1.0, ${isSettled ? 'settled' : 'unsettled'}, on a link ${isAnonymous ? 'without' : 'with'} a target`,
    listener: 'amqp',
    ...(!isSettled && { getsAnswers: true }),
    ...(!isAnonymous && { hasLinkToTarget: true }),
    open: (endpoint, route) => openAmqp10(endpoint, route, isSettled, isAnonymous),
  })),
);

export const RELAYS: readonly Relay[] = [
  ...(['plain', 'confirms', 'transaction'] as const).map((mode): Relay => ({
    name: `AMQP 0-9-1, ${mode}`,
    listener: 'amqp',
    ...(mode === 'confirms' && { getsAnswers: true }),
    open: (endpoint, route) => openAmqp(endpoint, route, mode),
  })),
  ...amqp10Relays,
  ...(['plain', 'receipts', 'transaction', 'transactional-ack'] as const).map((mode): Relay => ({
    name: `STOMP, ${mode}`,
    listener: 'stomp',
    open: (endpoint, route) => openStompRelay(endpoint, route, 'stomp', mode),
  })),
  {
    name: 'STOMP over a WebSocket',
    listener: WEBSOCKET_LISTENER,
    open: (endpoint, route) => openStompRelay(endpoint, route, WEBSOCKET_LISTENER, 'plain'),
  },
  {
    name: 'MQTT 5',
    listener: 'mqtt',
    isMqtt: true,
    getsAnswers: true,
    open: (endpoint, route) => openMqtt(endpoint, route, 5, false),
  },
  {
    name: 'MQTT 3.1.1 over a WebSocket',
    listener: 'mqtt-ws',
    isMqtt: true,
    open: (endpoint, route) => openMqtt(endpoint, route, 4, true),
  },
];

const MUST_WAIT = "docs/guarantees.md tells its clients to wait for the copy's confirmation";

/** Why each other listener has no relay here. */
export const LISTENERS_WITHOUT_RELAYS: Readonly<Record<string, string>> = {
  amqps: 'It runs the sessions of `amqp`',
  'amqp-websocket': 'It runs the sessions of `amqp`',
  'stomp-tls': 'It runs the sessions of `stomp`',
  mqtts: 'It runs the sessions of `mqtt`',
  'amqp-management': 'It has no acknowledgements',
  'schema-registry': 'It has no messages',
  aws: MUST_WAIT,
  gcp: MUST_WAIT,
  kafka: MUST_WAIT,
  'kafka-tls': MUST_WAIT,
  'native-amqp10': MUST_WAIT,
  'native-grpc': MUST_WAIT,
  'native-rest': MUST_WAIT,
  'service-bus': MUST_WAIT,
  'service-bus-amqp': MUST_WAIT,
  'service-bus-amqps': MUST_WAIT,
};
