import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { SourceApi } from './source-api.ts';

async function apiWith(parameters: readonly object[]): Promise<SourceApi> {
  const server = createServer((_request, response) => response.end(JSON.stringify(parameters)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return new SourceApi(`http://ann:secret@127.0.0.1:${(server.address() as AddressInfo).port}`, {});
}

const shovel = { vhost: '/', component: 'shovel', name: 'copy', value: { 'src-queue': 'orders' } };

it.each([true, 'text', 7, null])('reads the shovels beside a parameter with the value %j', async (value) => {
  // RabbitMQ lists this one while an exchange is being deleted.
  const other = { vhost: '/', component: 'exchange-delete-in-progress', name: 'events', value };
  expect(await (await apiWith([other, shovel])).shovels()).toEqual([shovel]);
});

it('refuses a shovel without settings', async () => {
  const api = await apiWith([{ ...shovel, value: true }]);
  await expect(api.shovels()).rejects.toThrow("is not that of RabbitMQ's management API");
});
