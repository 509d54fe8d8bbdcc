import { pause } from '../../../cluster/held-calls.ts';
import { UNKNOWN_CHANNELS } from '../../../cluster/partitions/unknown-channels.ts';
import { problemsOf } from '../../../cluster/problems.ts';
import { BrokerError } from '../../../core/errors.ts';
import { CONTROLLER } from '../../../core/ports/peer-partitions.ts';
import { salvage } from '../../../journal/jetstream/contents.ts';
import type { StoppedStoreParts } from '../../store/stopped-store.ts';
import type { Cluster } from '../join.ts';
import { joinAsTool } from '../join-as-tool.ts';
import { bucketName } from '../streams.ts';
import type { Finding } from './findings.ts';
import { upTo } from './inventory.ts';

/** The time for the running nodes' heartbeats to arrive. */
const HEARTBEATS_MS = 500;

/** Only the other partitions can notice this, so the controller is still being served. */
const LACKS_CHANNELS: Finding = {
  kind: 'stale',
  found: 'it lacks the definitions of channels that other partitions hold',
};

const OUTCOMES = {
  missing: 'It keeps what can still be replayed, which is usually nothing',
  stale: 'It goes back to the newest state that can still be replayed, and is empty if there is none',
  foreign: 'Its two streams are emptied',
} as const;

/** Gives up the lost data of these partitions, or with none, lists what is lost. The nodes may be running. */
export async function acceptLoss(
  parts: StoppedStoreParts,
  partitions: readonly number[],
  print: (line: string) => void,
): Promise<void> {
  const cluster = await joinAsTool(parts, true);
  try {
    const findings = await findLosses(cluster, parts);
    const intact = partitions.filter((partition) => !findings.has(partition));
    if (intact.length > 0)
      throw new BrokerError(
        'precondition',
        `No loss was found in partition ${intact.join(', ')}, so nothing was changed`,
      );
    for (const [partition, finding] of findings) {
      const isChosen = partitions.includes(partition);
      const outcome = isChosen
        ? `The loss is accepted. ${await accept(cluster, partition, finding, parts)}`
        : `Nothing was changed. With "polymq cluster accept-loss ${partition}": ${OUTCOMES[finding.kind]}`;
      print(`Partition ${partition}: ${finding.found}.\n  ${outcome}.`);
    }
    if (findings.size === 0) print('No loss was found in any partition.');
  } finally {
    await cluster.close();
  }
}

async function findLosses(
  { inventory, coordinator }: Cluster,
  { config, clock }: StoppedStoreParts,
): Promise<Map<number, Finding>> {
  await pause(clock, HEARTBEATS_MS);
  const inspections = await Promise.all(upTo(inventory.partitionCount).map((one) => inventory.inspect(one)));
  const findings = inspections.map(({ finding }) => finding);
  if (findings.length > 0 && findings.every((finding) => finding?.kind === 'foreign'))
    throw new BrokerError(
      'precondition',
      `Every partition belongs to another cluster than the stream KV_${bucketName(config)}. To serve them, stop the nodes and delete that stream`,
    );
  if (
    coordinator
      .members()
      .flatMap(problemsOf)
      .some(({ code }) => code === UNKNOWN_CHANNELS)
  )
    findings[CONTROLLER] ??= LACKS_CHANNELS;
  return new Map(
    findings.flatMap((finding, partition) => (finding === undefined ? [] : [[partition, finding] as const])),
  );
}

/** Returns what became of the partition. If it is interrupted, the partition stays unserved, and it can be run again. */
async function accept(
  { inventory }: Cluster,
  partition: number,
  finding: Finding,
  { clock }: StoppedStoreParts,
): Promise<string> {
  const before = await inventory.recordOf(partition);
  const generation = before.generation + 1;
  if (finding === LACKS_CHANNELS) {
    await inventory.replaceRecord(partition, { ...before, generation });
    return 'Its leader restarts within 20 seconds, and the channels keep their messages';
  }
  const { cluster, repair = finding.kind === 'foreign' ? 'empty' : 'keep' } = before;
  const record = { cluster, generation, generationMin: generation, journal: 0, checkpoints: 0 };
  await inventory.replaceRecord(partition, { ...record, repair });
  const identity = { cluster, generation, partitions: inventory.partitionCount };
  const isKept = await salvage(await inventory.recreate(partition), {
    identity,
    keepsData: repair === 'keep',
    clock,
  });
  await inventory.replaceRecord(partition, record);
  return isKept ? 'It continues from the data that is left' : 'It continues empty';
}
