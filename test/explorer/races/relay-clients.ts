/* Clients that wait for no answer. The rig's own settle and send on different channels, and follow each call with a round trip. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { generate } from 'mqtt-packet';
import type { EventContext } from 'rhea';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { encode, Peer } from '../../support/uniform-clients/amqp10-peer.ts';
import type { Endpoint, Protocol } from '../../support/uniform-clients/client.ts';
import { encodePublish, MqttConnection } from '../../support/uniform-clients/mqtt-connection.ts';
import { mqtt, persistent } from '../../support/uniform-clients/mqtt.ts';
import { Lifetime } from '../../support/uniform-clients/parts.ts';
import { serviceBus } from '../../support/uniform-clients/service-bus.ts';
import { openStomp } from '../../support/uniform-clients/stomp-session.ts';
import { stomp } from '../../support/uniform-clients/stomp.ts';
import type { RelayClient } from '../race-script.ts';

export interface RelayConnection {
  readonly lifetime: Lifetime;
  /** Resolves with a function that returns whether it has written the message. */
  publisher(queue: string): Promise<(body: Buffer) => boolean | Promise<boolean>>;
  consume(onMessage: (body: Buffer, ack: () => void) => void): Promise<void>;
  cut(): void;
}

/** A connection that only publishes has no source. */
type Source = { readonly queue: string; readonly prefetch: number } | undefined;

interface RelayKind {
  /** The rig's client for the same queues. */
  readonly protocol: Protocol;
  readonly open: (endpoint: Endpoint, source: Source) => Promise<RelayConnection>;
}

const MQTT_5 = { protocolVersion: 5 };
const PACKET_ID_MAX = 0xffff;

async function openAmqp(
  endpoint: Endpoint,
  source: Source,
  which: 'channel' | 'publisher',
): Promise<RelayConnection> {
  const client = await amqp.connect(endpoint);
  const channel = client[which];
  const lifetime = new Lifetime();
  channel.on('close', lifetime.cut);
  return {
    lifetime,
    publisher: async (queue) => (body) => {
      channel.sendToQueue(queue, body, { persistent: true });
      return true;
    },
    async consume(onMessage) {
      await channel.prefetch(source!.prefetch);
      await channel.consume(source!.queue, (raw) => raw && onMessage(raw.content, () => channel.ack(raw)));
    },
    cut: () => client.cut(),
  };
}

async function openAmqp10(
  endpoint: Endpoint,
  source: Source,
  protocol: Protocol,
  prefix: string,
): Promise<RelayConnection> {
  const peer = await Peer.open(endpoint, protocol);
  return {
    lifetime: peer.lifetime,
    async publisher(queue) {
      const sender = await peer.sender(prefix + queue);
      const { outgoing } = sender.session as unknown as { outgoing: { next_pending_delivery: number } };
      return async (body) => {
        if (!sender.is_open()) return false;
        const transfer = sender.send(encode({ body }));
        // Without credit, rhea keeps the message, and would write a later acknowledgement first.
        await nextTurn();
        return transfer.id < outgoing.next_pending_delivery;
      };
    },
    async consume(onMessage) {
      const options = { source: prefix + source!.queue, credit_window: 0, autoaccept: false };
      const receiver = peer.connection.open_receiver(options);
      receiver.on('message', ({ message, delivery }: EventContext) =>
        onMessage(message!.body.content ?? message!.body, () => {
          delivery!.accept();
          receiver.add_credit(1);
        }),
      );
      await peer.next(receiver, 'receiver_open');
      receiver.add_credit(source!.prefetch);
    },
    cut: peer.lifetime.cut,
  };
}

async function openStompRelay(endpoint: Endpoint, source: Source): Promise<RelayConnection> {
  const { client, lifetime, write, call } = await openStomp(endpoint, stomp);
  return {
    lifetime,
    publisher: async (queue) => (body) => {
      write('SEND', { destination: `/amq/queue/${queue}`, persistent: 'true' }, body);
      return true;
    },
    consume(onMessage) {
      const { queue, prefetch } = source!;
      client.onUnhandledMessage = ({ binaryBody, headers }) =>
        onMessage(Buffer.from(binaryBody), () => write('ACK', { id: headers['ack'] }));
      const headers = { id: 'relay', ack: 'client-individual', 'prefetch-count': prefetch };
      return call('SUBSCRIBE', { ...headers, destination: `/amq/queue/${queue}` });
    },
    cut: lifetime.cut,
  };
}

async function openMqtt(endpoint: Endpoint, source: Source): Promise<RelayConnection> {
  const session = source ? persistent(source.queue, source.prefetch) : {};
  const { mqtt: client, inbox, lifetime } = await MqttConnection.open(endpoint, session);
  let count = 0;
  return {
    lifetime,
    publisher: async (topic) => (body) => {
      const messageId = (count++ % PACKET_ID_MAX) + 1;
      client.stream.write(generate({ ...encodePublish(topic, { body }), messageId }, MQTT_5));
      return true;
    },
    async consume(onMessage) {
      const passOn = (): void => {
        for (const { body, packet } of inbox.untaken())
          onMessage(body, () =>
            client.stream.write(generate({ cmd: 'puback', messageId: packet.messageId! }, MQTT_5)),
          );
      };
      client.on('packetreceive', passOn);
      passOn();
    },
    cut: lifetime.cut,
  };
}

export const RELAY_KINDS: Readonly<Record<RelayClient, RelayKind>> = {
  amqp: { protocol: amqp, open: (endpoint, source) => openAmqp(endpoint, source, 'channel') },
  'amqp-confirms': { protocol: amqp, open: (endpoint, source) => openAmqp(endpoint, source, 'publisher') },
  amqp10: { protocol: amqp, open: (endpoint, source) => openAmqp10(endpoint, source, amqp, '/queues/') },
  stomp: { protocol: amqp, open: openStompRelay },
  mqtt: { protocol: mqtt, open: openMqtt },
  servicebus: {
    protocol: serviceBus,
    open: (endpoint, source) => openAmqp10(endpoint, source, serviceBus, ''),
  },
};
