import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { BrokerError } from '../../core/errors.ts';
import type { Position } from '../../core/ports/journal.ts';
import type { Batch } from './batch.ts';
import type { JournalIdentity } from './identity.ts';
import type { JournalNames } from './names.ts';
import type { FencedStream } from './stream.ts';

export interface CommitterParts {
  readonly stream: FencedStream;
  readonly names: JournalNames;
  readonly identity?: JournalIdentity | undefined;
  readonly extentBytes: number;
  readonly leaderEpoch: number;
  /** If the stream does not answer for this long, the uncommitted entries are reported as lost. */
  readonly giveUpMs: number;
  /** The sequence of this writer's fencing record, which is the last message of the log. */
  readonly epoch: number;
  readonly logEnd: Position;
  readonly clock: Clock;
  /** Milliseconds from a clock that cannot be set. */
  readonly monotonicMs: () => number;
  readonly log: Log;
  /** Called for each batch, in order, when it has become part of the log. */
  readonly stored: (batch: Batch) => void;
  /** Called when all entries below the position are committed. */
  readonly committed: (below: Position) => void;
  /** Called when all uncommitted entries are lost. No batch may be sent until `resumed` is called. */
  readonly failed: (error: BrokerError) => void;
  /**
   * Called when another batch may be sent although nothing was committed. The parts of a large entry are committed
   * together.
   */
  readonly roomAvailable: () => void;
  readonly resumed: () => void;
  /** Called before `failed` when another writer has taken over the log. This committer never commits again. */
  readonly fenced: (reason: string) => void;
}
