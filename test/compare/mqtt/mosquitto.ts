import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Program } from '../../support/deployments/program.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { mosquittoServer } from '../../support/harness/foreign.ts';
import { freePort } from '../../support/harness/free-port.ts';
import type { Server } from '../suite.ts';

/** More than any script has in flight, so that only a client's Receive Maximum holds messages back. */
export const IN_FLIGHT_MAX = 1000;

/** Starts Mosquitto with one listener on loopback. It stores nothing. */
export async function startMosquitto(): Promise<Server> {
  const folder = temporaryFolder();
  const port = await freePort();
  const file = join(folder.path, 'mosquitto.conf');
  const settings = [
    `listener ${port} 127.0.0.1`,
    'allow_anonymous true',
    'connection_messages false',
    'set_tcp_nodelay true',
    `max_inflight_messages ${IN_FLIGHT_MAX}`,
    // Otherwise MQTT 3.1.1 gets the QoS of any one of overlapping subscriptions, instead of the highest [MQTT-3.3.5-1].
    'allow_duplicate_messages true',
  ];
  writeFileSync(file, `${settings.join('\n')}\n`);
  const program = new Program('Mosquitto', [mosquittoServer()!, '-c', file]);
  const isRunning = new Promise<void>((resolve) =>
    program.on('line', (line) => line.endsWith(' running') && resolve()),
  );
  program.start();
  await program.whileAlive(isRunning).finally(() => folder.remove());
  return {
    endpoints: [{ port: () => port }],
    problems: () => (program.crashed === undefined ? [] : [program.crashed, ...program.output]),
    stop: () => program.end(),
  };
}
