import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** The child process gets the sockets as the file descriptors from this one on. */
const FIRST_FD = 4;
const CHILD_MS_MAX = 30_000;

/** It sends the bare handles, because a server would accept connections and a socket would read. */
const CHILD = `
  const { Socket } = require('node:net');
  process.on('disconnect', () => process.exit());
  for (let i = 0; i < Number(process.argv[1]); i++)
    process.send(i, new Socket({ fd: ${FIRST_FD} + i, readable: false, writable: false })._handle);`;

/** What `server.listen` takes in place of an address. */
export interface SocketHandle {
  readonly fd: number;
  close(): void;
}

/**
 * Returns a handle of this thread for each listening socket. Two threads cannot use one file descriptor, because each would close it,
 * and Node has no `dup`. So a child process inherits the descriptors, sends them back and exits.
 */
export async function duplicateSockets(descriptors: readonly number[]): Promise<readonly SocketHandle[]> {
  const child = spawn(process.execPath, ['--eval', CHILD, String(descriptors.length)], {
    stdio: ['ignore', 'ignore', 'ignore', 'ipc', ...descriptors],
    env: {},
    // Ctrl-C is not for the child.
    detached: true,
    timeout: CHILD_MS_MAX,
    killSignal: 'SIGKILL',
  });
  const handles: SocketHandle[] = [];
  child.on('message', (_, handle: unknown) => {
    if (handles.push(handle as SocketHandle) === descriptors.length) child.disconnect();
  });
  // The ports cannot be released while the child has them.
  const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
  if (handles.length === descriptors.length) return handles;
  for (const handle of handles) handle.close();
  throw new Error(`The process that passes on the ports ended with ${signal ?? `exit code ${code ?? 0}`}`);
}
