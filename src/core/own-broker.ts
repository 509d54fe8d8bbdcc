import type { Broker } from './broker-api.ts';
import type { ChannelName } from './channel-name.ts';
import type { Translator } from './message.ts';
import type { DeadLetterRouter } from './dead-letter-types.ts';
import type { CopiesLeft, FanOutTarget, RewindRequest, RewindResult } from './log-types.ts';

/** What only a channel's leader can do. Other nodes of a cluster fail with `unavailable`. */
export interface LeaderCalls {
  /** The events of a log whose copies are still in a queue or its groups. A promise if the store must be read. Throws `not-found`. */
  copiesLeft(queue: ChannelName, log: ChannelName): CopiesLeft | Promise<CopiesLeft>;
  /** Drops the events stored before `time`, up to the oldest that a fan-out target in the log's partition still holds. */
  trimConsumed(log: ChannelName, time: number): void;
  /**
   * Replaces a queue's messages, including leased ones, with copies of the wanted events in log order, in one
   * entry. Copies that arrive meanwhile stay. Resolves when durable. Throws `not-found` or `limit`.
   */
  rewind(request: RewindRequest): Promise<RewindResult>;
}

/** The whole broker, without access checks, for its own work. Session code may not import this file (ADR-0010). */
export interface OwnBroker extends Broker, LeaderCalls {
  /** Replaces a log's fan-out targets. The array is not copied: a caller may change it in place and then call this again. */
  setFanOut(channel: ChannelName, targets: readonly FanOutTarget[]): void;
  registerTranslator(protocol: string, translator: Translator): void;
  registerRouter(scheme: string, router: DeadLetterRouter): void;
}
