import { RawStomp, type RawFrame } from '../../support/clients/raw-stomp.js';
import { fromBytes, toBytes, type Message } from '../script.js';
import type { World } from '../world/world.js';
import { amqpAddress } from './amqp.js';
import {
  defined,
  fromTable,
  fromValue,
  oneByOne,
  openSocket,
  together,
  toMs,
  toTable,
  toText,
  type Client,
} from './client.js';

type Headers = Readonly<Record<string, string | number | undefined>>;

async function open(world: World) {
  const client = new RawStomp(openSocket(world, 'stomp'));
  const write = (command: string, headers: Headers, body: Buffer = Buffer.alloc(0)): void => {
    const lines = Object.entries(defined(headers)).map(
      ([name, value]) => `${name.replace(':', '\\c')}:${value}\n`,
    );
    client.socket.write(Buffer.concat([Buffer.from(`${command}\n${lines.join('')}\n`), body, Buffer.of(0)]));
  };
  const messages: RawFrame[] = [];
  const call = async (command: string, headers: Headers, body?: Buffer): Promise<void> => {
    write(command, { ...headers, receipt: command === 'CONNECT' ? undefined : 'r' }, body);
    let frame = await client.next();
    for (; frame.command === 'MESSAGE'; frame = await client.next()) messages.push(frame);
    if (frame.command !== 'RECEIPT' && frame.command !== 'CONNECTED')
      throw new Error(`${frame.command} ${frame.body.toString()}`);
  };
  await call('CONNECT', { 'accept-version': '1.2' });
  return {
    write,
    call,
    takeMessages: () => [...messages.splice(0), ...client.frames.splice(0)],
    cut: () => client.socket.destroy(),
  };
}

function encode(to: string, message: Message, transaction?: string): [Headers, Buffer] {
  const [exchange, key] = amqpAddress(to, message);
  const body = toBytes(message.body);
  const headers = {
    ...toTable(message, toText),
    destination:
      exchange === '' ? `/amq/queue/${key}` : `/exchange/${exchange}${key && `/${key.replace('/', '%2F')}`}`,
    transaction,
    persistent: 'true',
    expiration: toMs(message.ttlMinutes),
    'content-length': body.length,
    'content-type': message.contentType,
    'correlation-id': message.correlationId,
    'amqp-message-id': message.id,
  };
  return [headers, body];
}

export const stompClient: Client = {
  async send(world, send) {
    const { to, messages, ending } = send;
    if (ending === undefined)
      return oneByOne(messages, async (message) => (await open(world)).call('SEND', ...encode(to, message)));
    const { call, write, cut } = await open(world);
    await call('BEGIN', { transaction: 't' });
    return together(send, async () => {
      for (const message of messages) write('SEND', ...encode(to, message, 't'));
      if (ending !== 'abandon') await call(ending === 'commit' ? 'COMMIT' : 'ABORT', { transaction: 't' });
      cut();
    });
  },

  async receive(world, { from, outcomes: [outcome], count, received }) {
    const { call, write, takeMessages, cut } = await open(world);
    const ids: (string | undefined)[] = [];
    await call('SUBSCRIBE', { id: 's', ack: 'client-individual', destination: `/amq/queue/${from.name}` });
    await world.until('messages', () => {
      for (const { headers, body } of takeMessages()) {
        const {
          ack,
          'amqp-message-id': id,
          'content-type': contentType,
          'correlation-id': correlationId,
        } = headers;
        const attributes = fromTable(headers, (name, value) => fromValue(name.replace('\\c', ':'), value));
        received.push({ body: fromBytes(body), id, contentType, correlationId, attributes });
        ids.push(ack);
      }
      return received.length >= count;
    });
    const transaction = outcome === 'ack-commit' ? 't' : undefined;
    if (transaction) await call('BEGIN', { transaction });
    if (outcome!.startsWith('ack')) for (const id of ids) write('ACK', { id, transaction });
    if (transaction) await call('COMMIT', { transaction });
    if (outcome !== 'cut') await call('DISCONNECT', {});
    cut();
  },
};
