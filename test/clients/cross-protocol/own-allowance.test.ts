import { expect, it, onTestFinished, vi } from 'vitest';
import { NativeConnection } from '../../../bench/client/native.ts';
import { ConnectionPool } from '../../../src/base/memory/connection-pool.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';

/* Readers that name no connection share one allowance of memory, so one of them could stall the others. */

const server = useServer({ connectors: ['native'], alone: true });

async function post(listener: string, path: string, body: object): Promise<void> {
  const response = await fetch(urlOf(server(), listener) + path, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
  expect(response.status, await response.text()).toBe(200);
}

/** Returns a function that gives the listeners of the connections that have been charged since. */
function watchCharges(): () => Set<string> {
  const { results } = vi.spyOn(ConnectionPool.prototype, 'holderFor').mock;
  return () => new Set(results.map(({ value }) => (value as { id: string }).id.replace(/-\d+$/, '')));
}

it('charges a receive of the admin API to its connection', async () => {
  await post('native-rest', '/queue/send', { ClientID: 'c', Channel: 'orders', Body: 'aGk=' });
  const charged = watchCharges();
  await post('api', '/api/v1/queues/orders/receive', { max: 1 });
  expect(charged()).toEqual(new Set(['api']));
});

it('charges an Events Store subscriber to its connection', async () => {
  await post('native-rest', '/send/event', { ClientID: 'c', Channel: 'log', Body: 'aGk=', Store: true });
  const connection = await NativeConnection.open(server().address('native-grpc').port);
  onTestFinished(() => connection.close());
  const charged = watchCharges();
  await new Promise((onEvent) =>
    connection.subscribeFromSequence({ clientId: 'c', channel: 'log', sequence: 1, onEvent }),
  );
  expect(charged()).toEqual(new Set(['native-grpc']));
});
