import type { Log } from '../../../base/log.ts';
import { requireRegex } from '../../../base/regex/bounded-regex.ts';
import { percentEncode } from '../../../base/percent.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { RegistryEntry } from '../../../core/registry/types.ts';
import { StoredPattern } from '../mapping/stored-pattern.ts';

const KIND = 'amqp.topic-permission';

/** Regular expressions over routing keys of a topic exchange; `{username}` and `{vhost}` stand for the user's. */
export interface TopicPermissionRecord {
  readonly user: string;
  readonly vhost: string;
  readonly exchange: string;
  readonly write: string;
  readonly read: string;
}

interface Rules {
  readonly record: TopicPermissionRecord;
  readonly compiled: Readonly<Record<'write' | 'read', StoredPattern>>;
}

/**
 * The routing keys that users may publish to and bind to on topic exchanges. A user without a
 * record for an exchange is not restricted.
 */
export class TopicPermissions {
  readonly #broker: Broker;
  readonly #onChanged: () => void;
  readonly #rules = new Map<string, Rules>();
  #unwatch = (): void => undefined;

  constructor(broker: Broker, onChanged: () => void) {
    this.#broker = broker;
    this.#onChanged = onChanged;
  }

  start(log: Log): void {
    const { registry } = this.#broker;
    this.#unwatch = registry.watch(KIND, (key, entry) =>
      this.#note(key, entry as RegistryEntry<TopicPermissionRecord> | undefined, log),
    );
    for (const entry of registry.list<TopicPermissionRecord>(KIND)) this.#note(entry.key, entry, log);
  }

  stop(): void {
    this.#unwatch();
  }

  get all(): readonly TopicPermissionRecord[] {
    return [...this.#rules.values()].map(({ record }) => record);
  }

  get(names: Pick<TopicPermissionRecord, 'user' | 'vhost' | 'exchange'>): TopicPermissionRecord | undefined {
    return this.#rules.get(keyOf(names))?.record;
  }

  allows(
    { user, vhost, exchange }: Pick<TopicPermissionRecord, 'user' | 'vhost' | 'exchange'>,
    permission: 'write' | 'read',
    routingKey: string,
  ): boolean {
    if (this.#rules.size === 0) return true;
    return this.#rules.get(keyOf({ user, vhost, exchange }))?.compiled[permission].test(routingKey) ?? true;
  }

  /** Throws SyntaxError if a pattern is not a valid regular expression. */
  async put(record: TopicPermissionRecord): Promise<void> {
    for (const pattern of [record.write, record.read]) requireRegex(expanded(pattern, record));
    await this.#broker.change([{ do: 'put', kind: KIND, key: keyOf(record), value: record }]);
  }

  async removeAll(isMeant: (record: TopicPermissionRecord) => boolean): Promise<void> {
    const changes = this.all
      .filter(isMeant)
      .map((record) => ({ do: 'remove', kind: KIND, key: keyOf(record) }) as const);
    if (changes.length > 0) await this.#broker.change(changes);
  }

  #note(key: string, entry: RegistryEntry<TopicPermissionRecord> | undefined, log: Log): void {
    if (entry === undefined) this.#rules.delete(key);
    else this.#rules.set(key, rulesOf(entry.value, log));
    this.#onChanged();
  }
}

function keyOf({
  user,
  vhost,
  exchange,
}: Pick<TopicPermissionRecord, 'user' | 'vhost' | 'exchange'>): string {
  return [user, vhost, exchange].map(percentEncode).join('/');
}

function rulesOf(record: TopicPermissionRecord, log: Log): Rules {
  const { user, vhost, exchange } = record;
  const compile = (permission: 'write' | 'read'): StoredPattern =>
    new StoredPattern(expanded(record[permission], record), log, { user, vhost, exchange, permission });
  return { record, compiled: { write: compile('write'), read: compile('read') } };
}

/** The expression with its variables replaced. An empty pattern allows only the empty routing key. */
function expanded(pattern: string, record: TopicPermissionRecord): string {
  if (pattern === '') return '^$';
  const literal = (text: string): string => text.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`);
  const [user, vhost] = [literal(record.user), literal(record.vhost)];
  return pattern.replaceAll('{username}', () => user).replaceAll('{vhost}', () => vhost);
}
