import type { Clients } from '../../kit/access/clients.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { MessageEvents } from '../../../core/ports/observer.ts';
import type { Placement } from '../../../core/ports/placement.ts';
import type { Clock } from '../../../base/clock.ts';
import type { MemoryAccount } from '../../../base/memory/account.ts';
import type { IdSource } from '../../../base/ids.ts';
import type { Log } from '../../../base/log.ts';
import type { Faults } from '../../../core/faults/faults.ts';
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import type { AwsConfig } from '../config/config.ts';
import type { Grants } from '../../../core/access/grants.ts';
import type { RelaxedSettings } from '../../kit/relaxed-settings.ts';
import type { CallRules } from '../../../transport/outgoing/call-rules.ts';

/** What every AWS service may use. Each service extends it with its own parts, as `SqsContext` and `SnsContext` do. */
export interface AwsContext {
  /** In a client's call, the broker of `brokerForCall`. In background work, the connector's own. */
  readonly broker: Broker;
  readonly grants: Grants;
  /** Absent: the test API is off. */
  readonly faults?: Faults | undefined;
  readonly placement: Placement;
  readonly events: MessageEvents;
  readonly clients: Clients;
  /** Whom subscriptions and API destinations may call. */
  readonly callRules: CallRules;
  readonly memory: MemoryAccount;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
  readonly strict: StrictMode;
  readonly relaxed: RelaxedSettings;
  readonly config: AwsConfig;
  /** Undefined if the configuration has neither functions nor triggers. */
  readonly functions: { find(name: string): object | undefined } | undefined;
  /** The base URL of links when no request shows which host the client used: the advertised URL, or else the certificate's host or localhost. */
  readonly origin: () => string;
}
