import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { connect as connectTls } from 'node:tls';
import amqplib from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { configFrom } from '../../../src/app/read-config.ts';
import { plannedListeners } from '../../../src/app/serving/listeners.ts';
import { startServer, urlOf, type ServerOptions } from '../../support/broker/server.ts';
import { WireClient } from '../../support/protocol-helpers/amqp10-wire.ts';
import { isBalanced } from '../../support/cluster/test-cluster.ts';
import { TestAuthority } from '../../support/harness/certificates.ts';

const SASL = { sasl: { mechanism: 'MSSBCBS' } };

async function start(options: ServerOptions): Promise<RunningBroker> {
  const running = await startServer({ connectors: ['amqp', 'service-bus'], ...options });
  onTestFinished(() => running.stop());
  return running;
}

async function listenersOfConnections(running: RunningBroker): Promise<string[]> {
  const response = await fetch(`${urlOf(running, 'api')}/api/v1/connections`);
  const { connections } = (await response.json()) as { connections: { protocol: string }[] };
  return connections.map(({ protocol }) => protocol).sort();
}

describe("AMQP's port", () => {
  // Each node has its own limits.
  it.skipIf(isBalanced)(
    "serves both AMQP versions and HTTP, each within its own connector's limit",
    async () => {
      const connectors = { amqp: { maxConnections: 1 }, serviceBus: { maxConnections: 2 } };
      const running = await start({ config: { connectors } });
      const { port } = running.address('amqp');
      const old = await amqplib.connect(`amqp://127.0.0.1:${port}`);
      await WireClient.connect(port, SASL);
      expect(await listenersOfConnections(running)).toEqual(['amqp', 'service-bus-amqp']);
      expect((await fetch(`${urlOf(running, 'amqp')}/health`)).status).toBe(200);
      await expect(WireClient.connect(port, SASL)).rejects.toThrow('The connection ended');
      await old.close();
    },
  );

  it('answers another protocol with the header of AMQP 0-9-1', async () => {
    const running = await start({});
    const client = new WireClient(connect(running.address('amqp').port, '127.0.0.1'));
    client.raw(Buffer.from('AMQP\x02\x01\x00\x00'));
    expect((await client.next('protocol')).body.toString()).toBe('AMQP\x00\x00\x09\x01');
  });

  it.each([
    ['amqps', ['amqp', 'service-bus']],
    ['service-bus-amqps', ['service-bus']],
  ] as const)('serves AMQP 1.0 behind TLS as the listener %s', async (listener, connectors) => {
    const authority = await TestAuthority.create();
    const { certificate, key } = await authority.server();
    const security = { certData: certificate, keyData: key };
    const running = await start({ connectors, config: { security, connectors: { amqp: { tlsPort: 0 } } } });
    const socket = connectTls({
      host: '127.0.0.1',
      port: running.address(listener).port,
      ca: authority.certificate,
    });
    const client = await new WireClient(socket).open(SASL);
    client.write('close', []);
    expect((await client.next('close')).error).toBeUndefined();
    expect(running.addresses.map(({ name }) => name).sort()).toEqual([listener, 'api', 'service-bus'].sort());
  });

  it('is opened by Service Bus when AMQP 0-9-1 is disabled', async () => {
    const running = await start({ connectors: ['service-bus'] });
    await WireClient.connect(running.address('service-bus-amqp').port, SASL);
    expect(await listenersOfConnections(running)).toEqual(['service-bus-amqp']);
  });

  it('is then given up only in dev, and only if it is the default one', async () => {
    const config = configFrom({
      profile: 'dev',
      connectors: { amqp: { enable: false }, serviceBus: { enable: true } },
    });
    const plan = plannedListeners(config, undefined).find(({ name }) => name === 'service-bus-amqp');
    expect(plan).toMatchObject({ port: 5672, yieldsPort: true, variable: 'CONNECTORS_AMQP_PORT' });
    const blocker = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void blocker.close());
    await once(blocker, 'listening');
    const amqp = { port: (blocker.address() as AddressInfo).port };
    const starting = start({ connectors: ['service-bus'], config: { connectors: { amqp } }, alone: true });
    await expect(starting).rejects.toThrow('CONNECTORS_AMQP_PORT');
  });
});
