import { percentEncode } from '../../../base/percent.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import type { RegistryEntry } from '../../../core/registry/types.ts';
import { ReplyError } from '../wire/reply.ts';
import type { Occupant } from '../model/clients.ts';

/** The limits that an administrator can set, under RabbitMQ's names. */
export const LIMIT_NAMES = {
  vhost: ['max-connections', 'max-queues'],
  user: ['max-connections', 'max-channels'],
} as const;

export type LimitKind = keyof typeof LIMIT_NAMES;
type LimitName<K extends LimitKind> = (typeof LIMIT_NAMES)[K][number];

const REGISTRY_KINDS: Readonly<Record<LimitKind, string>> = {
  vhost: 'amqp.vhost-limits',
  user: 'amqp.user-limits',
};

/** The limits of one virtual host or user. A negative value means no limit. */
export interface LimitsRecord {
  /** Name of the virtual host or user. */
  readonly of: string;
  readonly values: Readonly<Record<string, number>>;
}

/**
 * The limits of virtual hosts and users, stored in the registry. A new limit does not affect what
 * is already open.
 */
export class Limits {
  readonly #broker: Broker;
  readonly #occupants: () => Iterable<Occupant>;
  readonly #records: Readonly<Record<LimitKind, Map<string, LimitsRecord>>> = {
    vhost: new Map(),
    user: new Map(),
  };
  readonly #unwatch: (() => void)[] = [];

  onChanged: (() => void) | undefined;

  /** `occupants` lists the open connections. */
  constructor(broker: Broker, occupants: () => Iterable<Occupant>) {
    this.#broker = broker;
    this.#occupants = occupants;
  }

  start(): void {
    const { registry } = this.#broker;
    for (const kind of ['vhost', 'user'] as const) {
      const records = this.#records[kind];
      const note = (key: string, entry: RegistryEntry<LimitsRecord> | undefined): void => {
        if (entry === undefined) records.delete(key);
        else records.set(key, entry.value);
        this.onChanged?.();
      };
      this.#unwatch.push(
        registry.watch(REGISTRY_KINDS[kind], (key, entry) =>
          note(key, entry as RegistryEntry<LimitsRecord> | undefined),
        ),
      );
      for (const entry of registry.list<LimitsRecord>(REGISTRY_KINDS[kind])) note(entry.key, entry);
    }
  }

  stop(): void {
    for (const unwatch of this.#unwatch.splice(0)) unwatch();
  }

  get isEmpty(): boolean {
    return this.#records.vhost.size + this.#records.user.size === 0;
  }

  all(kind: LimitKind): readonly LimitsRecord[] {
    return [...this.#records[kind].values()];
  }

  of(kind: LimitKind, name: string): LimitsRecord | undefined {
    return this.#records[kind].get(percentEncode(name));
  }

  /** Replaces all limits of a virtual host or a user. */
  put(kind: LimitKind, name: string, values: LimitsRecord['values']): Promise<void> {
    return this.update(kind, name, () => values);
  }

  /** Changes the limits without losing a concurrent change. A record without limits is removed. */
  update(
    kind: LimitKind,
    name: string,
    change: (values: LimitsRecord['values']) => LimitsRecord['values'],
  ): Promise<void> {
    const place = { kind: REGISTRY_KINDS[kind], key: percentEncode(name) };
    return retryOnConflict(this.#broker, async () => {
      const entry = this.#broker.registry.get<LimitsRecord>(place.kind, place.key);
      const expected = entry?.version ?? 0;
      const value: LimitsRecord = { of: name, values: change(entry?.value.values ?? {}) };
      if (Object.keys(value.values).length > 0)
        await this.#broker.change([{ do: 'put', ...place, value, expected }]);
      else if (entry !== undefined) await this.#broker.change([{ do: 'remove', ...place, expected }]);
    });
  }

  /** Whether a limit may refuse the user's next connection, whose virtual host is not known yet. */
  limitsConnections(user: string): boolean {
    return (
      this.#bound('user', user, 'max-connections') < Infinity ||
      this.all('vhost').some(({ values }) => (values['max-connections'] ?? -1) >= 0)
    );
  }

  hasConnections(vhost: string): boolean {
    return [...this.#occupants()].some((one) => one.vhost === vhost);
  }

  limitsChannels(user: string): boolean {
    return this.#bound('user', user, 'max-channels') < Infinity;
  }

  /** Throws 530 when the virtual host or the user has reached its connection limit. */
  requireConnection(vhost: string, user: string): void {
    const most = this.#bound('vhost', vhost, 'max-connections');
    if (this.#count((one) => (one.vhost === vhost ? (one.connections ?? 1) : 0), most) >= most) {
      throw new ReplyError(
        530,
        `access to vhost '${vhost}' refused for user '${user}': connection limit (${most}) is reached`,
      );
    }
    const mostOfUser = this.#bound('user', user, 'max-connections');
    if (this.#count((one) => (one.user === user ? (one.connections ?? 1) : 0), mostOfUser) >= mostOfUser) {
      throw new ReplyError(
        530,
        `connection refused for user '${user}': user connection limit (${mostOfUser}) is reached`,
      );
    }
  }

  /** Throws 530 when the user's connections together have reached the channel limit. */
  requireChannel(user: string): void {
    const most = this.#bound('user', user, 'max-channels');
    if (this.#count((one) => (one.user === user ? one.channels : 0), most) < most) return;
    throw new ReplyError(
      530,
      `number of channels opened for user '${user}' has reached the maximum allowed user limit of (${most})`,
      { culprit: { classId: 0, methodId: 0 } },
    );
  }

  /** Throws 406 when the virtual host has reached its queue limit. */
  requireQueue(vhost: string, queues: number, name: string): void {
    const most = this.#bound('vhost', vhost, 'max-queues');
    if (queues < most) return;
    throw new ReplyError(
      406,
      `cannot declare queue '${name}': queue limit in vhost '${vhost}' (${most}) is reached`,
      { reason: 'queue-limit' },
    );
  }

  #bound<K extends LimitKind>(kind: K, name: string, limit: LimitName<K>): number {
    if (this.#records[kind].size === 0) return Infinity;
    const value = this.of(kind, name)?.values[limit] ?? -1;
    return value < 0 ? Infinity : value;
  }

  /** Skips the pass over all connections when there is no limit. */
  #count(of: (one: Occupant) => number, bound: number): number {
    if (bound === Infinity) return 0;
    let sum = 0;
    for (const one of this.#occupants()) sum += of(one);
    return sum;
  }
}
