import { describe, expect, it } from 'vitest';
import { FakePlacements } from '../../../../test/support/cluster/fake-placement.js';
import type { ClusterNodes } from '../../kit/cluster-nodes.js';
import { ErrorCode, KafkaError } from '../wire/errors.js';
import { onController } from './on-controller.js';
import { LOCAL_PLACEMENT } from '../../../core/ports/placement.js';

describe.each(['the leader', 'another node', 'the leader of a single partition'])(
  "a coordinator's operation, called on %s",
  (caller) => {
    function rig() {
      const nodes = { leadsController: true } as ClusterNodes & { leadsController: boolean };
      const local = {
        async heartbeat({ isKnown, losesLease }: { isKnown: boolean; losesLease: boolean }): Promise<string> {
          nodes.leadsController = !losesLease;
          if (isKnown) return 'alive';
          throw new KafkaError(ErrorCode.UNKNOWN_MEMBER_ID, 'Unknown member.');
        },
      };
      const placements = new FakePlacements('the leader');
      const on = (node: string) =>
        onController({ nodes, placement: placements.placementOf(node) }, 'groups', local).operations;
      if (caller.includes('single'))
        return onController({ nodes, placement: LOCAL_PLACEMENT }, 'groups', local).operations;
      const leader = on('the leader');
      return caller === 'the leader' ? leader : on(caller);
    }

    it('gives its answer or its refusal', async () => {
      expect(await rig().heartbeat({ isKnown: true, losesLease: false })).toBe('alive');
      await expect(rig().heartbeat({ isKnown: false, losesLease: false })).rejects.toMatchObject({
        code: ErrorCode.UNKNOWN_MEMBER_ID,
      });
    });

    it.each([true, false])(
      'gives neither if the leader is fenced meanwhile (known member: %s)',
      async (isKnown) => {
        await expect(rig().heartbeat({ isKnown, losesLease: true })).rejects.toMatchObject({
          kind: 'unavailable',
        });
      },
    );
  },
);
