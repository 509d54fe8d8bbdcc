/* A broker with a backlog runs with other settings for a while. With its own again, it still has every message, in order. */
import { PROBES } from '../../conversations/settings/index.ts';
import { formatValue } from '../../conversations/settings/probe.ts';
import type { Reconfiguration } from '../../flow-script.ts';
import { Drain } from '../drain.ts';
import { Ledger } from '../ledger.ts';
import { createQueue, QUEUE_KINDS } from '../queues.ts';
import type { Scene } from '../scene.ts';
import { Sender } from '../sender.ts';

type Environment = Reconfiguration['environment'];

const LOAD = { count: 8, batch: 2, bytes: 50, keys: 2 };
/** These are meant to remove the oldest messages of a log or a queue. */
const REMOVING = ['STORE_MAX_MESSAGES'];
const CONNECTORS = ['AMQP', 'AWS', 'GCP', 'KAFKA', 'MQTT', 'SERVICE_BUS', 'STOMP'];

/**
 * Groups of settings that can be combined. A test requires a probe for each setting that affects messages, so the values are the probes'.
 * Those that declare resources or name a server are left out.
 */
export function allReconfigurations(): Environment[][] {
  const groups = Object.values(PROBES).map((probes) =>
    probes
      .map(({ settings }) => Object.entries(settings))
      .filter((entries) =>
        entries.every(
          ([name, value]) =>
            /string|number|boolean/.test(typeof value) && !/_FILE$/.test(name) && !REMOVING.includes(name),
        ),
      )
      .map((entries) => Object.fromEntries(entries.map(([name, value]) => [name, formatValue(value, '')]))),
  );
  const disabled = CONNECTORS.map((connector) => ({ [`CONNECTORS_${connector}_ENABLE`]: 'false' }));
  return [...groups.filter(({ length }) => length > 0), disabled];
}

export async function reconfiguration(scene: Scene, { environment, signal }: Reconfiguration): Promise<void> {
  const { world } = scene;
  const { broker } = world;
  await broker.start();
  const backlogs = [];
  for (const kind of Object.keys(QUEUE_KINDS)) {
    const queue = await createQueue(scene, kind, { name: `${scene.name}-${kind}` });
    const ledger = new Ledger(queue.name, [{ name: queue.name, isOrdered: queue.kind.isOrdered }], LOAD);
    await new Sender(scene, queue, ledger).sendUpTo(LOAD.count, LOAD.batch);
    backlogs.push({ queue, ledger });
  }
  world.cutClients();
  await broker.stop('SIGTERM');
  await broker.start({}, environment);
  await broker.stop(signal);
  await broker.start();
  const drains = await Promise.all(
    backlogs.map(({ queue, ledger }) =>
      Drain.open(scene, ledger, [queue], { keys: LOAD.keys, take: LOAD.count }),
    ),
  );
  await Promise.all(drains.map((drain) => drain.complete()));
  await Promise.all(drains.map((drain) => drain.empty()));
}
