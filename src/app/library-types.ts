// The types of the package's main entry. They are published as they are, so this file imports only the generated settings.
import type { TestBrokerConfig } from './testing/gen/config-types.ts';

export interface StartOptions {
  /** Settings with the keys of the configuration file. Connectors are off unless they are enabled here. */
  readonly config?: TestBrokerConfig;
}

/** A listener that is bound. */
export interface Address {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

export interface RunningBroker {
  readonly addresses: readonly Address[];
  /** The listener of that name, such as `api`, `aws`, `gcp` or `amqp`. Throws if it is not bound. */
  address(name: string): Address;
  /** Drains within `graceMs`, by default the configured time, and then closes everything. It may be called twice. */
  stop(graceMs?: number): Promise<void>;
  /** Resolves with the reason when another process has taken over the store, or a cluster's node must join again. Stop the broker then. */
  readonly ended: Promise<string>;
}

/** Starts a broker in this process, without reading flags or variables. Rejects if a setting is wrong or a part cannot start. */
export type StartPolymq = (options?: StartOptions) => Promise<RunningBroker>;
