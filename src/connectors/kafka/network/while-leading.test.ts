import { describe, expect, it } from 'vitest';
import type { ClusterNodes } from '../../kit/cluster-nodes.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import { whileLeading } from './while-leading.ts';

describe("a coordinator's operation in a cluster with one partition", () => {
  function rig() {
    const nodes = { leadsController: true } as ClusterNodes & { leadsController: boolean };
    const local = {
      async heartbeat({ isKnown, losesLease }: { isKnown: boolean; losesLease: boolean }): Promise<string> {
        nodes.leadsController = !losesLease;
        if (isKnown) return 'alive';
        throw new KafkaError(ErrorCode.UNKNOWN_MEMBER_ID, 'Unknown member.');
      },
    };
    return whileLeading({ nodes }, local);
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
});
