import type { Slice } from '../../base/slices.ts';
import type { HeadRequest } from './head-step.ts';

/** One whole HTTP request, and the way to answer it once: what does not depend on the version it came by. */
export interface WholeRequest extends HeadRequest {
  /** That of a connection whose requests begin in order. */
  readonly slice?: Slice;
  /** Empty when it was over the limit. */
  readonly body: Buffer;
  /** Calls `run` when the peer goes away before it was answered. One at a time; undefined forgets it. */
  onPeerGone(run: (() => void) | undefined): void;
}
