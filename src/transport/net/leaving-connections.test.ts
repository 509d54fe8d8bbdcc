import { EventEmitter } from 'node:events';
import { expect, it, vi } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { LEAVING, LeavingConnections } from './leaving-connections.ts';
import { TcpListener } from './tcp-listener.ts';

it('closes no forwarded connection while a consumer on another listener can still acknowledge', async () => {
  const events = [];
  const leaving = new LeavingConnections();
  const admit = (name, endDeliveries) => {
    const socket = Object.assign(new EventEmitter(), { bytesRead: 0 });
    const accept = () => ({ endDeliveries, drain: () => events.push(`${name} is closed`) });
    new TcpListener({ connectionsMax: 0, clock: new SystemClock(), accept } as never).admit(socket as never);
    return socket;
  };
  let polls = 0;
  const sockets = [
    admit('a client that waits for its answers', undefined),
    admit('the writer', () => false),
    admit('the reader', () => {
      if (++polls < 4) return true;
      events.push('the reader has settled');
      return false;
    }),
  ];
  for (const socket of sockets) socket.emit(LEAVING, leaving);
  await vi.waitUntil(() => events.includes('the reader is closed'), { timeout: 30_000 });
  expect(events).toEqual([
    'the reader has settled',
    'a client that waits for its answers is closed',
    'the writer is closed',
    'the reader is closed',
  ]);
});
