import { inSlices } from '../../../base/slices.ts';
import type { Peer } from '../connection/peer.ts';
import { filterProblem } from '../topics/filters.ts';
import { encodeUnsuback } from '../wire/encode.ts';
import type { Unsubscribe } from '../wire/packets.ts';
import { malformed, REASON } from '../wire/reasons.ts';

/** Section 3.10. Messages that are queued for the session already are still delivered. */
export async function unsubscribe(
  { connection, session }: Peer,
  { packetId, filters }: Unsubscribe,
): Promise<void> {
  await inSlices(filters, (filter) => {
    const problem = filterProblem(filter);
    if (problem !== undefined) throw malformed(`The topic filter ${problem}`);
  });
  await connection.replies.whenEmpty();
  const existed = await connection.shared.subscriptions.remove(session, filters);
  const reasons = existed.map((did) => (did ? REASON.success : REASON.noSubscriptionExisted));
  connection.writeWithReason(() => encodeUnsuback(connection.version, packetId, reasons), undefined);
}
