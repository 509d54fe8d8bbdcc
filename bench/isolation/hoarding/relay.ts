import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import type { Scene } from '../case.ts';

/**
 * Returns a scene whose clients reach a listener through a relay, which stops reading each connection after `readBytes`. So any client
 * library can play one that hangs. The clean-up cuts the connections.
 */
export async function throughRelay(
  scene: Scene,
  listener: string,
  readBytes = Infinity,
): Promise<Scene & { readonly mostBytesRead: () => number }> {
  const sockets: Socket[] = [];
  let mostBytesRead = 0;
  const server = createServer({ noDelay: true }, (client) => {
    const broker = connect({ host: '127.0.0.1', port: scene.port(listener), noDelay: true });
    sockets.push(client, broker);
    client.on('error', () => broker.destroy()).pipe(broker);
    broker.on('error', () => client.destroy()).pipe(client);
    broker.on('data', () => {
      mostBytesRead = Math.max(mostBytesRead, broker.bytesRead);
      if (broker.bytesRead > readBytes) broker.unpipe(client).pause();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  scene.defer(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return {
    ...scene,
    mostBytesRead: () => mostBytesRead,
    port: (name) => (name === listener ? port : scene.port(name)),
  };
}
