/* Messages take a way to a queue that is at a limit, and a consumer makes room little by little. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Violation } from '../compare.ts';
import type { Squeeze } from '../flow-script.ts';
import { Drain } from './drain.ts';
import { Ledger } from './ledger.ts';
import { awaitQuota, Ballast } from './limits.ts';
import { QUEUE_KINDS } from './queues.ts';
import type { Scene } from './scene.ts';
import { Sender } from './sender.ts';
import { NARROW, NARROW_LENGTH } from './setups.ts';
import { buildPath, WAYS } from './ways/index.ts';

/** A limit that holds is one event, however many messages wait for it. */
const WARNINGS_MAX = 10;
/** How often the alarm begins again while the consumer runs. */
const FURTHER_ALARMS = 2;

export async function squeeze(scene: Scene, flow: Squeeze): Promise<void> {
  const { limit, count, batch, holdMs } = flow;
  const { broker } = scene.world;
  const narrow = {
    name: `${scene.name}-${limit === 'quota' ? NARROW : 'target'}`,
    isBounded: limit === 'full',
  };
  // A refused send must not reach this queue either. A full queue refuses only its own copy, as in RabbitMQ.
  const bystanders = WAYS[flow.way]!.fansOut && limit !== 'full' ? [{ name: `${scene.name}-bystander` }] : [];
  const specs = [narrow, ...bystanders];
  const path = await buildPath(scene, flow, specs);
  const isOrdered = QUEUE_KINDS[flow.into]!.isOrdered && path.isUnordered !== true;
  const ledger = new Ledger(
    scene.name,
    specs.map(({ name }) => ({ name, isOrdered })),
    flow,
  );
  const sender = new Sender(scene, path.entry, ledger);
  const ballast = limit === 'alarm' ? await Ballast.open(scene) : undefined;
  const oldWarnings = broker.complaints().length;

  if (!flow.isStaged) await path.start?.();
  await sender.sendUpTo(flow.isStaged ? count : ballast ? count >> 2 : 0, batch);
  await ballast?.raiseAlarm(flow.isHigh ? 'high' : 'low');
  if (flow.isStaged) await path.start?.();
  scene.inBackground(() => sender.sendUpTo(count, batch));

  if (limit === 'quota') await awaitQuota(scene, true);
  if (limit === 'full')
    await scene.world.until(
      'a full queue',
      async () => (await scene.count()).get(path.targets[0]!.channel)! >= NARROW_LENGTH,
    );
  await sleep(holdMs);
  const warnings = broker.complaints().slice(oldWarnings);

  const drain = await Drain.open(scene, ledger, path.targets, { ...flow, ...path });
  let hasAlarms = ballast !== undefined;
  if (ballast)
    scene.inBackground(async () => {
      await ballast.endAlarm();
      for (let i = 0; i < FURTHER_ALARMS; i++) {
        await ballast.raiseAlarm(i % 2 === 0 ? 'high' : 'low');
        await ballast.endAlarm();
      }
      hasAlarms = false;
    });
  await drain.complete(() => ledger.confirmed >= count && !hasAlarms);
  await drain.empty();
  if (warnings.length > WARNINGS_MAX)
    throw new Violation('restless', `The broker logged ${warnings.length} warnings while the limit held`);
}
