import fs from 'node:fs/promises';
import net from 'node:net';
import { join, resolve } from 'node:path';

/*
 * The holder of a store's lock listens on a socket, which the operating system closes when the process ends, however it ends. Connecting
 * to it tells whether the holder is alive where its process cannot be inspected: from another container, on macOS and on Windows.
 */

/** The longest path of a Unix socket that every system accepts. */
const SOCKET_PATH_BYTES_MAX = 100;
/** How long a holder may take to accept a connection. */
const CONNECT_TIMEOUT_MS = 2000;

export interface LockSocket {
  close(): Promise<void>;
}

/** Listens under `name` in the store's directory. Undefined where the file system has no sockets. */
export async function listenInStore(directory: string, name: string): Promise<LockSocket | undefined> {
  const server = await withAddress(directory, name, listen).catch(() => undefined);
  if (server === undefined) return undefined;
  return {
    close: async () => {
      await new Promise((closed) => server.close(closed));
      // Node.js removes the file by the path it listened on, which may have led through a temporary link.
      await fs.rm(join(directory, name), { force: true });
    },
  };
}

/** Undefined when the socket cannot be asked, for example for lack of permission. */
export function isListening(directory: string, name: string): Promise<boolean | undefined> {
  return withAddress(directory, name, answers).catch(() => undefined);
}

async function withAddress<T>(
  directory: string,
  name: string,
  use: (address: string) => Promise<T>,
): Promise<T> {
  if (process.platform === 'win32') return use(`\\\\.\\pipe\\polymq-${name}`);
  const path = join(directory, name);
  if (Buffer.byteLength(path) <= SOCKET_PATH_BYTES_MAX) return use(path);
  // A short link to the directory stands in for the long path. The default temporary folder of macOS is itself too long.
  const folder = await fs.mkdtemp('/tmp/polymq-');
  try {
    await fs.symlink(resolve(directory), join(folder, 'store'));
    return await use(join(folder, 'store', name));
  } finally {
    await fs.rm(folder, { recursive: true, force: true });
  }
}

function listen(address: string): Promise<net.Server> {
  return new Promise((listening, failed) => {
    const server = net.createServer((socket) => socket.destroy());
    server.on('error', failed);
    // In a worker of Node's cluster module, the primary process would otherwise own the socket.
    server.listen({ path: address, exclusive: true }, () => listening(server.unref()));
  });
}

function answers(address: string): Promise<boolean> {
  return new Promise((answered, failed) => {
    const socket = net.connect(address);
    socket.setTimeout(CONNECT_TIMEOUT_MS);
    const answer = (isAlive: boolean): void => {
      socket.destroy();
      answered(isAlive);
    };
    socket.on('connect', () => answer(true));
    // A holder that is too busy to answer is alive.
    socket.on('timeout', () => answer(true));
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'ECONNREFUSED' || error.code === 'ENOENT') answer(false);
      else failed(error);
    });
  });
}
