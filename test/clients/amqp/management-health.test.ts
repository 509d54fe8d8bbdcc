import { connect } from 'amqplib';
import { expect, it, onTestFinished } from 'vitest';
import { TestAuthority } from '../../support/harness/certificates.ts';
import { ONE_NODE, startAmqpServer, type AmqpServer, type AmqpServerOptions } from './amqp-server.ts';
import { call, get } from './management-call.ts';

async function start(options: AmqpServerOptions = {}): Promise<AmqpServer> {
  const config = { managementEnable: true, managementPort: 0, tlsPort: 0, ...options.config };
  const server = await startAmqpServer({ ...options, config });
  onTestFinished(() => server.stop());
  return server;
}

it('raises the disk alarm while nobody publishes, and clears it', ONE_NODE, async () => {
  const server = await start();
  server.faults.lowSpace = true;
  expect(await call(server, 'GET', 'health/checks/alarms')).toMatchObject({
    status: 503,
    body: { alarms: [{ resource: 'disk' }] },
  });
  expect(await get(server, 'nodes')).toMatchObject([{ disk_free_alarm: true, mem_alarm: false }]);
  server.faults.lowSpace = false;
  expect(await get(server, 'health/checks/alarms')).toEqual({ status: 'ok' });
});

it('raises the memory alarm above the watermark', async () => {
  const server = await start({ limits: { memoryBytesMax: 100_000 } });
  await call(server, 'PUT', 'queues/%2F/q', { durable: false });
  const message = {
    properties: {},
    routing_key: 'q',
    payload: 'x'.repeat(200_000),
    payload_encoding: 'string',
  };
  await call(server, 'POST', 'exchanges/%2F/amq.default/publish', message);
  expect(await get(server, 'health/checks/local-alarms')).toMatchObject({ alarms: [{ resource: 'memory' }] });
  expect(await get(server, 'nodes')).toMatchObject([{ disk_free_alarm: false, mem_alarm: true }]);
});

it('reports a certificate that expires within the requested time', async () => {
  const credentials = { ...(await (await TestAuthority.create()).server()), authority: undefined };
  const server = await start({
    tls: {
      credentials,
      clientCertificate: 'optional',
      allowPlain: true,
      certificateIdentity: false,
      onChange: () => () => undefined,
    },
  });
  const within = (time: string) => call(server, 'GET', `health/checks/certificate-expiration/${time}`);
  expect(await within('2/weeks')).toMatchObject({ status: 200 });
  expect(await within('2/years')).toMatchObject({ status: 503, body: { reason: 'Certificates expiring' } });
  expect(await within('2/ages')).toMatchObject({ status: 400 });
  expect(await within('some/days')).toMatchObject({ status: 400 });
});

it('imports nothing from definitions with an illegal name, and names the setting that allows it', async () => {
  const server = await start();
  const queues = ['first', 'a:b'].map((name) => ({ name, vhost: '/', durable: true }));
  expect(await call(server, 'POST', 'definitions', { queues })).toMatchObject({
    status: 400,
    body: { reason: expect.stringContaining('CONNECTORS_AMQP_STRICT_NAMES=false') },
  });
  expect(await get(server, 'queues')).toEqual([]);
});

it('greets with the product and the capabilities that are configured', async () => {
  const server = await start({
    config: { serverProduct: 'Polymq', serverCapabilities: 'basic.nack,publisher_confirms' },
  });
  const client = await connect(server.url);
  const { serverProperties } = client.connection;
  await client.close();
  expect(serverProperties.product).toBe('Polymq');
  expect(serverProperties['capabilities']).toEqual({ 'basic.nack': true, publisher_confirms: true });
});
