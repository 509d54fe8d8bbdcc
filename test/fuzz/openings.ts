/* What a connection may begin with: the first bytes of every protocol, whole, cut short and damaged. Each goes to every listener. */
import { readdirSync, readlinkSync } from 'node:fs';
import { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { DESCRIPTORS } from '../../src/app/serving/connectors.ts';
import { ATTACH_PATH } from '../../src/ops/api/security/browser-guard.ts';
import { dial, type RawConnection } from '../support/broker/every-listener.ts';
import { randomFrom } from '../support/harness/random.ts';
import { scaled, seedOr, thinned } from '../support/harness/switches.ts';

const CONNECTIONS_AT_ONCE = 16;

const hex = (digits: string): string => Buffer.from(digits.replaceAll(' ', ''), 'hex').toString('latin1');
const request = (line: string, ...headers: readonly string[]): string =>
  [`${line} HTTP/1.1`, 'Host: 127.0.0.1', ...headers, '', ''].join('\r\n');

const WEB_SOCKET = [
  'Connection: Upgrade',
  'Upgrade: websocket',
  'Sec-WebSocket-Version: 13',
  `Sec-WebSocket-Key: ${Buffer.alloc(16).toString('base64')}`,
];
const H2C = ['Connection: Upgrade, HTTP2-Settings', 'Upgrade: h2c', 'HTTP2-Settings: AAMAAABk'];
const HTTP2 = `PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${hex('000000 04 00 00000000')}`;
const CHUNKED = 'Transfer-Encoding: chunked';

/** The paths with WebSockets. Other listeners take them on any path. */
export const WEB_SOCKET_PATHS = [
  `${ATTACH_PATH}?channel=q&kind=queue`,
  '/send/stream',
  '/$servicebus/websocket',
];

export function webSocketHandshake(path: string, ...headers: readonly string[]): string {
  return request(`GET ${path}`, ...WEB_SOCKET, ...headers);
}

/** Requests after which a server may stop reading HTTP. */
const UPGRADES: readonly (readonly [string, ...string[]])[] = [
  ...WEB_SOCKET_PATHS.map((path) => [`GET ${path}`, ...WEB_SOCKET] as const),
  ['POST /', ...H2C],
  ['CONNECT 127.0.0.1:1', 'Connection: Upgrade', 'Upgrade: websocket'],
];

/** Headers that announce a body, and what follows them. */
const BODIES: readonly (readonly [headers: readonly string[], rest: string])[] = [
  [[], ''],
  [['Content-Length: 1'], ''],
  [['Content-Length: 1', 'Expect: 100-continue'], ''],
  [[CHUNKED], '5\r\nab'],
  [[CHUNKED], 'no size\r\n'],
  // A frame without a mask, and the start of a huge one.
  [[], hex('82 01 00')],
  [[], hex('82 ff 00000000 7fffffff 00000000')],
];

const GREETINGS: readonly string[] = [
  request('POST /', 'Content-Type: application/json', 'Content-Length: 2') + '{}',
  request('GET /health') + webSocketHandshake(ATTACH_PATH) + request('GET /health'),
  request('GET /%', 'Content-Length: 1', CHUNKED),
  request('OPTIONS *', 'Authorization: Bearer \xff'),
  // A POST of application/grpc, and a message that announces more than it has.
  HTTP2 +
    hex('000016 01 04 00000001 838684 5f10') +
    'application/grpc' +
    hex('be 000006 00 00 00000001 000000ffff00'),
  HTTP2 + hex('000001 01 00 00000001 83'),
  'AMQP' + hex('00000901 01 0000 00000015 000a000b 00000000 05') + 'PLAIN' + hex('00000002 0000 00 ce'),
  'AMQP' + hex('03010000 00000019 02010000 005341 c00c01 a309') + 'ANONYMOUS',
  'AMQP' + hex('00010000 00000011 02000000 005310 c00401 a10178'),
  hex('10 0d 0004') + 'MQTT' + hex('04 02 003c 0001 78 82 06 0001 0001 61 01'),
  hex('10 0e 0004') + 'MQTT' + hex('05 02 003c 00 0001 78 30 ffffff7f'),
  'CONNECT\naccept-version:1.2\nhost:/\n\n\0SEND\ndestination:/queue/q\ncontent-length:9\n\nx',
  // Kafka's ApiVersions, and the start of a SaslHandshake.
  hex('0000000b 0012 0000 00000001 0001 78 00000012 0011 0001 00000002'),
  ...DESCRIPTORS.flatMap(({ sharedListeners = [] }) =>
    sharedListeners.flatMap(({ firstBytes }) => firstBytes),
  ),
];

/** Each text cut at random places, and with random bytes replaced. */
function damaged(texts: readonly string[]): string[] {
  const random = randomFrom(seedOr(1));
  return texts.flatMap((text) =>
    Array.from({ length: scaled(10) }, () => {
      const at = random.below(text.length);
      const byte = String.fromCharCode([0, 0xff, random.below(256)][random.below(3)] ?? 0);
      return [
        text.slice(0, 1 + random.below(text.length - 1)),
        text.slice(0, at) + byte + text.slice(at + 1),
      ];
    }).flat(),
  );
}

const CLIENT_HELLO = await new Promise<string>((resolve) => {
  const write = (bytes: Buffer): void => resolve(bytes.toString('latin1'));
  connectTls({ socket: new Duplex({ read: () => undefined, write }), servername: 'localhost' });
});

/** In Latin-1. */
const OPENINGS: readonly string[] = [
  ...new Set([
    '',
    CLIENT_HELLO,
    ...UPGRADES.flatMap(([line, ...headers]) =>
      BODIES.map(([more, rest]) => request(line, ...headers, ...more) + rest),
    ),
    ...GREETINGS,
    ...damaged([...GREETINGS, ...WEB_SOCKET_PATHS.map((path) => webSocketHandshake(path))]),
  ]),
];

/** What a TLS port gets in place of a handshake. */
const BEFORE_TLS = ['', CLIENT_HELLO, request('GET /'), ...damaged([CLIENT_HELLO, CLIENT_HELLO])];

/**
 * Sends every opening twice. One connection then ends its side, and the broker must close it. The other stays open until the caller
 * resets it. Handshakes are slow, so a TLS port gets the sample that `row` chooses.
 */
export async function sendOpenings(
  port: number,
  isTls: boolean,
  row: number,
): Promise<readonly RawConnection[]> {
  const cases = [
    ...thinned(OPENINGS, isTls ? 4 : 1, row).map((text) => ({ text, isSecure: isTls })),
    ...(isTls ? BEFORE_TLS : []).map((text) => ({ text, isSecure: false })),
  ].values();
  const left: RawConnection[] = [];
  const work = async (): Promise<void> => {
    for (const { text, isSecure } of cases) {
      const [held, ended] = await Promise.all([dial(port, isSecure), dial(port, isSecure)]);
      left.push(held);
      held.socket.write(text, 'latin1');
      ended.socket.end(text, 'latin1');
      await ended.closed;
    }
  };
  await Promise.all(Array.from({ length: CONNECTIONS_AT_ONCE }, work));
  return left;
}

/** The sockets that a process has open. It needs Linux. */
export function socketCount(pid: number): number {
  return readdirSync(`/proc/${pid}/fd`).filter((name) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${name}`).startsWith('socket:');
    } catch {
      return false;
    }
  }).length;
}
