// Shows on a small machine what I/O threads gain: each thread gets the same small share of one core, as if it had a slow core of its own.
import type { Column } from '../harness/comparison.ts';
import { compareServers } from '../harness/contenders.ts';
import type { BenchOptions } from '../harness/options.ts';
import type { Measurement } from '../harness/report.ts';
import { threadShareAbsent, withThreadShares } from '../harness/share.ts';
import type { Run } from '../load/job.ts';
import type { Server } from '../server/server.ts';
import { describeThreads, securedPolymq, WITH_THREADS, WITHOUT_THREADS } from './polymq.ts';
import { askerOf, WARM_UP_SECONDS, withWorker } from './turns.ts';

const IO_THREADS = 3;
/** The main thread and the I/O threads leave a third of their core to V8's and libuv's threads, so that none waits for the core. */
const CORES_EACH = 2 / 3 / (1 + IO_THREADS);
const RATE_RATIO_MIN = 2.5;
/** A slowed server needs a third of a second to answer every publisher once. */
const TURN_FACTOR = 2;

const COLUMN: Column = {
  measure: `AMQP with TLS, 1,000 clients, ${describeThreads(IO_THREADS)}, rate with ${CORES_EACH.toFixed(2)} core for each thread`,
  phase: 0,
  figure: 'rate',
  against: { [WITHOUT_THREADS]: RATE_RATIO_MIN },
};

export function measureThreadShares(id: string, options: BenchOptions): Promise<Measurement> {
  const contenders = [
    securedPolymq(WITH_THREADS, IO_THREADS, false),
    securedPolymq(WITHOUT_THREADS, 0, false),
  ].map((one) => ({ ...one, warmUpSeconds: 0, absent: () => threadShareAbsent() ?? one.absent() }));
  const connected = new Set<Server>();
  return withWorker((client) => {
    const takeTurn = async (server: Server): Promise<Run> => {
      const ask = askerOf(client, { protocol: 'amqp', listener: 'amqps' }, server);
      const isWarmUp = !connected.has(server);
      if (isWarmUp) {
        await ask('create');
        await ask('connect');
        connected.add(server);
      }
      // The warm-up has no limit, or compiling would take minutes.
      const phase = await (isWarmUp
        ? ask('fullRate', WARM_UP_SECONDS)
        : withThreadShares(server.pid, CORES_EACH, () => ask('fullRate', options.seconds * TURN_FACTOR)));
      return { phases: [phase], counts: await ask('endTurn'), drained: true };
    };
    return compareServers({ id, columns: [COLUMN], contenders, clientWarmUpSeconds: 0, takeTurn }, options);
  });
}
