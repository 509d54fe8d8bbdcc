// The work-arounds for old NATS servers (docs/adr/0024). The journal sees the same `FencedStream` on every version.
import type { Clock } from '../../../base/clock.ts';
import { decorated, type FencedStream } from '../stream.ts';
import { deleteEach, type SingleMessages } from './delete-each.ts';
import { supports } from './features.ts';
import { withoutRefusals } from './without-refusals.ts';

export { supports };

/** A JetStream stream as the server provides it. */
export interface ServerStream extends FencedStream, SingleMessages {
  /** The version of the server that the node is connected to now. Undefined while it reconnects. */
  readonly serverVersion: string | undefined;
  readonly isReplicated: boolean;
  /** Whether the stream had a size limit when it was opened. */
  readonly isBounded: boolean;
}

/** Adds the work-arounds that the server's version needs. A stream with one replica needs none. */
export function withWorkarounds(server: ServerStream, clock: Clock): FencedStream {
  if (!server.isReplicated) return server;
  const stream = decorated(server, {
    replicasMayReject: !supports(server.serverVersion, 'safeRejection'),
    // The version is checked for each purge, because the node may have reconnected to an older server.
    purge: (subject, below, known = []) =>
      supports(server.serverVersion, 'safePurge')
        ? server.purge(subject, below)
        : deleteEach({ stream: server, clock }, { subject, below: below ?? Infinity, known }),
  });
  return supports(server.serverVersion, 'safeRejection') ? stream : withoutRefusals(stream, server.isBounded);
}
