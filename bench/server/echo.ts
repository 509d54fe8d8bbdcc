import { benchModule, PRODUCT_FLAGS, workFolder } from '../harness/paths.ts';
import { freePort, listening, SERVER_CORE } from '../harness/process.ts';
import { launch, type Contender } from './server.ts';

/** Bare servers on the same transports as Polymq. They show the limit of Node.js itself. */
export const httpEcho: Contender = echo('http-echo', 'server/echo-http.ts', 'aws');
export const http2Echo: Contender = echo('http2-echo', 'server/echo-http2.ts', 'gcp');
export const bareSqs: Contender = echo('bare-sqs', 'server/bare-sqs.ts', 'aws', PRODUCT_FLAGS);

function echo(name: string, module: string, wire: string, flags: readonly string[] = []): Contender {
  return {
    name,
    isCeiling: true,
    absent: () => undefined,
    start: async () => {
      const port = await freePort();
      return launch({
        name,
        command: process.execPath,
        args: [...flags, benchModule(module), String(port)],
        core: SERVER_CORE,
        cwd: workFolder(name),
        ready: (child) => listening(port, child).then(() => ({ [wire]: port })),
      });
    },
  };
}
