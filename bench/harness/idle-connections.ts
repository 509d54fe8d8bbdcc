import type { Socket } from 'node:net';
import { connectMqtt } from '../client/mqtt.ts';
import { expect, sleep } from '../load/job.ts';
import { mosquitto } from '../server/mosquitto.ts';
import { polymq } from '../server/polymq.ts';
import type { Contender } from '../server/server.ts';
import { residentMiB } from './cpu.ts';
import type { BenchOptions } from './options.ts';
import type { Row } from './report.ts';
import { wanted } from './contenders.ts';

const CONNECTIONS = 10_000;
const CONNECTING_MAX = 50;
const QUIET_MS = 5000;
const GROWTH_MIB_MAX = 200;

export const IDLE_MEASURES = [{ id: 'mqtt-idle' }] as const;

/** How much resident memory a server gains through idle connections that each have one subscription. */
export async function measureIdle({ id }: { readonly id: string }, options: BenchOptions) {
  const row = {
    id,
    measure: 'Memory for 10 000 idle MQTT connections',
    unit: 'MiB',
    ours: await growthOf(polymq),
  };
  const rows: Row[] = [
    { ...row, against: '', other: undefined, target: { kind: 'at-most', value: GROWTH_MIB_MAX } },
  ];
  if (wanted(mosquitto, options)) {
    const note = mosquitto.absent();
    rows.push({
      ...row,
      against: mosquitto.name,
      other: note === undefined ? await growthOf(mosquitto) : undefined,
      note,
    });
  }
  return { rows, details: [] };
}

async function growthOf(contender: Contender): Promise<number> {
  const server = await contender.start();
  const sockets: Socket[] = [];
  try {
    const port = server.ports['mqtt'];
    if (port === undefined) throw new Error(`${contender.name} has no MQTT port`);
    await sleep(QUIET_MS);
    const before = residentMiB(server.pid);
    let next = 0;
    const connectRest = async (): Promise<void> => {
      while (next < CONNECTIONS) {
        const clientId = `idle-${next++}`;
        const { socket, subscribe } = await connectMqtt(port, { clientId, clean: true });
        sockets.push(socket);
        await subscribe(`devices/${clientId}`, 0);
      }
    };
    await Promise.all(Array.from({ length: CONNECTING_MAX }, connectRest));
    await sleep(QUIET_MS);
    expect(!sockets.some(({ destroyed }) => destroyed), `${contender.name} closed a connection`);
    return residentMiB(server.pid) - before;
  } finally {
    for (const socket of sockets) socket.destroy();
    await server.stop();
  }
}
