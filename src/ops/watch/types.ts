import type { Clock } from '../../base/clock.ts';
import type { MemoryAccount } from '../../base/memory/account.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { Gatekeeper } from '../../core/access/gatekeeper.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { MessageEvents } from '../../core/ports/observer.ts';
import type { Json } from '../api/responses/json.ts';

export const WATCH_LIMITS = {
  /** Open watches. Every node of a cluster takes part in each. */
  watches: 32,
  /** What one node keeps for a watcher that is behind, and the part of the connections' memory that this may be. */
  bufferBytes: 4 * 1024 * 1024,
  bufferPart: 1 / 128,
  /** A larger body is cut and not decoded. */
  keptBodyBytes: 1024 * 1024,
  shownBodyBytes: 256 * 1024,
  /** A node's answer ends with the message that exceeds this. */
  answerBytes: 512 * 1024,
  /** Channels for which a watch remembers whether they match. */
  knownChannels: 10_000,
  /** How long a read waits for a message, and the pause before a failed one is repeated. */
  pollMs: 1_000,
  /** A node ends a watch after this time without a question, because the watcher's node may have died. */
  abandonedMs: 30_000,
} as const;

export interface WatchParts {
  /** Without access checks. */
  readonly broker: Broker;
  readonly gate: Gatekeeper;
  readonly events: MessageEvents;
  readonly memory: MemoryAccount;
  readonly open: () => Promise<ResourceManager>;
  readonly clock: Clock;
}

export interface WatchRequest {
  readonly id: string;
  readonly pattern: string;
  readonly clientId: string;
}

/** Travels between nodes as JSON. `keep` and `read` start the watch on a node that does not have it. */
export interface WatchQuestion extends WatchRequest {
  readonly do: 'keep' | 'read' | 'end';
}

export interface WatchAnswer {
  /** The watch has started on the node with this question. */
  readonly isNew: boolean;
  /** Numbered from 0 in the order of arrival. A gap is messages that did not fit in the buffer, or that were in a lost answer. */
  readonly messages: readonly { readonly number: number; readonly message: Json<'WatchedMessage'> }[];
  /** No later answer has a lower number. */
  readonly next: number;
  readonly warnings: readonly string[];
}
