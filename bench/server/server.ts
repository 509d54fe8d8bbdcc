import { rmSync } from 'node:fs';
import { listenersOf, requireLoopback } from '../harness/loopback.ts';
import { Child, type SpawnOptions } from '../harness/process.ts';

/** Port by listener: `aws`, `gcp`, `amqp`, `native-grpc`. */
export type Ports = Readonly<Record<string, number>>;

export interface User {
  readonly name: string;
  readonly password: string;
}

/** A running server. */
export interface Server {
  readonly pid: number;
  readonly ports: Ports;
  /** The AMQP port of each node of a cluster, and all its processes. */
  readonly cluster?: { readonly amqpPorts: readonly number[]; readonly pids: readonly number[] };
  /** Stops the server and deletes its data. */
  stop(): Promise<void>;
  /** Ends the process with this signal, and starts another on the same data. */
  restart?(signal: NodeJS.Signals): Promise<Server & { readonly launchedAt: number }>;
}

export function pidsOf({ pid, cluster }: Server): readonly number[] {
  return cluster?.pids ?? [pid];
}

/** A server that the benchmark can measure. */
export interface Contender {
  readonly name: string;
  /** True for a bare server that shows the limit of the runtime. Nothing can be received from it. */
  readonly isCeiling?: boolean;
  /** Installs the server if necessary. Returns why it is unavailable on this machine, or undefined. */
  absent(): string | undefined;
  /** Length of the warm-up, for a server that needs more or less time than Node.js to reach full speed. */
  readonly warmUpSeconds?: number;
  /** With `--quick`, one process of such a server serves all measurements. */
  readonly isSlowToStart?: boolean;
  /** True for several processes, which are not pinned to a core. */
  readonly isCluster?: boolean;
  /** `main` is the `dist/app/main.js` of another build of Polymq, and `node` the program that runs it. Other servers ignore them. */
  start(main?: string, node?: string): Promise<Server>;
}

/** How to start one server process. */
export interface Launch extends SpawnOptions {
  readonly name: string;
  /** The working directory, which is deleted when the server stops. */
  readonly cwd: string;
  /** Resolves when the server accepts clients. */
  ready(child: Child): Promise<Ports>;
}

/** Starts a server. It is stopped again if it does not become ready, or if it listens outside loopback. */
export async function launch(options: Launch): Promise<Server> {
  const child = new Child(options);
  const stop = async (): Promise<void> => {
    await child.stop();
    rmSync(options.cwd, { recursive: true, force: true });
  };
  try {
    const ports = await options.ready(child);
    requireLoopback(options.name, listenersOf(child.pid));
    const restart: Server['restart'] = async (signal) => {
      if (signal === 'SIGKILL') child.kill();
      await child.stop(signal);
      const launchedAt = performance.now();
      return { ...(await launch(options)), launchedAt };
    };
    return { pid: child.pid, ports, stop, restart };
  } catch (error) {
    await stop();
    throw error;
  }
}
