import { afterJump, inClientTime } from '../../../../base/clock.ts';
import { of } from '../../../../transport/amqp10/types/value.ts';
import { lockLost } from '../../links/settlement.ts';
import { notAllowed } from '../../session/refusals.ts';
import { leasesIn, type ManagementOperation } from '../request.ts';

export const renewLock: ManagementOperation = {
  async run(context, request) {
    const { endpoint, peer } = context;
    if (endpoint.hasSessions)
      throw notAllowed("A session's messages have no locks of their own. Renew the lock of the session.");
    const tokens = leasesIn(context, request);
    const leaseMs = endpoint.entity.lockMs;
    const { clock } = peer.context;
    const { refused } = await endpoint.client.broker.settle({
      tokens,
      settlement: { kind: 'extend', leaseMs },
    });
    if (refused.length > 0) throw lockLost(endpoint);
    // The renewal may have waited for a leader, and counts from when it took effect.
    const endsAt = of.timestamp(inClientTime(clock, afterJump(clock) + leaseMs));
    return {
      expirations: of.array(
        'timestamp',
        tokens.map(() => endsAt),
      ),
    };
  },
};
