import { frame } from '../../support/protocol-helpers/raw-stomp.ts';

/**
 * One write on one of a probe's connections. In its text, `$q` stands for a name that only this probe uses, and `$1` for the
 * `message-id` of the connection's first message.
 */
export interface Step {
  readonly on: string;
  readonly text: string;
}

const raw = (text: string, on = 'a'): Step => ({ on, text });

/** A frame with a receipt, from its command and headers with spaces between them. */
function call(line: string, body = '', on = 'a'): Step {
  const [command = '', ...headers] = line.split(' ');
  return raw(frame(command, [...headers, 'receipt:r'], body), on);
}

const other = (line: string, body = ''): Step => call(line, body, 'b');
const login = (...headers: readonly string[]): Step => raw(frame('CONNECT', headers));
const A = login('accept-version:1.2');
const B = { ...A, on: 'b' };
const SUBSCRIBE = 'SUBSCRIBE destination:/queue/$q id:s';
const SEND = 'SEND destination:/queue/$q';
const THREE = ['1', '2', '3'].map((body) => call(SEND, body));
const DURABLE = 'destination:/topic/$q id:d durable:true auto-delete:false';

/** Subscribes, sends one message and receives it. */
const roundTrip = (to: string, from: string, headers = ''): Step[] => [
  A,
  call(`SUBSCRIBE destination:${from} id:s`),
  call(`SEND destination:${to}${headers}`, 'x'),
];
/** Settles some of three messages, and shows what another client gets afterwards. */
const settling = (mode: string, ...steps: readonly Step[]): Step[] => [
  ...[A, ...THREE, call(`${SUBSCRIBE} ack:${mode}`), ...steps],
  ...[call('DISCONNECT'), B, other(SUBSCRIBE)],
];
const refused = (line: string): Step[] => [A, call(line)];

export const PROBES: Readonly<Record<string, readonly Step[]>> = {
  'no version': [login()],
  'the highest common version': [login('accept-version:1.0,1.1,2.0')],
  'no common version': [login('accept-version:2.0')],
  'STOMP as the first frame': [
    raw(frame('STOMP', ['accept-version:1.2', 'host:/', 'login:guest', 'passcode:guest'])),
  ],
  'a wrong password': [login('accept-version:1.2', 'login:guest', 'passcode:wrong')],
  'a server name as the host': [login('accept-version:1.2', 'host:localhost')],
  heartbeats: [login('accept-version:1.2', 'heart-beat:60500,70000')],
  'a short heartbeat': [login('accept-version:1.2', 'heart-beat:0,10')],
  'a frame before CONNECT': [call(SEND)],
  'an unknown command': refused('HELLO'),
  'line ends between frames, and CRLF': [A, raw('\n\r\nBEGIN\r\ntransaction:t\r\nreceipt:r\r\n\r\n\0\n')],
  'a bad escape': refused(`${SEND} a:\\t`),
  'a header without a colon': refused(`${SEND} lonely`),
  'a body that is longer than its content-length': [A, call(`${SEND} content-length:1`, 'abc')],
  'a body with NUL': [A, call(SUBSCRIBE), call(`${SEND} content-length:3`, 'a\0b')],
  'an empty body': [A, call(SUBSCRIBE), call(SEND)],
  'escapes, repeated and empty headers': roundTrip(
    '/queue/$q',
    '/queue/$q',
    ' a\\cb:c\\n\\\\d\\r e:1 e:2 f: g:h:i ü:é',
  ),
  'all properties': roundTrip(
    '/queue/$q',
    '/queue/$q',
    ' content-type:text/plain content-encoding:gzip persistent:true priority:3 correlation-id:c reply-to:/topic/back' +
      ' expiration:600000 amqp-message-id:m timestamp:1700000000 type:t user-id:guest app-id:app',
  ),
  'a plain name in reply-to': roundTrip('/queue/$q', '/queue/$q', ' reply-to:back'),
  'message-id on SEND': refused(`${SEND} message-id:m`),
  'redelivered on SEND': refused(`${SEND} redelivered:true`),
  'a bad expiration': refused(`${SEND} expiration:soon`),
  'another user-id': refused(`${SEND} user-id:other`),
  'version 1.0 without an id': [
    login(),
    call('SUBSCRIBE destination:/queue/$q ack:client'),
    raw(frame('SEND', ['destination: /queue/$q', 'a: b', 'receipt:r'], 'x')),
    call('ACK message-id:$1'),
    call('UNSUBSCRIBE destination:/queue/$q'),
  ],
  'version 1.1': [
    ...[login('accept-version:1.1'), call(`${SUBSCRIBE} ack:client`), call(SEND, 'x')],
    ...[call('ACK id:$1'), call('ACK message-id:$1 subscription:s')],
  ],

  'a topic': roundTrip('/topic/$q.a.b', '/topic/$q.*.#'),
  'an exchange with a key': roundTrip('/exchange/amq.direct/$q', '/exchange/amq.direct/$q'),
  'an exchange without a key': roundTrip('/exchange/amq.fanout', '/exchange/amq.fanout'),
  'amq.topic as an exchange': roundTrip('/exchange/amq.topic/$q', '/topic/$q'),
  'an existing queue': roundTrip('/amq/queue/$q', '/queue/$q'),
  'a name without a prefix': roundTrip('$q', '/queue/$q'),
  'an escaped key': roundTrip('/topic/$q%2Fa%20é', '/topic/$q%2Fa%20é'),
  'a send to a missing queue': refused('SEND destination:/amq/queue/$q'),
  'a subscription to a missing queue': refused('SUBSCRIBE destination:/amq/queue/$q id:s'),
  'a send to a missing exchange': refused('SEND destination:/exchange/$q/k'),
  'a subscription to a missing exchange': refused('SUBSCRIBE destination:/exchange/$q/k id:s'),
  'no destination': [...refused('SEND'), call('SUBSCRIBE id:s')],
  'invalid destinations': [
    A,
    ...[
      '/other/a',
      '/queue/',
      '/queue/a/b',
      '/topic/a/b',
      '/topic',
      '/exchange',
      '/exchange/',
      '/exchange//k',
    ]
      .concat('/exchange/a/b/c', '/amq/queue', '/amq/other/a', 'a/b', '/temp-queue/t', '')
      .map((destination) => call(`SEND destination:${destination}`)),
    call('SUBSCRIBE destination:/temp-queue/t id:s'),
  ],
  'a temporary reply queue': [
    ...[A, B, other(SUBSCRIBE), call(`${SEND} reply-to:/temp-queue/t`, 'question')],
    other('SEND destination:$reply', 'answer'),
  ],

  'queue arguments': [A, ...['1', '2'].map((body) => call(`${SEND} x-max-length:1`, body)), call(SUBSCRIBE)],
  'other queue arguments': [A, call(`${SEND} x-message-ttl:60000`), B, other(SUBSCRIBE)],
  'an exclusive queue': [A, call(`${SUBSCRIBE} exclusive:true`), B, other(SUBSCRIBE)],
  'persistent:false on the first send': [A, call(`${SEND} persistent:false`), B, other(SUBSCRIBE)],
  'x-overflow, which is no queue argument here': [
    A,
    ...['1', '2'].map((body) => call(`${SEND} x-max-length:1 x-overflow:reject-publish`, body)),
  ],
  'a repeated subscription id': [A, call(SUBSCRIBE), call(SUBSCRIBE)],
  'a reserved subscription id': refused('UNSUBSCRIBE id:/temp-queue/t'),
  'UNSUBSCRIBE without a subscription': [...refused('UNSUBSCRIBE id:s'), call('UNSUBSCRIBE')],
  'a message after UNSUBSCRIBE': [
    A,
    call(SUBSCRIBE),
    call('UNSUBSCRIBE id:s'),
    call(SEND, 'x'),
    call(SUBSCRIBE),
  ],
  'a durable subscription': [
    ...[A, call(`SUBSCRIBE ${DURABLE}`), call('DISCONNECT'), B, other('SEND destination:/topic/$q', 'kept')],
    ...[other(`SUBSCRIBE ${DURABLE}`), other(`UNSUBSCRIBE ${DURABLE}`)],
    ...[other('SEND destination:/topic/$q', 'lost'), other(`SUBSCRIBE ${DURABLE}`)],
  ],
  'the queue of a durable subscription': [
    ...[
      A,
      call('SUBSCRIBE destination:/topic/news id:d durable:true auto-delete:false'),
      call('UNSUBSCRIBE id:d'),
    ],
    call('SUBSCRIBE destination:/amq/queue/stomp-subscription-AJdcCeWmF8H8jLaesA9qfg id:s'),
  ],
  'a durable subscription without an id': refused('SUBSCRIBE destination:/topic/$q durable:true'),
  'a named subscription queue': [
    ...[
      A,
      call('SUBSCRIBE destination:/topic/$q id:s x-queue-name:$q'),
      call('SEND destination:/amq/queue/$q', 'x'),
    ],
    ...[call('UNSUBSCRIBE id:s'), call('SUBSCRIBE destination:/amq/queue/$q id:t')],
  ],
  'a deleted queue cancels its subscription': [
    ...[A, call(`SUBSCRIBE ${DURABLE}`), B, other(`SUBSCRIBE ${DURABLE}`), other(`UNSUBSCRIBE ${DURABLE}`)],
  ],

  'a cumulative ACK': settling('client', call('ACK id:$2')),
  'an individual ACK': settling('client-individual', call('ACK id:$2')),
  'a NACK': settling('client-individual', call('NACK id:$2'), call('NACK id:$1 requeue:false')),
  'a cumulative NACK': settling('client', call('NACK id:$2 requeue:false')),
  'a second ACK': [
    A,
    call(SEND, 'x'),
    call(`${SUBSCRIBE} ack:client`),
    call('ACK id:$1'),
    raw(frame('ACK', ['id:$1'])),
  ],
  'a bad ACK': [A, call('ACK'), call('ACK id:x'), call('NACK id:T_s@@session@@1')],
  'a dead letter': [
    ...[A, call('SUBSCRIBE destination:/queue/$q-dead id:dead')],
    call(`${SUBSCRIBE} ack:client x-dead-letter-exchange: x-dead-letter-routing-key:$q-dead`),
    ...[call('SEND destination:/amq/queue/$q', 'x'), call('NACK id:$1 requeue:false')],
  ],
  prefetch: [A, ...THREE, call(`${SUBSCRIBE} ack:client prefetch-count:2`), call('ACK id:$1')],
  'consumer priorities': [A, call(SUBSCRIBE), B, other(`${SUBSCRIBE} x-priority:5`), ...THREE],

  'a committed transaction': [
    ...[A, call(SUBSCRIBE), call('BEGIN transaction:t'), call(`${SEND} transaction:t`, 'later')],
    ...[call(SEND, 'now'), call('COMMIT transaction:t'), call('COMMIT transaction:t')],
  ],
  'an aborted transaction': [
    ...[A, call(SUBSCRIBE), call('BEGIN transaction:t'), call(`${SEND} transaction:t`, 'never')],
    ...[call('ABORT transaction:t'), call(SEND, 'now')],
  ],
  'ACKs in two transactions': settling(
    'client-individual',
    ...['BEGIN transaction:t', 'BEGIN transaction:u', 'ACK id:$1 transaction:t', 'ACK id:$2 transaction:u']
      .concat('COMMIT transaction:u', 'ABORT transaction:t')
      .map((line) => call(line)),
  ),
  'an unknown transaction': [...refused('BEGIN'), call('ABORT transaction:t'), call(`${SEND} transaction:t`)],

  'a quorum queue': [
    A,
    call(`${SEND} x-queue-type:quorum`, 'x'),
    call(`${SUBSCRIBE} ack:client`),
    call('NACK id:$1'),
  ],
  'a stream': [
    ...[A, ...['0', '1', '2'].map((body) => call(`${SEND} x-queue-type:stream`, body))],
    ...['first', 'offset=2', 'next', 'timestamp=1'].map((offset, id) =>
      call(
        `SUBSCRIBE destination:/amq/queue/$q id:${id} ack:client prefetch-count:9 x-stream-offset:${offset}`,
      ),
    ),
  ],
  'a stream without a prefetch': refused(`${SUBSCRIBE} ack:client x-queue-type:stream`),
};
