import { connect } from 'amqplib';
import { once } from 'node:events';
import rhea from 'rhea';
import { expect, it, onTestFinished } from 'vitest';
import { startServer } from '../../support/broker/server.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';

it.each([
  [{}, 'RabbitMQ/3.13.7', 'RabbitMQ/4.2.0'],
  [{ rabbitmqVersion: '4.1' }, 'RabbitMQ/4.1.8', 'RabbitMQ/4.2.0'],
  [{ rabbitmqVersion: '4.3' }, 'RabbitMQ/4.3.5', 'RabbitMQ/4.3.5'],
  [{ serverProduct: 'Other', serverVersion: '5.0.0' }, 'Other/5.0.0', 'RabbitMQ/5.0.0'],
] as const)(
  'with %j, AMQP 0-9-1 and STOMP announce %s, and AMQP 1.0 %s',
  async (amqp, name, nameInAmqp10) => {
    const server = await startServer({
      connectors: ['amqp'],
      alone: true,
      config: { store: { engine: 'memory' }, connectors: { amqp, stomp: { enable: true } } },
    });
    onTestFinished(() => server.stop(0));
    const { port } = server.address('amqp');

    const client = await connect(`amqp://127.0.0.1:${port}`);
    const { product, version } = client.connection.serverProperties;
    await client.close();
    expect(`${product}/${version}`).toBe(name);

    const stomp = await RawStomp.open(server.address('stomp').port);
    stomp.send('CONNECT', ['accept-version:1.2']);
    const { headers } = await stomp.next();
    stomp.socket.destroy();
    expect(headers['server']).toBe(name);

    const connection = rhea.create_container().connect({ host: '127.0.0.1', port, reconnect: false });
    await once(connection, 'connection_open');
    const properties = connection.properties as Record<string, string>;
    connection.close();
    await once(connection, 'connection_close');
    expect(`${properties['product']}/${properties['version']}`).toBe(nameInAmqp10);
  },
);
