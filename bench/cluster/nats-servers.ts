import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { listenersOf, requireLoopback } from '../harness/loopback.ts';
import { workFolder } from '../harness/paths.ts';
import { Child, freePort } from '../harness/process.ts';
import { sum } from '../harness/stats.ts';
import { nats, natsProgram } from '../server/nats.ts';

export const REPLICAS = 3;
const TRIES_MAX = 3;
const ELECTION_SECONDS_MAX = 15;

/** Three NATS servers that sync every write, started as `polymq cluster init` starts them. None is pinned to a core, because there are more processes than cores. */
export interface NatsServers {
  readonly ports: readonly number[];
  readonly pids: readonly number[];
  readonly folder: string;
  /** The messages that the connected clients have sent and received. Replication is not counted. */
  clientMessages(): Promise<number>;
  stop(): Promise<void>;
}

interface ServerPorts {
  readonly client: number;
  readonly route: number;
  readonly monitor: number;
}

/** Servers that start together can drop each other's routes as duplicates and never elect a leader, so the start is retried. */
export async function startNats(tries = TRIES_MAX): Promise<NatsServers> {
  const absent = nats.absent();
  if (absent !== undefined) throw new Error(absent);
  const folder = workFolder('cluster');
  const all: ServerPorts[] = [];
  while (all.length < REPLICAS)
    all.push({ client: await freePort(), route: await freePort(), monitor: await freePort() });
  const children = all.map((own, at) => {
    writeFileSync(join(folder, `n${at}.conf`), configOf(`n${at}`, own, all));
    return new Child({
      command: natsProgram(),
      args: ['-c', `n${at}.conf`],
      cwd: folder,
      env: { GOGC: '25' },
    });
  });
  const stop = async (): Promise<void> => {
    await Promise.all(children.map((child) => child.stop('SIGKILL')));
    rmSync(folder, { recursive: true, force: true });
  };
  try {
    for (const child of children) {
      await child.says(/JetStream cluster (new )?metadata leader/, ELECTION_SECONDS_MAX);
      requireLoopback('nats', listenersOf(child.pid));
    }
  } catch (error) {
    await stop();
    if (tries > 1) return startNats(tries - 1);
    throw error;
  }
  return {
    ports: all.map(({ client }) => client),
    pids: children.map(({ pid }) => pid),
    folder,
    clientMessages: async () => sum(await Promise.all(all.map(countClientMessages))),
    stop,
  };
}

/** The syncs and pings are those that `polymq cluster init` writes. */
function configOf(name: string, own: ServerPorts, all: readonly ServerPorts[]): string {
  return `server_name: ${name}
listen: "127.0.0.1:${own.client}"
http: "127.0.0.1:${own.monitor}"
ping_interval: "2s"
ping_max: 4
jetstream { store_dir: ${name}, sync_interval: always }
cluster {
  name: bench
  ping_interval: "1s"
  ping_max: 3
  listen: "127.0.0.1:${own.route}"
  routes: [${all.map(({ route }) => `"nats-route://127.0.0.1:${route}"`).join(', ')}]
}
accounts { POLYMQ { users: [{ user: polymq }], jetstream { max_file: 30G } } }
no_auth_user: polymq
`;
}

async function countClientMessages({ monitor }: ServerPorts): Promise<number> {
  const answer = await fetch(`http://127.0.0.1:${monitor}/connz`);
  const { connections } = (await answer.json()) as { connections: { in_msgs: number; out_msgs: number }[] };
  return sum(connections.map((one) => one.in_msgs + one.out_msgs));
}
