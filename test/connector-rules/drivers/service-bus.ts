import { once } from 'node:events';
import { connect } from 'node:net';
import { serviceBus, serviceBusTopic } from '../../support/uniform-clients/service-bus.ts';
import { LEASE_MS, using } from './client.ts';
import type { Driver } from './driver.ts';
import { answerTo, LARGE_BYTES } from './raw.ts';

/** Sends an `open` frame whose properties are lists nested to this depth, and rejects with the broker's answer if that is an error. */
async function openNested(port: number, depth: number): Promise<void> {
  const size = (bytes: number) => Buffer.from(bytes.toString(16).padStart(8, '0'), 'hex');
  const compound = (code: number, count: number, content: Buffer) =>
    Buffer.concat([Buffer.of(code), size(content.length + 4), size(count), content]);
  let value = Buffer.of(0x45);
  for (let i = 0; i < Math.min(depth, 500); i++) value = compound(0xd0, 1, value);
  const properties = compound(0xd1, 2, Buffer.concat([Buffer.from('a30161', 'hex'), value]));
  const open = compound(
    0xd0,
    10,
    Buffer.concat([Buffer.from('a10161', 'hex'), Buffer.alloc(8, 0x40), properties]),
  );
  const frame = Buffer.concat([size(open.length + 11), Buffer.from('02000000005310', 'hex'), open]);
  const close = Buffer.from('0000000c0200000000531845', 'hex');
  const socket = connect(port, '127.0.0.1').setEncoding('latin1');
  let answer = '';
  socket.on('data', (text: string) => (answer += text)).on('error', () => undefined);
  socket.write(Buffer.concat([Buffer.from('AMQP\x00\x01\x00\x00'), frame, close]));
  await once(socket, 'close');
  if (answer.includes('amqp:')) throw new Error(answer);
}

const COMMON = {
  connector: 'service-bus',
  loginSettings: (logins) => ({
    CONNECTORS_SERVICE_BUS_KEYS: JSON.stringify(
      logins.map(({ user, token }) => ({ name: user, key: token })),
    ),
  }),
  errors: {
    unauthenticated: /InvalidSignature|Unauthorized|401/i,
    forbidden: /Access denied|Unauthorized/i,
    unavailable: /fault|refused/i,
    tooLarge: /\b4096\b/,
  },
  tooLarge: { bytes: 4097, settings: { CONNECTORS_SERVICE_BUS_MAX_MESSAGE_KILOBYTES: '4' } },
  largeRequest: {
    begin: (port) =>
      answerTo(
        port,
        `PUT /large?api-version=2021-05 HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${LARGE_BYTES}\r\n\r\n`,
        /\r\n\r\n/,
      ),
    refusal: /^HTTP\/1\.1 401/,
  },
  nesting: { send: (portOf, depth) => openNested(portOf('service-bus'), depth), refusal: /nest|deep/i },
  connectionsVariable: 'CONNECTORS_SERVICE_BUS_MAX_CONNECTIONS',
  addressVariable: 'SERVICEBUS_CONNECTION_STRING',
  leaseMs: LEASE_MS,
  refusesBeforeSend: { exception: 'The link is refused before it carries a message.' },
  aliased: { exception: 'Locks, deferral and transactions need its own queue.' },
} satisfies Partial<Driver>;

export const serviceBusDriver: Driver = {
  ...COMMON,
  ...using(serviceBus),
  name: 'Service Bus',
  kind: 'servicebus-queue',
  type: 'Service Bus queue',
  declare: (name) => ({ connectors: { serviceBus: { queues: [{ name }] } } }),
};

/** Sends to a topic, and receives from its subscription `all`. */
export const serviceBusTopicDriver: Driver = {
  ...COMMON,
  ...using(serviceBusTopic),
  name: 'Service Bus topic',
  kind: 'servicebus-subscription',
  type: 'Service Bus subscription',
  nameOf: (name) => `${name}/Subscriptions/all`,
  entryOf: (name) => `servicebus.${name}`,
  unmatchedEvent: 'filtered',
  declare: (name) => ({
    connectors: { serviceBus: { topics: [{ name }], subscriptions: [{ topic: name, name: 'all' }] } },
  }),
};
