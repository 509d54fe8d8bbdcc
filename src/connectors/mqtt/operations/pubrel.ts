import type { BrokerError } from '../../../core/errors.ts';
import type { Peer } from '../connection/peer.ts';
import type { Acknowledgement } from '../wire/packets.ts';
import { REASON } from '../wire/reasons.ts';

/** Section 3.6. The PUBCOMP waits until the identifier is free in the store too, or a restart would take its next message for a repeat. */
export function pubrel(peer: Peer, { packetId }: Acknowledgement): undefined {
  const { session, connection } = peer;
  const { replies, shared } = connection;
  const reply = replies.begin(0);
  const isKnown = session.received?.has(packetId) === true;
  const done = (error?: BrokerError): void => {
    if (error === undefined) session.received?.delete(packetId);
    replies.finish(reply, () => {
      if (error !== undefined) connection.fail(error);
      else peer.acknowledge('pubcomp', packetId, isKnown ? REASON.success : REASON.packetIdentifierNotFound);
    });
  };
  if (isKnown && session.isDurable) shared.writer.forget(session.stateKey('received', packetId), done);
  else done();
}
