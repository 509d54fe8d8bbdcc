/* MQTT 5 with the codec of MQTT.js. Its client acknowledges by itself and waits before it closes, so it could not take these steps. */
import { once } from 'node:events';
import { generate, parser, type IConnectPacket, type IPublishPacket, type Packet } from 'mqtt-packet';
import { WebSocket } from 'ws';
import { mqttFilter, mqttTopic } from '../model/kinds/mqtt.js';
import { kindName } from '../model/model.js';
import { fromBytes, toBytes, type Message } from '../script.js';
import type { World } from '../world/world.js';
import { defined, fromTable, oneByOne, openSocket, toLists, toText, type Client } from './client.js';

const VERSION = { protocolVersion: 5 } as const;
const NEVER_EXPIRES = 0xffffffff;
const FIRST_ERROR_CODE = 0x80;

type Listener = 'mqtt' | 'mqtt-ws';

async function open(world: World, listener: Listener, connect: Partial<IConnectPacket> = {}) {
  const socket = openSocket(world, listener);
  const url = `ws://127.0.0.1:${world.broker.port(listener)}`;
  const ws =
    listener === 'mqtt-ws' ? new WebSocket(url, 'mqtt', { createConnection: () => socket }) : undefined;
  const packets: Packet[] = [];
  const reader = parser(VERSION).on('packet', (packet) => packets.push(packet));
  if (ws)
    await once(
      ws.on('error', () => {}).on('message', (bytes: Buffer) => reader.parse(bytes)),
      'open',
    );
  else socket.on('data', (bytes) => reader.parse(bytes));

  const write = (packet: Packet): unknown =>
    ws ? ws.send(generate(packet, VERSION)) : socket.write(generate(packet, VERSION));
  const next = async (command: Packet['cmd']): Promise<Packet> => {
    const find = (): number => packets.findIndex(({ cmd }) => cmd === command);
    await world.until(command, () => find() >= 0 || socket.closed);
    const [packet] = find() < 0 ? [] : packets.splice(find(), 1);
    if (packet === undefined || ('reasonCode' in packet && packet.reasonCode >= FIRST_ERROR_CODE))
      throw new Error(`No successful ${command}: ${JSON.stringify(packet ?? packets)}`);
    return packet;
  };
  /** Sends the last packets and the end of the connection in one piece. */
  const close = async (...last: Packet[]): Promise<void> => {
    socket.cork();
    for (const packet of last) write(packet);
    write({ cmd: 'disconnect' });
    if (ws) ws.close();
    else socket.end();
    socket.uncork();
    await world.until('the end of the connection', () => socket.closed);
  };
  write({ cmd: 'connect', clientId: '', clean: true, keepalive: 0, ...VERSION, ...connect });
  await next('connack');
  return { write, next, close, cut: () => socket.destroy() };
}

function encode(to: string, message: Message, messageId = 1) {
  const properties = defined({
    userProperties: message.attributes?.length ? toLists(message, toText) : undefined,
    contentType: message.contentType,
    correlationData: message.correlationId === undefined ? undefined : Buffer.from(message.correlationId),
    messageExpiryInterval: message.ttlMinutes && message.ttlMinutes * 60,
  });
  return {
    cmd: 'publish',
    topic: mqttTopic(to),
    payload: toBytes(message.body),
    qos: 1,
    dup: false,
    retain: false,
    messageId,
    properties,
  } as const;
}

export const mqttClient = (listener: Listener): Client => ({
  async send(world, { to, messages, ending }) {
    if (ending === 'close') {
      const { close } = await open(world, listener, {
        will: encode(to, { body: 'the will of a client that closed cleanly' }),
      });
      await close(...messages.map((message, i) => encode(to, message, i + 1)));
      return messages.map(() => true);
    }
    return oneByOne(messages, async (message) => {
      if (ending === 'will' && message === messages.at(-1))
        return (await open(world, listener, { will: encode(to, message) })).cut();
      const { write, next, cut } = await open(world, listener);
      // Every second message has QoS 2. Such a message stays in a session's count after it has expired.
      const qos = messages.indexOf(message) % 2 === 0 || message.ttlMinutes ? 1 : 2;
      write({ ...encode(to, message), qos });
      await next(qos === 1 ? 'puback' : 'pubrec');
      if (qos === 1) return cut();
      write({ cmd: 'pubrel', messageId: 1 });
      await next('pubcomp');
      return cut();
    });
  },

  async receive(world, { from, outcomes, count, received }) {
    const isSession = kindName(from.name) === 'mqtt-session';
    const session = {
      clientId: from.name,
      clean: false,
      properties: { sessionExpiryInterval: NEVER_EXPIRES },
    };
    const { write, next, close, cut } = await open(world, listener, isSession ? session : {});
    if (!isSession)
      write({
        cmd: 'subscribe',
        messageId: 1,
        subscriptions: [{ topic: `$share/${from.name}/${mqttFilter(from)}`, qos: 1 }],
      });
    while (received.length < count) {
      const { payload, properties = {}, qos, messageId = 0 } = (await next('publish')) as IPublishPacket;
      const { contentType, correlationData, userProperties } = properties;
      received.push({
        body: fromBytes(payload),
        contentType,
        correlationId: correlationData?.toString(),
        attributes: fromTable(userProperties),
      });
      if (outcomes.includes('cut')) continue;
      write({ cmd: qos === 2 ? 'pubrec' : 'puback', messageId });
      if (qos !== 2) continue;
      await next('pubrel');
      write({ cmd: 'pubcomp', messageId });
    }
    if (outcomes.includes('cut')) cut();
    else await close();
  },
});
