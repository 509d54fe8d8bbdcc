import type { SecureContext } from 'node:tls';
import { generate, type Packet } from 'mqtt-packet';
import { Inbox, openSocket, TurnWriter } from './socket.ts';

const [CONNACK, SUBACK] = [2, 9];
const FIRST_FAILURE = 0x80;

/** Gets each packet's type, and where its bytes after the fixed header begin and end. */
type OnPacket = (type: number, bytes: Buffer, at: number, end: number) => void;

interface MqttOptions {
  readonly clientId: string;
  readonly clean: boolean;
  readonly tls?: SecureContext;
  readonly username?: string;
  readonly password?: Buffer;
}

/** A minimal MQTT 3.1.1 client. */
export async function connectMqtt(port: number, { tls, ...options }: MqttOptions, onPacket?: OnPacket) {
  const socket = await openSocket(port, undefined, tls);
  const [inbox, writer] = [new Inbox(), new TurnWriter(socket)];
  let answer: (isGranted: boolean) => void = () => undefined;
  socket.on('error', () => undefined).on('close', () => answer(false));
  socket.on('data', (chunk: Buffer) => {
    inbox.add(chunk);
    const { bytes } = inbox;
    // No packet of the loads has more than two bytes of length.
    while (inbox.left >= 3) {
      const [type, low] = [bytes[inbox.at]! >> 4, bytes[inbox.at + 1]!];
      const at = inbox.at + (low < 0x80 ? 2 : 3);
      const end = at + (low < 0x80 ? low : (low & 0x7f) + (bytes[at - 1]! << 7));
      if (end > bytes.length) return;
      inbox.at = end;
      if (type === CONNACK) answer(bytes[end - 1] === 0);
      else if (type === SUBACK) answer(bytes[end - 1] !== FIRST_FAILURE);
      else onPacket?.(type, bytes, at, end);
    }
  });
  const call = (packet: Packet): Promise<void> =>
    new Promise((resolve, reject) => {
      answer = (isGranted) => (isGranted ? resolve() : reject(new Error(`the ${packet.cmd} was refused`)));
      writer.write(generate(packet));
    });
  await call({ cmd: 'connect', keepalive: 600, ...options });
  const subscribe = (topic: string, qos: 0 | 1): Promise<void> =>
    call({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic, qos }] });
  return { socket, writer, subscribe };
}
