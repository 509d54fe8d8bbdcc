import { silentLog, type Log } from '../../../base/log.ts';
import { BoundedRegex, listBudget } from '../../../base/regex/bounded-regex.ts';
import { StepLimitError } from '../../../base/step-budget.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { Change, RegistryEntry } from '../../../core/registry/types.ts';
import type { IgnoredSettings } from '../mapping/ignored-settings.ts';
import { updateOf } from './channel-settings.ts';
import { policyLock } from './lock-names.ts';
import { NameLocks, type Locks } from './name-locks.ts';
import type { Policy, PolicySide } from './policy-set.ts';
import type { PolicyRecord } from './records.ts';
import { OPERATOR_POLICY_KIND, POLICY_KIND, policyOfRecord, policyRecord, resourceKey } from './records.ts';
import type { Queue } from '../model/types.ts';
import type { Vhost } from './vhost.ts';

/** Queues whose settings go into one change of the registry. */
const QUEUES_PER_CHANGE = 1_000;

const KINDS: Readonly<Record<PolicySide, string>> = { user: POLICY_KIND, operator: OPERATOR_POLICY_KIND };

export interface PoliciesOptions {
  readonly broker: Broker;
  readonly clusterLocks: Locks;
  /** Returns the named virtual host, and creates it on first use. */
  readonly vhost: (name: string) => Vhost;
  /** Called when a queue's effective arguments have changed. */
  readonly onChanged: (queue: Queue) => void;
}

/** Throws RangeError if matching the pattern against the existing names would block the broker. */
function requireAffordable({ queues, exchanges }: Vhost, { name, pattern }: Policy): void {
  const regexp = new BoundedRegex(pattern, '', 'pcre');
  const budget = listBudget(queues.size + exchanges.size);
  try {
    for (const one of [...queues.values(), ...exchanges.values()]) regexp.testWithin(one.name, budget);
  } catch (cause) {
    if (!(cause instanceof StepLimitError)) throw cause;
    throw new RangeError(
      `Cannot match the pattern of policy '${name}' against the existing queues and exchanges: ${cause.message}. Simplify it, or anchor it with ^.`,
      { cause },
    );
  }
}

/**
 * Stores policies in the registry. A policy takes effect at once. The new settings of the affected
 * queues are written in the same change, so a restart finds all of it or nothing. With more than
 * 1,000 queues it takes several changes, and the policy is in the last one.
 */
export class Policies {
  readonly #options: PoliciesOptions;
  readonly #locks: NameLocks;
  readonly #known = new Map<string, { readonly vhost: string; readonly name: string }>();
  #log = silentLog;

  constructor(options: PoliciesOptions) {
    this.#options = options;
    this.#locks = new NameLocks(options.clusterLocks);
  }

  /** Loads the policies and watches the registry. Returns the functions that stop watching. */
  start(log: Log, ignored: IgnoredSettings): readonly (() => void)[] {
    this.#log = log;
    const { registry } = this.#options.broker;
    return (['user', 'operator'] as const).map((side) => {
      const kind = KINDS[side];
      const onEntry = (key: string, entry: RegistryEntry | undefined): void => {
        const record = entry?.value as PolicyRecord | undefined;
        if (record !== undefined)
          ignored.check('policy key', Object.keys(record.definition), {
            vhost: record.vhost,
            policy: record.name,
          });
        this.#onRecord(side, key, record);
      };
      for (const entry of registry.list(kind)) onEntry(entry.key, entry);
      return registry.watch(kind, onEntry);
    });
  }

  async put(vhost: Vhost, side: PolicySide, policy: Policy): Promise<void> {
    if (vhost.policies.get(side, policy.name)?.pattern !== policy.pattern) requireAffordable(vhost, policy);
    const [kind, key] = [KINDS[side], resourceKey(vhost.name, policy.name)];
    const value = policyRecord(vhost.name, policy);
    await this.#change(vhost, { do: 'put', kind, key, value }, { side, name: policy.name, policy });
  }

  async remove(vhost: Vhost, side: PolicySide, name: string): Promise<void> {
    const [kind, key] = [KINDS[side], resourceKey(vhost.name, name)];
    await this.#change(vhost, { do: 'remove', kind, key }, { side, name, policy: undefined });
  }

  /**
   * Updates memory first, so that the policy already applies to a queue that is declared during the
   * write.
   */
  async #change(
    vhost: Vhost,
    record: Change,
    next: { readonly side: PolicySide; readonly name: string; readonly policy: Policy | undefined },
  ): Promise<void> {
    await this.#locks.run({ exclusive: [policyLock(vhost)] }, async (fence) => {
      const set = (policy: Policy | undefined): readonly Queue[] =>
        this.#set(vhost, next.side, next.name, policy);
      const changes = set(next.policy).flatMap((queue) => updateOf(this.#options.broker, vhost, queue));
      try {
        for (let i = 0; i < changes.length - QUEUES_PER_CHANGE; i += QUEUES_PER_CHANGE) {
          await this.#options.broker.change(changes.slice(i, i + QUEUES_PER_CHANGE));
        }
        const rest = changes.length % QUEUES_PER_CHANGE || Math.min(changes.length, QUEUES_PER_CHANGE);
        await this.#options.broker.change([...changes.slice(changes.length - rest), record, ...fence]);
      } catch (caught) {
        // In a cluster, a change can fail after it was stored.
        const stored = this.#options.broker.registry.get<PolicyRecord>(
          KINDS[next.side],
          resourceKey(vhost.name, next.name),
        );
        set(stored && policyOfRecord(stored.value));
        throw caught;
      }
    });
  }

  #set(vhost: Vhost, side: PolicySide, name: string, policy: Policy | undefined): readonly Queue[] {
    if (policy === undefined) vhost.policies.remove(side, name);
    else vhost.policies.put(side, policy, this.#log.child({ vhost: vhost.name }));
    const changed = vhost.applyPolicy(side, name);
    for (const queue of changed) this.#options.onChanged(queue);
    return changed;
  }

  #onRecord(side: PolicySide, key: string, record: PolicyRecord | undefined): void {
    const id = `${side} ${key}`;
    if (record !== undefined) {
      const { vhost, name } = record;
      this.#known.set(id, { vhost, name });
      this.#set(this.#options.vhost(vhost), side, name, policyOfRecord(record));
      return;
    }
    const gone = this.#known.get(id);
    if (gone === undefined) return;
    this.#known.delete(id);
    this.#set(this.#options.vhost(gone.vhost), side, gone.name, undefined);
  }
}
