// The refusals of a node that joins a running cluster, for `polymq config`. It writes nothing to NATS.
import type { Clock } from '../../base/clock.ts';
import { silentLog, type Log } from '../../base/log.ts';
import { NatsUnreachable } from '../../cluster/join.ts';
import { explainDenial } from '../../cluster/nats/permissions.ts';
import { NodeProblems } from '../../cluster/problems.ts';
import type { Config } from '../settings.ts';
import { stepToBeginEmpty } from './inventory/joined-file.ts';
import { noStreams } from './inventory/prepare-to-serve.ts';
import { connectAsNode, examineCluster, type JoinParts } from './join.ts';
import { keepingPartitions, requirePartitions } from './partition-count.ts';

interface JoinCheckParts {
  readonly config: Config;
  /** The number of partitions that the running broker's API reports. */
  readonly partitions: number;
  readonly clock: Clock;
  readonly log: Log;
}

/** Rejects with `precondition` if a node with this configuration could not join. A pipeline may reach only the API, so a silent NATS is a warning. */
export async function checkJoin({ config, partitions, clock, log }: JoinCheckParts): Promise<void> {
  const parts: JoinParts = { config, id: 'config', about: () => ({}), clock, log: silentLog };
  const found = await partitionsInNats(parts).catch((error: unknown) => {
    if (!(error instanceof NatsUnreachable)) throw explainDenial(error);
    log.warn(
      `The login, permissions and limits in NATS and the other nodes' releases were not checked, because ${error.message}`,
    );
    return partitions;
  });
  requirePartitions(keepingPartitions(config, found), found);
  if (found > 0) return;
  const step = stepToBeginEmpty(config);
  if (step !== undefined) throw noStreams(step);
  log.warn(
    `NATS has no cluster named ${config.nats.name}, so this node would begin an empty one. Check NATS_NAME and NATS_URL`,
  );
}

async function partitionsInNats(parts: JoinParts): Promise<number> {
  const nc = await connectAsNode(parts);
  try {
    return (await examineCluster(nc, parts, new NodeProblems())).streams.partitionsFound;
  } finally {
    await nc.close();
  }
}
