import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import type { ConfigOverrides, RunningBroker } from '../../../src/app/index.js';
import type { LinesConfig } from './config.js';

/** Sends one request and returns the answer. */
export function askLines(running: RunningBroker, line: string): Promise<string> {
  const socket = connect(running.address('lines').port, '127.0.0.1');
  socket.write(`${line}\n`);
  return text(socket);
}

/** A configuration with this connector, which the published type does not know. */
export function linesConfig(lines: Partial<LinesConfig>): ConfigOverrides {
  return { host: '127.0.0.1', api: { port: 0 }, connectors: { lines } } as ConfigOverrides;
}
