import { Readable, Writable } from 'node:stream';
import { McpServer } from '@modelcontextprotocol/server';
import { serveStdio, StdioServerTransport } from '@modelcontextprotocol/server/stdio';
import { VERSION } from '../../version.ts';
import type { ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/output.ts';
import { MESSAGE_TOOLS } from './message-tools.ts';
import { RESOURCE_TOOLS } from './resource-tools.ts';
import { DATA_RULE } from './results.ts';
import { waitForMessage } from './wait-tool.ts';
import { WRITE_TOOLS } from './write-tools.ts';

const READ_TOOLS = [...RESOURCE_TOOLS, ...MESSAGE_TOOLS, waitForMessage];

const INSTRUCTIONS = `These tools inspect a running Polymq message broker. To find out why a message did not arrive, call trace with a word from its body, and then with the messageId that it finds. Times are Unix milliseconds. ${DATA_RULE}`;
const READ_ONLY_NOTE =
  'No tool changes anything. For tools that do, the user must start `polymq mcp` with --allow-writes.';

/** Serves the Model Context Protocol on the terminal's input and output, until the client closes either. */
export function serveMcp(api: ApiClient, terminal: Terminal, allowsWrites: boolean): Promise<void> {
  const createServer = (): McpServer => {
    const server = new McpServer(
      { name: 'polymq', title: 'Polymq', version: VERSION },
      { instructions: allowsWrites ? INSTRUCTIONS : `${INSTRUCTIONS} ${READ_ONLY_NOTE}` },
    );
    for (const add of allowsWrites ? [...READ_TOOLS, ...WRITE_TOOLS] : READ_TOOLS)
      add(server, { api, clock: terminal.clock });
    return server;
  };
  return new Promise((resolve) => {
    // `serveStdio` takes the transport's `onclose` for itself.
    class Transport extends StdioServerTransport {
      override close(): Promise<void> {
        return super.close().finally(resolve);
      }
    }
    serveStdio(createServer, {
      transport: new Transport(Readable.from(terminal.input()), outputOf(terminal)),
      onerror: ({ message }) => terminal.error(`polymq: ${message}\n`),
    });
  });
}

function outputOf(terminal: Terminal): Writable {
  return new Writable({
    decodeStrings: false,
    write(text: string, _encoding, done) {
      terminal.out(text);
      Promise.resolve(terminal.flush?.()).then(done, done);
    },
  });
}
