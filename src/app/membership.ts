import type { MemberAbout } from '../cluster/contract.js';
import { BrokerError } from '../core/errors.js';
import type { InstanceParts } from './instance.js';
import type { Stage } from './lifecycle.js';
import { Ownership } from './ownership.js';
import type { Serving } from './serving.js';
import type { Config } from './settings.js';
import { VERSION } from './version.js';

/** What a node that serves most clients itself, among several partitions, does differently. */
interface AmongPartitions {
  /** Whether connections to a listener go to home. */
  readonly forwards: (listener: string) => boolean;
  readonly about: () => MemberAbout;
}

/** This node's claim to home, on the NATS that the configuration names. */
export function createOwnership(parts: InstanceParts, serving: Serving, among?: AmongPartitions): Ownership {
  const { config, ids, isPatient = false, onStandby, clusterClock: clock = parts.clock } = parts;
  const id = ids.uuid();
  const log = parts.log.child({ component: 'cluster' });
  const shared = { config, version: VERSION, clock, log };
  return new Ownership({
    id,
    join: async (about, isRetry) => {
      const { joinCluster } = await import('./cluster.js');
      const cluster = await joinCluster({
        ...shared,
        id,
        isRetry,
        about: () => ({ ...about(), ...among?.about() }),
      });
      try {
        requirePartitions(config, await cluster.partitionCount());
        // Now, so that a node never reports ready and then finds that a partition's streams cannot be created.
        if (!config.nats.gateway) await cluster.createStreams();
        // A patient node has started before in this process.
        if (!isPatient) await cluster.checkSyncInterval();
      } catch (error) {
        await cluster.close();
        throw error;
      }
      return cluster;
    },
    standIn: async (needs) => {
      const { StandbyListeners } = await import('./standby/listeners.js');
      return new StandbyListeners({
        ...needs,
        ...shared,
        tls: serving.security.tls,
        forwards: among?.forwards,
      });
    },
    whileJoining: async () => {
      const { joiningApi } = await import('./standby/api.js');
      const api = joiningApi({ ...shared, tls: serving.security.tls });
      await api.start();
      return api;
    },
    minFreeBytes: minFreeBytesOf(config),
    isGateway: config.nats.gateway,
    isPatient,
    onStandby,
    clock,
    log,
  });
}

export function minFreeBytesOf({ store, nats }: Config): number {
  return Math.min(store.minFreeBytes, nats.maxBytes / 10);
}

/** Channels of the partitions that a node does not know of would look as if they were gone. */
export function requirePartitions({ nats }: Config, count: number): void {
  if (count <= nats.partitions) return;
  throw new BrokerError(
    'precondition',
    `NATS_PARTITIONS: the cluster ${nats.name} has ${count} partitions, and that cannot be lowered to ${nats.partitions}. Set it to ${count} or more`,
  );
}

/** This node is a member from here on. */
export function ownershipStage(ownership: Ownership): Stage {
  return {
    name: 'ownership',
    start: () => ownership.join(),
    drain: (graceMs) => ownership.drain(graceMs),
    stop: () => ownership.release(),
  };
}
