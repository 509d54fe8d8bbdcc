import type { RegistryView } from '../../../core/registry/types.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { COPY_QUEUE_PREFIX } from '../config.ts';

/** The registry kind. A release without shovels keeps these entries and does not run them. */
export const SHOVEL_KIND = 'amqp.shovel';

/** The component of RabbitMQ's parameters that holds dynamic shovels. */
export const SHOVEL_COMPONENT = 'shovel';

export interface ShovelRecord {
  readonly vhost: string;
  readonly name: string;
  /** RabbitMQ's definition, with its passwords. Show it only through `shownValue`. */
  readonly value: Table;
  /** Whose access rules apply to the endpoints in this broker. Absent for a shovel of the configuration, which may do everything. */
  readonly owner?: string | undefined;
  /** The queue that collects the messages of a source exchange. Absent if the source is a queue. */
  readonly copyQueue?: string | undefined;
  /** The `copyQueue` before it, which would expire in its broker. It is emptied first, and then deleted. */
  readonly replacedQueue?: string | undefined;
  /** How earlier definitions collected their messages. A binding of the present queue is removed, and no listed queue expires. */
  readonly formerBindings?: readonly CopyBinding[] | undefined;
}

export interface CopyBinding {
  readonly queue: string;
  readonly exchange: string;
  readonly key: string;
}

/** Whether a stored shovel collects messages in the queue, or has left some there. That is a use, also while the shovel waits. */
export function isKeptByShovel(registry: RegistryView, name: string): boolean {
  return (
    name.startsWith(COPY_QUEUE_PREFIX) &&
    registry
      .list<ShovelRecord>(SHOVEL_KIND)
      .some(
        ({ value }) =>
          value.copyQueue === name || value.formerBindings?.some(({ queue }) => queue === name) === true,
      )
  );
}

export interface ShovelStatus {
  /** RabbitMQ's words. A `terminated` shovel lacks one of its connections, and tries again. */
  readonly state: 'starting' | 'running' | 'terminated';
  /** When the state last changed, in Unix ms. */
  readonly since: number;
  /** Why it is not connected, or why it holds messages back. */
  readonly reason: string | undefined;
  readonly isBlocked: boolean;
  /** The URIs in use, without credentials. */
  readonly sourceUri: string;
  readonly destinationUri: string;
  /** Confirmed messages since it was started. */
  readonly forwarded: number;
  /** Messages that it has taken and the destination has not confirmed. */
  readonly pending: number;
  /** Messages left until it deletes itself. Infinity if it never does. */
  readonly remaining: number;
}

/** The kind of a shovel in the admin API. */
export const SHOVEL = 'amqp-shovel';
