import * as v from 'valibot';
import { portOrDefault, type ListenerDescription } from '../../kit/descriptor.ts';
import {
  choiceSetting,
  inDev,
  optionalPortSetting,
  setting,
  switchSetting,
  textSetting,
  wholeSetting,
} from '../../../input/schemas/settings.ts';
import { filledText } from '../../../input/schemas/shapes.ts';

const DEFAULT_PORTS = { plain: 61_613, tls: 61_614, webSocket: 15_674 } as const;

/** Settings of STOMP: `CONNECTORS_STOMP_…`. */
export const stompConfigSchema = v.object({
  enable: inDev(
    switchSetting("Serve STOMP on AMQP's exchanges and queues. It needs `CONNECTORS_AMQP_ENABLE` too."),
    true,
  ),
  port: optionalPortSetting(DEFAULT_PORTS.plain, 'Port for STOMP without TLS.'),
  tlsPort: optionalPortSetting(
    DEFAULT_PORTS.tls,
    'Port for STOMP over TLS, opened when a server certificate is configured. `CONNECTORS_STOMP_PORT` then stays closed unless ' +
      '`SECURITY_ALLOW_PLAIN` is true.',
  ),
  webSocketEnable: switchSetting('Serve STOMP over WebSocket too, for browsers.', true),
  webSocketPort: optionalPortSetting(DEFAULT_PORTS.webSocket, 'Port for STOMP over WebSocket.'),
  webSocketFrames: choiceSetting(
    ['text', 'binary'],
    'text',
    'Type of the WebSocket messages that the broker sends. With `text`, a frame that is not valid UTF-8 is still sent as binary.',
  ),
  maxConnections: wholeSetting(
    [0],
    10_000,
    'Maximum number of open connections on each STOMP port. 0 means no limit.',
  ),
  defaultUser: textSetting('guest', 'User of a client that sends no `login` header.'),
  defaultPassword: textSetting('guest', 'Password of a client that sends no `passcode` header.', {
    secret: true,
  }),
  defaultVhost: setting(filledText, '/', 'Virtual host of a client that sends no `host` header.'),
  topicExchange: setting(filledText, 'amq.topic', 'Exchange of the destinations that begin with `/topic/`.'),
});

export type StompConfig = v.InferOutput<typeof stompConfigSchema>;

/** Limits that are not configurable. A body has the limit of AMQP's. */
export const STOMP_LIMITS = {
  /** The command and the headers of one frame. */
  headBytes: 64 * 1024,
  headers: 1000,
  /** The body of a frame before the login. */
  anonymousBodyBytes: 4096,
  /** Open transactions of one connection, and the frames that they hold together. */
  transactions: 1000,
  transactionFrames: 100_000,
  /** Queues that a connection remembers having declared. */
  declaredQueues: 10_000,
  /** Receipts and errors that wait for a client that does not read. Above this, the client is not read either. */
  unreadReplyBytes: 1024 * 1024,
  heartbeatSecondsMax: 65_535,
} as const;

export function stompListeners(config: StompConfig): readonly ListenerDescription[] {
  const tcp = { alpn: [], tryAgain: 'close', isEnabled: config.enable } as const;
  return [
    {
      ...tcp,
      ...portOrDefault(config.port, DEFAULT_PORTS.plain),
      name: 'stomp',
      title: 'STOMP',
      scheme: 'stomp',
      variable: 'CONNECTORS_STOMP_PORT',
      tls: 'never',
    },
    {
      ...tcp,
      ...portOrDefault(config.tlsPort, DEFAULT_PORTS.tls),
      name: 'stomp-tls',
      title: 'STOMP over TLS',
      scheme: 'stomp+ssl',
      variable: 'CONNECTORS_STOMP_TLS_PORT',
      tls: 'only',
    },
    {
      ...portOrDefault(config.webSocketPort, DEFAULT_PORTS.webSocket),
      name: 'stomp-websocket',
      title: 'STOMP over WebSocket',
      scheme: 'ws',
      variable: 'CONNECTORS_STOMP_WEB_SOCKET_PORT',
      isEnabled: config.enable && config.webSocketEnable,
      alpn: ['http/1.1'],
      tryAgain: 'http',
    },
  ];
}
