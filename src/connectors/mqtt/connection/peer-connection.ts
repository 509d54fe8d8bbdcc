import type { SessionContext } from '../../kit/hosting/protocol.ts';
import type { Shared } from '../shared.ts';
import type { Subscribe, Version } from '../wire/packets.ts';
import type { Output } from './output.ts';
import type { Replies } from './replies.ts';

/** What the operations of a connected client may do with its connection. The handshake and the reading of packets are not part of it. */
export interface PeerConnection {
  readonly context: SessionContext;
  readonly shared: Shared;
  readonly output: Output;
  readonly replies: Replies;
  readonly version: Version;
  /** The client's Maximum Packet Size. */
  readonly packetBytesMax: number;
  readonly isClosed: boolean;
  /** Packets that have arrived wait for the next time slice. */
  readonly isBetweenSlices: boolean;
  /** Takes the SUBSCRIBE packets that have arrived directly behind the current one. */
  takeSubscribes(): readonly Subscribe[];
  /** Leaves out a reason string that would make the packet too large for the client. */
  writeWithReason(encode: (reasonString?: string) => Buffer, text: string | undefined): void;
  /** Closes the connection at once. With an error, the client is told the reason if its version can tell it. */
  fail(error: unknown): void;
  /** Like `fail`, but the packets that have been read are answered first. */
  end(error: unknown): void;
}
