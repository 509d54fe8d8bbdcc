import type { CaptureStore } from '../capture/capture-store.ts';
import type { TopicContext } from '../topics/topic-registry.ts';
import type { Signing } from '../webhooks/signing.ts';
import type { PublishGates } from './publish-gates.ts';

/** Plain counters, read at scrape time. */
export interface FanOutCounters {
  /** Copies of published messages that a subscribed queue could not take. */
  fanOutDropped: number;
  /** Copies that went to a subscription's dead-letter queue instead. */
  fanOutDeadLettered: number;
  /** Copies that a subscription's filter rejected. */
  fanOutFiltered: number;
  /** Published messages by topic, since the metrics history last read them. */
  readonly published: Map<string, number>;
}

/** What publishing to a topic uses. */
export interface PublishContext extends TopicContext {
  readonly captures: CaptureStore;
  readonly signing: Signing;
  readonly publishGates: PublishGates;
  readonly counters: FanOutCounters;
}
