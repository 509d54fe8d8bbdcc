import type { ChannelName } from '../channel-name.ts';
import type { WaitCode } from '../waiting-types.ts';

/**
 * For a protocol whose readers store their positions in its logs, as consumer groups do. Its logs also have the events `acked` and
 * `dropped`. Neither method checks access rules.
 */
export interface LogReaders {
  /** Why the readers have not got past these messages of a resource. A message may have a reason for each reader, or none. */
  explain(request: {
    readonly resource: ChannelName;
    readonly ids: readonly string[];
    /** How often each message was delivered to each consumer, as far as the trace knows. */
    readonly deliveries?: ReadonlyMap<string, ReadonlyMap<string, number>>;
  }): Promise<LogWait[]>;
  /** For the test API: the readers that were active since the last reset and have messages left, in the resources that `isResource` accepts. */
  lags(isResource: (resource: ChannelName) => boolean): Promise<readonly ReaderLag[]>;
}

export interface LogWait {
  readonly messageId: string;
  readonly code: WaitCode;
  /** A sentence fragment in the protocol's terms. */
  readonly sentence: string;
  /** The reader, as in message events. */
  readonly consumer?: string | undefined;
  readonly ahead?: number | undefined;
  /** Present if `sentence` names something with access rules of its own: its channel, and the sentence without the name. */
  readonly named?: { readonly channel: ChannelName; readonly without: string } | undefined;
  /** A resource of nearly the same name that has a reader, if this one has none. The client may have no right to it. */
  readonly similar?: ChannelName | undefined;
  /** The message will probably keep waiting until somebody acts. */
  readonly isStuck: boolean;
}

export interface ReaderLag {
  readonly resource: ChannelName;
  readonly messages: number;
  /** No client of this reader is reading at the moment. */
  readonly isStopped?: boolean;
  /** Names the reader, its place and its lag, as a sentence fragment. */
  readonly sentence: string;
}
