import { rmSync } from 'node:fs';
import { benchModule, PRODUCT_FLAGS, workFolder } from '../harness/paths.js';
import { Child, freePort, listening, SERVER_CORE } from '../harness/process.js';
import type { Contender } from './server.js';

/** Bare servers on the same transports as ours: what the runtime itself allows. */
export const httpEcho: Contender = echo('http-echo', 'server/echo-http.js', 'aws');
export const http2Echo: Contender = echo('http2-echo', 'server/echo-http2.js', 'gcp');
export const bareSqs: Contender = echo('bare-sqs', 'server/bare-sqs.js', 'aws', PRODUCT_FLAGS);

function echo(name: string, module: string, wire: string, flags: readonly string[] = []): Contender {
  return {
    name,
    isCeiling: true,
    absent: () => undefined,
    start: async () => {
      const port = await freePort();
      const cwd = workFolder(name);
      const args = [...flags, benchModule(module), String(port)];
      const child = new Child({ command: process.execPath, args, core: SERVER_CORE, cwd });
      await listening(port, child);
      const stop = async (): Promise<void> => {
        await child.stop();
        rmSync(cwd, { recursive: true, force: true });
      };
      return { pid: child.pid, ports: { [wire]: port }, stop };
    },
  };
}
