import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { Duplex } from 'node:stream';
import { expect, it } from 'vitest';
import { Holder } from '../../base/memory/holder.ts';
import { nextTurn } from '../../base/turn.ts';
import { chargeOutput } from '../net/socket-memory.ts';
import { ChargedResponse } from './charged-response.ts';

it('charges what a client has not read, after each write and at the end', async () => {
  const socket = new Duplex({ read() {}, write() {} });
  const holder = new Holder();
  chargeOutput(socket, holder);
  const server = createServer({ ServerResponse: ChargedResponse });
  server.emit('connection', socket);
  socket.push('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
  const [, response] = (await once(server, 'request')) as [unknown, ServerResponse];
  response.write(Buffer.alloc(100_000));
  await nextTurn();
  expect(holder.outputBytes).toBeGreaterThan(100_000);
  response.end(Buffer.alloc(100_000));
  expect(holder.outputBytes).toBeGreaterThan(200_000);
  socket.destroy();
});
