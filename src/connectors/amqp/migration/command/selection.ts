import { globMatcher } from '../../../../base/glob.ts';
import { invalidArgument } from '../../../../core/errors.ts';
import type { MigrationRun } from '../../../kit/migration.ts';
import type { QueueName } from '../steps.ts';

interface Pattern {
  readonly text: string;
  readonly matches: (name: string) => boolean;
}

/** What the options `--vhost`, `--queue`, `--except-queue` and `--accept` choose. */
export class Selection {
  readonly #vhosts: readonly Pattern[];
  readonly #queues: readonly Pattern[];
  readonly #excepted: readonly Pattern[];
  readonly #accepted: readonly Pattern[];

  constructor(options: MigrationRun['options']) {
    const read = (option: string): readonly Pattern[] =>
      ((options[option] ?? []) as readonly string[]).map((text) => ({ text, matches: globMatcher(text) }));
    this.#vhosts = read('vhost');
    this.#queues = read('queue');
    this.#excepted = read('exceptQueue');
    this.#accepted = read('accept');
  }

  hasVhost(vhost: string): boolean {
    return this.#vhosts.length === 0 || matchesAny(this.#vhosts, vhost);
  }

  hasQueue(queue: QueueName): boolean {
    return this.allows(queue) && (this.#queues.length === 0 || matchesAny(this.#queues, queue.name));
  }

  /** Like `hasQueue`, for a queue that only Polymq has. Nobody can know the name of a subscriber's queue, so `--queue` does not count. */
  allows({ vhost, name }: QueueName): boolean {
    return this.hasVhost(vhost) && !matchesAny(this.#excepted, name);
  }

  accepts(name: string): boolean {
    return matchesAny(this.#accepted, name);
  }

  /** A mistyped name must not end in a migration that moves the wrong queues, or none, and succeeds. */
  requireMatches(vhosts: readonly string[], queues: readonly QueueName[]): void {
    const vhost = this.#vhosts.find(({ matches }) => !vhosts.some(matches));
    if (vhost !== undefined)
      throw invalidArgument(`--vhost '${vhost.text}' matches no virtual host in RabbitMQ.`);
    const names = queues.filter((one) => this.hasVhost(one.vhost)).map(({ name }) => name);
    const queue = this.#queues.find(({ matches }) => !names.some(matches));
    if (queue !== undefined)
      throw invalidArgument(`--queue '${queue.text}' matches no queue in RabbitMQ's selected virtual hosts.`);
    const excepted = this.#excepted.find(({ text }) => !text.includes('*') && !names.includes(text));
    if (excepted !== undefined)
      throw invalidArgument(
        `--except-queue '${excepted.text}' is no queue in RabbitMQ's selected virtual hosts.`,
      );
  }
}

function matchesAny(patterns: readonly Pattern[], name: string): boolean {
  return patterns.some(({ matches }) => matches(name));
}
