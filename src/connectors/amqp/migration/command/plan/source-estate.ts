// Reads RabbitMQ's topology. RabbitMQ itself says which policies apply.
import { isObject } from '../../../../../base/json.ts';
import type { Table } from '../../../../../input/schemas/read.ts';
import { entriesOf, readText } from '../../../management/definitions/entries.ts';
import { tableFromJson, tableToJson } from '../../../mapping/json-headers.ts';
import { effectiveArguments, mergedDefinition } from '../../../mapping/policy-definition.ts';
import type { PolicyDefinition, QueueType } from '../../../model/types.ts';
import { isFromRabbitMq4, RABBITMQ_4_DEFAULTS } from '../../../rabbitmq-versions.ts';
import { PolicySet, type ApplyTo, type PolicySide } from '../../../topology/policy-set.ts';
import type { FieldTable } from '../../../wire/field-table.ts';
import { describeResource, type Estate, type EstateBinding, type Resource } from '../../estate.ts';
import { keyOf, type QueueName } from '../../steps.ts';
import { isOwnPolicy } from '../own-queues.ts';
import type { QueueStatistics, SourceApi, SourceExchange } from '../source-api.ts';
import type { SourceQueue } from '../source-fields.ts';

export interface SourceEstate extends Estate {
  /** The queues and exchanges whose policy federates them. */
  readonly federated: ReadonlySet<Resource>;
  /** The quorum queues whose delivery limit an argument or an operator policy sets, so that no policy can raise it. */
  readonly strictlyLimited: ReadonlySet<Resource>;
}

/** `file` has the definitions of the selected virtual hosts, and `present` their queues by `keyOf`. */
export async function readEstate(
  api: SourceApi,
  file: Table,
  present: ReadonlyMap<string, SourceQueue>,
): Promise<SourceEstate> {
  const vhosts = new Set(entriesOf(file, 'vhosts').map(({ name }) => name));
  const reader = new Reader(file, await api.queueStatistics());
  return {
    queues: entriesOf(file, 'queues').flatMap((entry) => {
      const queue = present.get(keyOf(nameOf(entry)));
      return queue === undefined ? [] : reader.queue(queue, entry);
    }),
    exchanges: (await api.exchanges())
      .filter(({ vhost, name }) => vhosts.has(vhost) && name !== '')
      .map((one) => reader.exchange(one)),
    bindings: entriesOf(file, 'bindings').map(readBinding),
    federated: reader.federated,
    strictlyLimited: reader.strictlyLimited,
  };
}

/** Of a quorum queue. -1 means none. */
export function defaultDeliveryLimit(file: Table): number {
  return isFromRabbitMq4(file) ? RABBITMQ_4_DEFAULTS.quorumDeliveryLimit : -1;
}

export function nameOf(entry: Table): QueueName {
  return { vhost: readText(entry, 'vhost'), name: readText(entry, 'name') };
}

export function readBinding(entry: Table): EstateBinding {
  return {
    vhost: readText(entry, 'vhost'),
    source: readText(entry, 'source'),
    key: readText(entry, 'routing_key'),
    kind: entry['destination_type'] === 'queue' ? 'queue' : 'exchange',
    destination: readText(entry, 'destination'),
    arguments: tableToJson(argumentsOf(entry)),
  };
}

function argumentsOf({ arguments: given }: Table): FieldTable {
  return tableFromJson(isObject(given) ? given : {});
}

class Reader {
  readonly federated = new Set<Resource>();
  readonly strictlyLimited = new Set<Resource>();
  readonly #statistics: ReadonlyMap<string, QueueStatistics>;
  readonly #policies = new Map<string, PolicySet>();
  readonly #deliveryLimit: number;

  constructor(file: Table, statistics: ReadonlyMap<string, QueueStatistics>) {
    this.#statistics = statistics;
    this.#deliveryLimit = defaultDeliveryLimit(file);
    for (const entry of entriesOf(file, 'policies')) this.#add('user', nameOf(entry), entry);
    for (const { value, ...entry } of entriesOf(file, 'parameters'))
      if (entry['component'] === 'operator_policy' && isObject(value))
        this.#add('operator', nameOf(entry), value);
  }

  queue(queue: SourceQueue, entry: Table): Resource {
    const { vhost, name, type, auto_delete } = queue;
    const set = this.#policiesOf(vhost);
    // RabbitMQ's statistics lack a new queue, and the command's policy hides the queue's own.
    const matched = set.ofQueue(name, type as QueueType);
    const statistics = this.#statistics.get(keyOf(queue));
    const said = (field: 'policy' | 'operator_policy'): string | null | undefined =>
      queue[field] === undefined ? statistics?.[field] : queue[field];
    const isHidden = isOwnPolicy(said('policy') ?? '');
    const user = isHidden || said('policy') === undefined ? matched.user : said('policy') || undefined;
    const operator =
      said('operator_policy') === undefined ? matched.operator : said('operator_policy') || undefined;
    const ofOperator = set.get('operator', operator ?? '')?.definition ?? {};
    const definition = mergedDefinition(set.get('user', user ?? '')?.definition ?? {}, ofOperator);
    const effective = new Map(effectiveArguments(argumentsOf(entry), definition));
    const shownLimit = isHidden ? undefined : queue.delivery_limit;
    if (type === 'quorum' && !effective.has('x-delivery-limit'))
      effective.set('x-delivery-limit', { tag: 'I', value: shownLimit ?? this.#deliveryLimit });
    const flags = { type, durable: entry['durable'], auto_delete };
    const resource = describeResource(queue, flags, effective, { user, operator });
    const strictLimits = [queue.arguments['x-delivery-limit'], ofOperator['delivery-limit']];
    if (type === 'quorum' && strictLimits.some((limit) => Number(limit) >= 0))
      this.strictlyLimited.add(resource);
    return this.#noted(resource, definition);
  }

  exchange({ type, durable, auto_delete, internal, policy, ...exchange }: SourceExchange): Resource {
    const user = policy || undefined;
    const definition = this.#policiesOf(exchange.vhost).get('user', user ?? '')?.definition ?? {};
    const alternate = exchange.arguments['alternate-exchange'] ?? definition['alternate-exchange'];
    const flags = { type, durable, auto_delete, internal, 'alternate-exchange': alternate };
    const policies = { user, operator: undefined };
    return this.#noted(describeResource(exchange, flags, argumentsOf(exchange), policies), definition);
  }

  #noted(resource: Resource, definition: PolicyDefinition): Resource {
    if (Object.keys(definition).some((key) => key.startsWith('federation-'))) this.federated.add(resource);
    return resource;
  }

  #add(side: PolicySide, { vhost, name }: QueueName, values: Table): void {
    if (isOwnPolicy(name)) return;
    this.#policiesOf(vhost).put(side, {
      name,
      pattern: readText(values, 'pattern'),
      definition: values['definition'] as PolicyDefinition,
      priority: Number(values['priority'] ?? 0),
      applyTo: (values['apply-to'] ?? 'all') as ApplyTo,
    });
  }

  #policiesOf(vhost: string): PolicySet {
    return this.#policies.getOrInsertComputed(vhost, () => new PolicySet());
  }
}
