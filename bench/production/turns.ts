// Compares servers under the clients of `worker.ts`.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { withClient, type ClientProcess } from '../harness/client-process.ts';
import type { Column } from '../harness/comparison.ts';
import { compareServers } from '../harness/contenders.ts';
import { withPeakMemory } from '../harness/cpu.ts';
import type { BenchOptions } from '../harness/options.ts';
import { benchModule, PRODUCT_FLAGS, syncWorkFolders } from '../harness/paths.ts';
import { Child, GENERATOR_CORE } from '../harness/process.ts';
import type { Measurement } from '../harness/report.ts';
import type { Phase, Run } from '../load/job.ts';
import { certificateFiles } from '../server/certificate.ts';
import type { Contender, Server } from '../server/server.ts';
import type { Answers, ProtocolName, Step } from './worker.ts';

/** The phases of a turn with traffic, by their position in its run. */
export const PHASES = { fullRate: 0, fixedRate: 1 } as const;

/** Each message has its own calls, so Node.js needs longer than usual to compile them. */
export const WARM_UP_SECONDS = 6;
/** One message from each publisher. */
const FIXED_RATE_SECONDS = 1;
/** perf needs seconds to start, so it waits for a command and reports when it records. */
const PERF_WAITS = ['--delay=-1', '--control=fd:0,1', '--no-buildid'];

export interface Shape {
  readonly id: string;
  readonly protocol: ProtocolName;
  /** The name of the servers' port. */
  readonly listener: string;
  readonly columns: readonly Column[];
  readonly loginColumns: readonly Column[];
  readonly contenders: readonly Contender[];
}

type Ask = <Name extends keyof Answers>(name: Name, seconds?: number) => Promise<Answers[Name]>;

/**
 * The clients stay connected for all turns with traffic, as they do in production. Their logins are compared afterwards,
 * because a server collects closed connections for seconds.
 */
export function compareInShape(shape: Shape, options: BenchOptions): Promise<Measurement> {
  const { id, columns, contenders, loginColumns } = shape;
  const connected = new Set<Server>();
  return withWorker((client) => {
    const takeTurn = async (server: Server, { name, warmUpSeconds = 0 }: Contender): Promise<Run> => {
      const ask = askerOf(client, shape, server);
      if (!connected.has(server)) {
        await ask('create');
        await ask('connect');
        connected.add(server);
        // The first turn is not timed. Connecting takes most of the usual warm-up, so this one begins here.
        await ask('fullRate', Math.max(warmUpSeconds, WARM_UP_SECONDS));
      }
      const send = async (): Promise<Phase> => {
        const { result, peakMiB } = await withPeakMemory([server.pid], () =>
          ask('fullRate', options.seconds),
        );
        return { ...result, peakMiB };
      };
      const fullRate = await (options.profile === undefined
        ? send()
        : withPerf(server.pid, options.profile, `${id}-${name}.data`, send));
      syncWorkFolders();
      const fixedRate = await ask('fixedRate', FIXED_RATE_SECONDS);
      return { phases: [fullRate, fixedRate], counts: await ask('endTurn'), drained: true };
    };
    const logIn = async (server: Server): Promise<Run> => {
      const ask = askerOf(client, shape, server);
      if (connected.delete(server)) await ask('close');
      const logins = await ask('connect');
      await ask('close');
      return { phases: [logins] };
    };
    const afterwards = options.profile === undefined && { columns: loginColumns, takeTurn: logIn };
    return compareServers(
      {
        id,
        columns,
        contenders,
        clientWarmUpSeconds: 0,
        takeTurn,
        ...(afterwards && { afterwards }),
      },
      options,
    );
  });
}

export function withWorker<T>(work: (client: ClientProcess) => Promise<T>): Promise<T> {
  const args = [...PRODUCT_FLAGS, benchModule('production/worker.ts')];
  return withClient({ command: process.execPath, args, core: GENERATOR_CORE }, work);
}

/** Returns a function that runs a step of the worker against one server. */
export function askerOf(
  client: ClientProcess,
  { protocol, listener }: Pick<Shape, 'protocol' | 'listener'>,
  { pid, ports }: Server,
): Ask {
  const port = ports[listener];
  if (port === undefined) throw new Error(`no ${listener} port among ${JSON.stringify(ports)}`);
  const authorityFile = certificateFiles().authority;
  return async <Name extends keyof Answers>(name: Name, seconds = 0) => {
    const step: Step = { name, protocol, port, authorityFile, serverPid: pid, seconds };
    const lines = await client.ask(JSON.stringify(step));
    const answer = JSON.parse(lines.at(-1) ?? '') as Answers[Name] & { readonly failure?: string };
    if (answer.failure !== undefined) throw new Error(`${name}: ${answer.failure}`);
    return answer;
  };
}

/** Records all threads of a process with Linux's `perf` during `work`. A later turn replaces the file. */
async function withPerf<T>(pid: number, folder: string, file: string, work: () => Promise<T>): Promise<T> {
  mkdirSync(folder, { recursive: true });
  const perf = new Child({
    command: 'perf',
    args: ['record', '-g', '--pid', String(pid), '--output', join(folder, file), ...PERF_WAITS],
    hasInput: true,
    core: GENERATOR_CORE,
  });
  try {
    // A write to a process that has exited fails. `says` reports the exit.
    perf.process.stdin!.on('error', () => {}).write('enable\n');
    await perf.says(/Events enabled/);
    return await work();
  } finally {
    await perf.stop('SIGINT');
  }
}
