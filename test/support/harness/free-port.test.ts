import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { freePorts } from './free-port.ts';

async function listenOnce(port: number): Promise<number> {
  const server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening');
  const bound = (server.address() as AddressInfo).port;
  await once(server.close(), 'close');
  return bound;
}

it.skipIf(process.platform !== 'linux')('keeps a free port for the server that asks for it', async () => {
  const ports = await freePorts(100);
  for (let others = 0; others < 1000; others++) expect(ports).not.toContain(await listenOnce(0));
  for (const port of ports) expect(await listenOnce(port)).toBe(port);
});
