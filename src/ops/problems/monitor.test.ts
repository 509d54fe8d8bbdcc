import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.js';
import { silentLog } from '../../base/log.js';
import { BrokerError } from '../../core/errors.js';
import { SINGLE_NODE, type NodeBus } from '../../core/ports/node-bus.js';
import { MessageEvents } from '../../core/ports/observer.js';
import { problemListOf } from './list.js';
import { ProblemMonitor, type MonitorParts } from './monitor.js';

it('keeps what it knows of the other nodes, and counts one of 0.7.0 as unreachable', async () => {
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
