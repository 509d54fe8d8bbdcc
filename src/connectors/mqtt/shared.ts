import type { MqttConfig } from './config.js';
import type { Counters } from './counters.js';
import type { Services } from './services.js';
import type { Writer } from './store/writer.js';
import type { Logins } from '../kit/access/logins.js';

/** What all connections have in common. */
export interface Shared extends Pick<Services, 'mapping' | 'wills' | 'subscriptions' | 'sessions'> {
  readonly config: MqttConfig;
  readonly counters: Counters;
  readonly publisher: Pick<Services['publisher'], 'grantTo' | 'publishForClient' | 'sendRetained'>;
  readonly writer: Pick<Writer, 'forget'>;
  readonly users: Logins;
  readonly hasRules: boolean;
}
