import type { Supervisor } from '../../kit/delivery/supervisor.ts';
import type { ErrorKind } from '../../../core/errors.ts';
import type { RegistryEntry } from '../../../core/registry/types.ts';
import type { Connector } from '../../kit/connector.ts';
import type { AwsConfig } from '../config/config.ts';
import type { ServiceOperation } from './calls/operation.ts';
import type { Input } from './calls/input.ts';
import type { AwsErrorKind } from '../wire/error.ts';
import type { AwsContext } from './context.ts';

/** The parts of a request that identify its service. */
export interface RequestLine {
  readonly method: string;
  /** Path and query. */
  readonly url: string;
  header(name: string): string | undefined;
}

/** Describes a part of the AWS connector whose code is loaded on first use. The description itself is always loaded. */
export interface ServiceEntry<C, S extends RunningService<C> = RunningService<C>> {
  /** Absent for a part that takes no requests. */
  readonly api?: ServiceApi;
  /** The registry entries that make a node load the code without a request: those of a kind, or only those that pass `matters`. */
  readonly usedWith: readonly { readonly kind: string; matters?(entry: RegistryEntry): boolean }[];
  /** `services` has the connector's own broker, and the default region and account. */
  load(services: C): Promise<S>;
}

/** How a service with a JSON protocol appears on the AWS port. */
export interface ServiceApi {
  /** Its name in signatures, in IAM actions, in the metrics and in LocalStack's health route. */
  readonly name: string;
  readonly contentType: string;
  /** The field of an error response that has its text. Each service's model has its own spelling. */
  readonly errorTextField: 'message' | 'Message';
  /** The service's error for each kind of core error. */
  readonly errors: Readonly<Record<ErrorKind, AwsErrorKind>>;
  /** Whether the request is addressed to this service. */
  matches(request: RequestLine): boolean;
  /** The ARN of the resource that has this name in access rules, if it is the service's. */
  arnOf(config: AwsConfig, channel: string): string | undefined;
}

/** The life cycle of one kind of worker. */
export type Workers = Pick<Supervisor<unknown>, 'start' | 'drain' | 'stop'>;

/** A loaded part. The connector passes its own life cycle on to it. */
export interface RunningService<C = AwsContext> {
  /** Reads an authenticated request. Throws AwsError. Present if the entry has an `api`. */
  read?(request: RequestLine & { readonly body: Buffer }): {
    readonly operation: ServiceOperation<C>;
    readonly input: Input;
  };
  readonly workers: Workers;
  /** Called before a reset restores the registry. `clear` follows. */
  beforeReset?(): Promise<void>;
  /** Called after a reset has restored the registry and emptied the queues. */
  clear?(): void | Promise<void>;
  /** Called after its workers have stopped. */
  close?(): void;
  readonly takePublishCounts?: Connector['takePublishCounts'];
  /** Running totals for the metrics, in snake_case. */
  counters?(): Readonly<Record<string, number>>;
}
