import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { pipeline, Transform } from 'node:stream';

export interface SlowLink {
  readonly url: string;
  stop(): void;
}

/** A TCP proxy to the server at `host:port`. All its connections share `bytesPerSecond` in each direction. */
export async function startSlowLink(url: string, bytesPerSecond: number): Promise<SlowLink> {
  const port = Number(url.slice(url.lastIndexOf(':') + 1));
  const [there, back] = [direction(bytesPerSecond), direction(bytesPerSecond)];
  const sockets: Socket[] = [];
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ port, host: '127.0.0.1', noDelay: true });
    sockets.push(near, far);
    pipeline(near, there(), far, () => near.destroy());
    pipeline(far, back(), near, () => far.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    stop: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

/** Throttles one direction. Connections are served round-robin, one chunk at a time. */
function direction(bytesPerSecond: number): () => Transform {
  let freeAt = 0;
  return () =>
    new Transform({
      transform(chunk: Buffer, _encoding, done) {
        const now = performance.now();
        freeAt = Math.max(freeAt, now) + (chunk.length / bytesPerSecond) * 1000;
        setTimeout(() => done(null, chunk), freeAt - now);
      },
    });
}
