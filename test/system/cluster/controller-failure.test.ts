import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ClusterNode } from '../../../src/cluster/node.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { BrokerError, type ErrorKind } from '../../../src/core/errors.ts';
import { CONTROLLER } from '../../../src/core/ports/peer-partitions.ts';
import { balanced, partitionsOf } from '../../support/cluster/test-cluster.ts';
import { startNatsNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

const PATIENTLY = { timeout: 60_000 };
const channel = channelName('orders');

/** From now on, opening partition 0 fails at its last step for as long as `isActive` is set. Counts the opens of other partitions. */
function breakController(kind: ErrorKind): { isActive: boolean; failures: number; otherOpens: number } {
  const fault = { isActive: true, failures: 0, otherOpens: 0 };
  const open = Reflect.get(ClusterNode.prototype, 'open');
  const spy = vi.spyOn(ClusterNode.prototype, 'open');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: ClusterNode, request) {
    const broker = await open.call(this, request);
    if (request.partition !== CONTROLLER) fault.otherOpens++;
    if (request.partition !== CONTROLLER || !fault.isActive) return broker;
    await broker.close();
    fault.failures++;
    throw new BrokerError(kind, 'The checkpoint cannot be read');
  });
  return fault;
}

describe.skipIf(natsMissing !== undefined)(
  'a node that cannot open partition 0',
  { timeout: 120_000 },
  () => {
    async function settings(): Promise<Parameters<typeof startNatsNode>[0]> {
      const nats = await startNats();
      onTestFinished(() => nats.stop());
      // A long lease, so that a slow machine does not move a partition.
      return { url: nats.url, partitions: 3, leaseMs: 10_000 };
    }

    it.each(['unavailable', 'precondition'] as const)(
      'keeps its other partitions and tries again (%s)',
      async (kind) => {
        const nats = await settings();
        const first = await startNatsNode(nats);
        await first.broker.send([{ channel, body: Buffer.from('kept') }], {
          form: 'send',
          createMissing: true,
        });
        const fault = breakController(kind);
        const second = await startNatsNode(nats);
        const ended = vi.fn();
        void second.ended.then(ended);
        await balanced([first, second]);

        await first.stop();
        await expect.poll(() => partitionsOf(second).toSorted(), PATIENTLY).toEqual([1, 2]);
        const opensBefore = fault.otherOpens;
        await expect.poll(() => fault.failures > 2 || ended.mock.calls.length > 0, PATIENTLY).toBe(true);
        expect(ended).not.toHaveBeenCalled();
        expect(partitionsOf(second).toSorted()).toEqual([1, 2]);

        fault.isActive = false;
        await expect.poll(() => partitionsOf(second).toSorted(), PATIENTLY).toEqual([0, 1, 2]);
        const [found] = await second.broker.peek(channel, 1);
        expect(Buffer.from(found?.message.body ?? []).toString()).toBe('kept');
        expect([ended.mock.calls.length, fault.otherOpens]).toEqual([0, opensBefore]);
      },
    );

    it('fails to start, with the reason, when it serves nothing yet', async () => {
      const nats = await settings();
      breakController('precondition');
      await expect(startNatsNode(nats)).rejects.toThrow('The checkpoint cannot be read');
    });
  },
);
