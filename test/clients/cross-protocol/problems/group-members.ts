/* Members of the scene's Kafka group that join and leave when they are told to. */
import { expect } from 'vitest';
import { encodeSubscription } from '../../../../src/connectors/kafka/wire/consumer-protocol.ts';
import type { Scene } from './scene.ts';

export interface GroupMember {
  join(): Promise<void>;
  leave(): Promise<void>;
}

/** Each call is a new process with its own connection. */
export type Start = (scene: Scene, clientId: string) => Promise<GroupMember>;

const OK = { errorCode: 0 };
/** Shorter than a step. */
const POLL_INTERVAL_MS = 30_000;
let processes = 0;

/** It must be the group's only member, because it does not join the rebalances of others. */
export function classicMember(groupInstanceId: string | null): Start {
  return async (scene, clientId) => {
    const { name: groupId } = scene;
    const wire = await scene.kafkaWire(clientId);
    const protocols = [{ name: 'range', metadata: encodeSubscription({ topics: [groupId] }) }];
    const times = { sessionTimeoutMs: 1_800_000, rebalanceTimeoutMs: POLL_INTERVAL_MS };
    const request = { groupId, groupInstanceId, protocolType: 'consumer', protocols, ...times };
    let memberId = '';
    return {
      async join() {
        const joined = await wire.call('JoinGroup', groupInstanceId === null ? 3 : 5, request);
        ({ memberId } = joined);
        const { generationId } = joined;
        const sync = { groupId, groupInstanceId, memberId, generationId, assignments: [] };
        expect(await wire.call('SyncGroup', 3, sync)).toMatchObject(OK);
      },
      leave: async () => expect(await wire.call('LeaveGroup', 2, { groupId, memberId })).toMatchObject(OK),
    };
  };
}

export const consumerMember: Start = async (scene, clientId) => {
  const wire = await scene.kafkaWire(clientId);
  const name = { groupId: scene.name, memberId: `process-${++processes}` };
  const beat = async (fields: object) =>
    expect(await wire.call('ConsumerGroupHeartbeat', 1, { ...name, ...fields })).toMatchObject(OK);
  return {
    join: () =>
      beat({ subscribedTopicNames: [scene.name], rebalanceTimeoutMs: POLL_INTERVAL_MS, topicPartitions: [] }),
    leave: () => beat({ memberEpoch: -1 }),
  };
};

export const shareMember: Start = async (scene, clientId) => {
  const wire = await scene.kafkaWire(clientId);
  const name = { groupId: scene.name, memberId: `process-${++processes}` };
  const beat = async (fields: object) =>
    expect(await wire.call('ShareGroupHeartbeat', 1, { ...name, ...fields })).toMatchObject(OK);
  return { join: () => beat({ subscribedTopicNames: [scene.name] }), leave: () => beat({ memberEpoch: -1 }) };
};
