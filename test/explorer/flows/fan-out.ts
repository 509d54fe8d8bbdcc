/* A batch whose copies need several journal entries reaches all its queues once, or none of them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Violation } from '../compare.ts';
import type { FanOut } from '../flow-script.ts';
import { Drain } from './drain.ts';
import { Ledger } from './ledger.ts';
import { awaitQuota } from './limits.ts';
import { QUEUE_KINDS, type Queue } from './queues.ts';
import type { Scene } from './scene.ts';
import { Sender } from './sender.ts';
import { NARROW } from './setups.ts';
import { buildPath } from './ways/index.ts';

const TAKE = 500;

/** Fails at once if a queue has too many messages, because nobody reads these queues. Returns what a queue still lacks. */
async function compareCounts(
  scene: Scene,
  queues: readonly Queue[],
  expected: number,
  hasRefused: boolean,
): Promise<Violation | undefined> {
  const counts = await scene.count();
  const describe = (wrong: readonly Queue[]): string =>
    `${wrong.length} of ${queues.length} queues have other than the ${expected} confirmed messages: ${wrong[0]!.name} has ${counts.get(wrong[0]!.channel)!}`;
  const overfull = queues.filter(({ channel }) => counts.get(channel)! > expected);
  if (overfull.length > 0) throw new Violation(hasRefused ? 'unexpected' : 'repeated', describe(overfull));
  const short = queues.filter(({ channel }) => counts.get(channel) !== expected);
  return short.length > 0 ? new Violation('lost', describe(short)) : undefined;
}

export async function fanOut(scene: Scene, flow: FanOut): Promise<void> {
  const { width, narrowAt, count, bytes } = flow;
  // The numbers have one length, so that the order of the names is that of their creation.
  const specs = Array.from({ length: width }, (_, i) => ({
    name: `${scene.name}-${1000 + i}${i === narrowAt ? `-${NARROW}` : ''}`,
  }));
  const path = await buildPath(scene, flow, specs);
  const narrow = path.targets[narrowAt]!;
  const others = path.targets.filter((queue) => queue !== narrow);
  const isOrdered = QUEUE_KINDS[flow.into]!.isOrdered && path.isUnordered !== true;
  const ledger = new Ledger(scene.name, [{ name: narrow.name, isOrdered }], { bytes, keys: 1 });
  const sender = new Sender(scene, path.entry, ledger);
  const compare = (): Promise<Violation | undefined> =>
    compareCounts(scene, others, ledger.confirmed, sender.refusals > 0);

  if (!flow.isStaged) await path.start?.();
  // The batch that crosses the quota is accepted.
  const refusal = await sender.attempt(count);
  if (refusal !== undefined) {
    await compare();
    throw new Violation('refused', `A batch was refused although the quota had room: ${refusal}`);
  }
  if (!flow.isStaged) await awaitQuota(scene, true);
  await sender.attempt(count);
  if (flow.isStaged) await path.start?.();
  await awaitQuota(scene, true);
  await sleep(flow.holdMs);
  await compare();

  const drain = await Drain.open(scene, ledger, [narrow], { ...path, keys: 1, take: TAKE });
  await drain.complete();
  await scene.world.untilNo(compare);
  for (const { path: resource } of others) await scene.world.broker.api('POST', `${resource}/purge`, {});
  await drain.empty();
}
