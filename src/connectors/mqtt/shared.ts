import type { MqttConfig } from './config.ts';
import type { Counters, Traffic } from './counters.ts';
import type { Services } from './services.ts';
import type { Writer } from './store/writer.ts';
import type { Logins } from '../kit/access/logins.ts';

/** What all connections have in common. */
export interface Shared extends Pick<Services, 'mapping' | 'wills' | 'subscriptions' | 'sessions'> {
  readonly config: MqttConfig;
  readonly counters: Counters;
  readonly traffic: Traffic;
  readonly replays: Services['replays'];
  readonly systemTopics: Pick<Services['systemTopics'], 'sendTo'>;
  readonly publisher: Pick<Services['publisher'], 'grantTo' | 'publishForClient' | 'reachedLimitOf'>;
  readonly writer: Pick<Writer, 'forget'>;
  readonly users: Logins;
  readonly hasRules: boolean;
  /** See `Gatekeeper.version`. */
  readonly rightsVersion: () => number;
  /** Waits until a running migration forwards the old broker's messages for these filters. */
  onSubscribing(filters: readonly string[]): Promise<void> | undefined;
}
