import { classicMember, consumerMember, shareMember, type Start } from '../group-members.ts';
import type { Scene } from '../scene.ts';
import { saying, type Cause, type Incident, type Row } from './incident.ts';

function repeating(
  scene: Scene,
  consumer: string,
  reason: string,
  meanwhile: () => Promise<unknown>,
): Incident {
  const message = saying(
    new RegExp(`'${consumer}' at 127.0.0.1 has kept making the group rebalance.* ${reason}`),
  );
  return {
    expected: { resource: { kind: 'kafka-group' }, consumer, address: '127.0.0.1', message },
    meanwhile,
    repair: () => scene.step(),
  };
}

function returning(start: Start): Cause {
  return async (scene) => {
    await scene.api.create('kafka-topic', { name: scene.name });
    const member = await start(scene, 'slow-app');
    await member.join();
    await scene.step();
    return repeating(scene, 'slow-app', 'it left and joined again', () =>
      member.leave().then(() => member.join()),
    );
  };
}

const rejoining: Cause = async (scene) => {
  await scene.api.create('kafka-topic', { name: scene.name });
  const member = await shareMember(scene, 'lost-app');
  await member.join();
  return repeating(scene, 'lost-app', 'it joined again while it was a member', () => member.join());
};

const sharingAnId: Cause = async (scene) => {
  const join = async () => (await classicMember('pod-0')(scene, 'app')).join();
  await join();
  return repeating(scene, 'pod-0', 'another process joined with its group.instance.id', join);
};

const NO_GROUPS = 'Its consumers form no groups that rebalance.';

export const GROUP_REBALANCING: Row = {
  native: NO_GROUPS,
  aws: NO_GROUPS,
  gcp: NO_GROUPS,
  amqp: NO_GROUPS,
  kafka: {
    'a classic member keeps exceeding its poll interval': returning(classicMember(null)),
    'a member of the consumer protocol does': returning(consumerMember),
    "a share group's member keeps joining again": rejoining,
    'two processes have one static id': sharingAnId,
  },
  'service-bus': NO_GROUPS,
  mqtt: NO_GROUPS,
};
