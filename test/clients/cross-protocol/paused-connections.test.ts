import { once } from 'node:events';
import { connect } from 'amqplib';
import { connectAsync } from 'mqtt';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createMemoryJournal } from '../../../src/journal/memory/index.ts';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';

const PATIENT = { timeout: 10_000 };

describe('the list of connections says why one is paused', () => {
  const faults = { lowSpace: false };
  const server = useServer({
    journal: createMemoryJournal({ faults }),
    config: {
      connectors: { stomp: { enable: true } },
      quotas: { users: ['mqtt', 'mqtt-ws'].map((name) => ({ name, bytesPerSecond: 1000 })) },
    },
  });
  const port = (listener: string): number => server().address(listener).port;
  const url = (): string => `${urlOf(server(), 'api')}/api/v1/connections`;

  async function listed(listener: string): Promise<Json<'Connection'>> {
    const { connections } = (await (await fetch(url())).json()) as Json<'ConnectionList'>;
    return connections.find(({ protocol }) => protocol === listener)!;
  }
  const reasonsOf = async (listener: string) => (await listed(listener)).pauseReasons;

  it('for AMQP and STOMP publishers, until a disk alarm ends', async () => {
    const connection = await connect(`amqp://127.0.0.1:${port('amqp')}`);
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue('orders');
    const stomp = await RawStomp.open(port('stomp'));
    await stomp.call('CONNECT', ['accept-version:1.2']);
    faults.lowSpace = true;
    expect(await reasonsOf('amqp')).toBeUndefined();

    channel.sendToQueue('orders', Buffer.from('a'));
    const receipt = stomp.call('SEND', ['destination:/amq/queue/orders', 'receipt:1'], 'b');
    await once(connection, 'blocked');
    expect(await reasonsOf('amqp')).toEqual(['resource-alarm']);
    await expect.poll(() => reasonsOf('stomp'), PATIENT).toEqual(['resource-alarm']);

    faults.lowSpace = false;
    await Promise.all([channel.waitForConfirms(), receipt]);
    expect(await reasonsOf('amqp')).toBeUndefined();
    expect(await reasonsOf('stomp')).toBeUndefined();
    await connection.close();
  });

  it.each([
    ['mqtt', 'mqtt'],
    ['mqtt-ws', 'ws'],
  ])('for a user over the quota, on %s', async (listener, scheme) => {
    const options = { clientId: listener, username: listener, reconnectPeriod: 0 };
    const client = await connectAsync(`${scheme}://127.0.0.1:${port(listener)}`, options);
    client.on('error', () => undefined);
    onTestFinished(() => void client.end(true));
    for (let i = 0; i < 8; i++) client.publish('readings', Buffer.alloc(60_000));
    await expect.poll(() => reasonsOf(listener), PATIENT).toEqual(['quota']);
  });
});
