import { createServer, type AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startServer } from '../../../test/support/broker/server.ts';
import { explainListenFailure } from './listen-failure.ts';
import { configFrom, type ConfigOverrides } from '../read-config.ts';

describe('a port that cannot be opened', () => {
  it.each<[string, (port: number) => ConfigOverrides]>([
    ['API_PORT', (port) => ({ api: { port } })],
    ['GRPC_PORT', (port) => ({ grpc: { enable: true, port } })],
    ['REST_PORT', (port) => ({ rest: { enable: true, port } })],
    ['CONNECTORS_AWS_PORT', (port) => ({ connectors: { aws: { enable: true, port } } })],
    ['CONNECTORS_PUB_SUB_PORT', (port) => ({ connectors: { gcp: { enable: true }, pubSub: { port } } })],
    ['CONNECTORS_AMQP_PORT', (port) => ({ connectors: { amqp: { enable: true, port } } })],
    [
      'CONNECTORS_AMQP_MANAGEMENT_PORT',
      (managementPort) => ({
        connectors: { amqp: { enable: true, managementEnable: true, managementPort } },
      }),
    ],
    [
      'CONNECTORS_AMQP_WEB_SOCKET_PORT',
      (webSocketPort) => ({ connectors: { amqp: { enable: true, webSocketEnable: true, webSocketPort } } }),
    ],
  ])('names %s when it is in use', async (setting, overrides) => {
    const blocker = createServer();
    onTestFinished(() => void blocker.close());
    await new Promise<void>((resolve) => blocker.listen(0, '127.0.0.1', resolve));
    const config = overrides((blocker.address() as AddressInfo).port);
    const failure = await startServer({ config }).catch((error: unknown) => error);
    expect(String(explainListenFailure(failure, configFrom(config)))).toMatch(
      new RegExp(`already in use \\(EADDRINUSE\\).* set ${setting} `),
    );
  });

  it.each([
    [
      { syscall: 'listen', code: 'EACCES', port: 443 },
      /^amqp: no permission .*Set CONNECTORS_AMQP_TLS_PORT \(--connectors-amqp-tls-port\)/,
    ],
    [{ syscall: 'listen', code: 'EADDRNOTAVAIL' }, /^amqp: the address here is not available .*POLYMQ_HOST/],
    [{ syscall: 'getaddrinfo', code: 'ENOTFOUND', hostname: 'here' }, /cannot be resolved .*POLYMQ_HOST/],
    [{ syscall: 'open', code: 'EACCES' }, /^amqp: refused$/],
  ])('explains %j', (fields, message) => {
    const config = configFrom({
      host: 'here',
      authentication: { enable: false },
      security: { certData: 'c', keyData: 'k' },
      connectors: { amqp: { enable: true, tlsPort: 443 } },
    });
    const error = new Error('amqp: refused', { cause: Object.assign(new Error('refused'), fields) });
    expect(explainListenFailure(error, config).message).toMatch(message);
  });
});
