import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import { SINGLE_NODE, type NodeBus } from '../../core/ports/node-bus.ts';
import { MessageEvents } from '../../core/ports/observer.ts';
import { problemListOf } from './list.ts';
import { ProblemMonitor, type MonitorParts } from './monitor.ts';

it('keeps what it knows of the other nodes, and counts one that does not answer as unreachable', async () => {
  const findings = [{ code: 'group-blocked' }, { code: 'of-a-later-release' }];
  const bus: NodeBus = {
    ...SINGLE_NODE,
    members: () => ['local', 'older', 'newer'],
    async request(node) {
      if (node === 'newer') return Buffer.from(JSON.stringify({ findings, resting: [] }));
      throw new BrokerError('unavailable', 'Cannot use ops.problems', { errorCode: 'missing-service' });
    },
  };
  const parts = { partitions: () => [], connectors: [], events: new MessageEvents(), log: silentLog };
  const senders = { takeRefusals: () => [], resourceAlarm: () => undefined };
  const broker = {} as MonitorParts['broker'];
  const monitor = new ProblemMonitor({ ...parts, ...senders, broker, clock: new ManualClock() }, bus);
  expect(await monitor.ofCluster()).toMatchObject({ findings: [findings[0]], unreachableNodes: 1 });
});

it('calls a list complete only if the leader says that every node has answered', () => {
  const topology = { nodes: [], edges: [], total: 0, truncated: false };
  const lists = [0, 1, undefined].map((unreachableNodes) => problemListOf({ ...topology, unreachableNodes }));
  expect(lists.map(({ isComplete }) => isComplete)).toEqual([true, false, false]);
});
