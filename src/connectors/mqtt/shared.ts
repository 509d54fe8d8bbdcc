import type { MqttConfig } from './config.js';
import type { Counters, Traffic } from './counters.js';
import type { Services } from './services.js';
import type { Writer } from './store/writer.js';
import type { Logins } from '../kit/access/logins.js';

/** What all connections have in common. */
export interface Shared extends Pick<Services, 'mapping' | 'wills' | 'subscriptions' | 'sessions'> {
  readonly config: MqttConfig;
  readonly counters: Counters;
  readonly traffic: Traffic;
  readonly replays: Services['replays'];
  readonly systemTopics: Pick<Services['systemTopics'], 'sendTo'>;
  readonly publisher: Pick<Services['publisher'], 'grantTo' | 'publishForClient'>;
  readonly writer: Pick<Writer, 'forget'>;
  readonly users: Logins;
  readonly hasRules: boolean;
  /** Waits until a running migration forwards the old broker's messages for these filters. */
  onSubscribing(filters: readonly string[]): Promise<void> | undefined;
}
