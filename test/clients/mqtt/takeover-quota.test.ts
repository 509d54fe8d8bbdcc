import { connectAsync } from 'mqtt';
import { expect, it, onTestFinished } from 'vitest';
import { useServer } from '../../support/broker/server.ts';

const server = useServer({ connectors: ['mqtt'], alone: true, config: { quotas: { connections: 1 } } });

async function connect(username: string, clientId: string) {
  const options = { username, clientId, protocolVersion: 5, reconnectPeriod: 0 } as const;
  const client = await connectAsync(`mqtt://127.0.0.1:${server().address('mqtt').port}`, options, false);
  onTestFinished(() => client.endAsync(true));
  return client.on('error', () => undefined);
}

it('lets a client at its quota on connections take over its own session, and no other', async () => {
  const old = await connect('sensor', 'a');
  await connect('other', 'b');
  await expect(connect('sensor', 'b')).rejects.toThrow('Quota exceeded');
  await expect(connect('sensor', 'c')).rejects.toThrow('Quota exceeded');
  const closed = new Promise<void>((resolve) => old.once('close', resolve));
  expect((await connect('sensor', 'a')).connected).toBe(true);
  await closed;
});
