// Compares RabbitMQ's topology with the one that Polymq has, or will have after the import.
import { isObject } from '../../../../../base/json.ts';
import { resourceKey } from '../../../topology/records.ts';
import { bindingId, canonicalJson, type Estate, type EstateBinding, type Resource } from '../../estate.ts';
import { keyOf, labelOf, type QueueName } from '../../steps.ts';
import { riskName, type Finding } from './findings.ts';
import type { Routing } from './routing.ts';
import { isPluginType } from '../../../management/definitions/supported-entries.ts';

/** The settings of a queue that decide whether a message is kept, and where it goes otherwise. */
const KEEPS_MESSAGES =
  /^(type|durable|auto_delete|x-(max-length.*|max-age|message-ttl|expires|overflow|delivery-limit|dead-letter-.*))$/;

/** Names in one sentence. */
const EXAMPLES_MAX = 5;

export interface Scope {
  /** RabbitMQ's. */
  readonly routing: Routing;
  isSelected(queue: QueueName): boolean;
  /** Whether it is selected, and of a kind that moves. */
  isCopied(queue: QueueName): boolean;
}

export function listExamples(labels: readonly string[]): string {
  const more = labels.length - EXAMPLES_MAX;
  return labels.slice(0, EXAMPLES_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

export class Comparison {
  readonly #source: Estate;
  readonly #target: Estate;
  readonly #scope: Scope;
  /** Polymq's, by `keyOf`. */
  readonly #queues: ReadonlyMap<string, Resource>;
  readonly #exchanges: ReadonlyMap<string, Resource>;

  constructor(source: Estate, target: Estate, scope: Scope) {
    this.#source = source;
    this.#target = target;
    this.#scope = scope;
    this.#queues = new Map(target.queues.map((one) => [keyOf(one), one]));
    this.#exchanges = new Map(target.exchanges.map((one) => [keyOf(one), one]));
  }

  findings(): readonly Finding[] {
    const copied = this.#source.queues.filter((one) => this.#scope.isCopied(one));
    return [
      ...copied.flatMap((one) => [...this.#ofQueue(one), ...this.#ofDeadLetters(one)]),
      ...this.#source.exchanges.flatMap((one) => this.#ofExchange(one)),
      ...this.#ofBindings(),
      ...this.#ofSharedExchanges(),
    ];
  }

  /** A finding about an exchange, or about its bindings to `behind`. It is a risk only if a selected queue depends on it. */
  aboutExchange(exchange: QueueName, text: string, behind?: readonly QueueName[]): Finding {
    const scope = this.#scope;
    const all = [...(behind ?? scope.routing.behind(exchange)), ...scope.routing.deadLetteringTo(exchange)];
    const queues = all.filter((one) => scope.isSelected(one));
    return queues.length === 0 ? { text } : { text, risk: { name: riskName('exchange', exchange), queues } };
  }

  #ofQueue(queue: Resource): readonly Finding[] {
    const own = this.#queues.get(keyOf(queue));
    const risk = { name: riskName('queue', queue), queues: [queue] };
    if (own === undefined) {
      // Its last consumer in Polymq may have deleted it.
      const isTemporary = queue.settings['auto_delete'] === true;
      return isTemporary ? [] : [{ text: `${labelOf(queue)} is missing in Polymq. Create it there`, risk }];
    }
    const keys = differingKeys(queue, own);
    if (keys.length === 0) return [];
    const text = describeSettings('queue', queue, own, keys);
    return [keys.some((key) => KEEPS_MESSAGES.test(key)) ? { text, risk } : { text }];
  }

  #ofDeadLetters(queue: Resource): readonly Finding[] {
    const scope = this.#scope;
    const missing = scope.routing
      .deadLetterTargets(queue)
      .filter((one) => !this.#queues.has(keyOf(one)) && one.settings['auto_delete'] !== true);
    if (missing.length === 0) return [];
    const text = `${labelOf(queue)} dead-letters to ${listExamples(missing.map((one) => labelOf(one)))}, which Polymq lacks, so it would drop those messages. Move them together`;
    return [{ text, risk: { name: riskName('queue', queue), queues: [queue] } }];
  }

  #ofExchange(exchange: Resource): readonly Finding[] {
    const own = this.#exchanges.get(keyOf(exchange));
    const keys = own === undefined ? [] : differingKeys(exchange, own);
    const { type, auto_delete: isTemporary } = exchange.settings;
    // Its last binding in Polymq may have deleted it.
    if (own === undefined ? isTemporary === true && !isPluginType(type) : keys.length === 0) return [];
    const finding = this.aboutExchange(
      exchange,
      own === undefined
        ? `${labelOf(exchange, 'exchange')} of the type ${String(type)} is missing in Polymq, so nothing is routed through it there. Create one of another type with its bindings, or keep its publishers in RabbitMQ`
        : describeSettings('exchange', exchange, own, keys),
    );
    // RabbitMQ has exchanges for its logs and traces that few installations use.
    return finding.risk === undefined && exchange.name.startsWith('amq.') ? [] : [finding];
  }

  #ofBindings(): readonly Finding[] {
    const sourceIds = new Set(this.#source.bindings.map(bindingId));
    const targetIds = new Set(this.#target.bindings.map(bindingId));
    const shared = new Set(this.#source.exchanges.map(keyOf).filter((key) => this.#exchanges.has(key)));
    const copied = new Set(this.#source.queues.filter((one) => this.#scope.isCopied(one)).map(keyOf));
    // A missing queue or exchange has a finding of its own.
    const isComparable = ({ vhost, source, kind, destination }: EstateBinding): boolean => {
      const to = resourceKey(vhost, destination);
      const hasDestination = kind === 'queue' ? copied.has(to) && this.#queues.has(to) : shared.has(to);
      return hasDestination && shared.has(resourceKey(vhost, source));
    };
    const added = this.#target.bindings.filter((one) => isComparable(one) && !sourceIds.has(bindingId(one)));
    return [
      ...this.#source.bindings.filter(isComparable).flatMap((binding) => {
        const problem = targetIds.has(bindingId(binding))
          ? this.#typeProblem(binding)
          : 'is missing in Polymq. Create it there, or delete it in RabbitMQ';
        return problem === undefined ? [] : this.#aboutBinding(binding, problem);
      }),
      ...added.map((one) => ({
        text: `${describeBinding(one)} exists only in Polymq, so it takes effect when the publishers have moved`,
      })),
    ];
  }

  #typeProblem({ vhost, source, arguments: given }: EstateBinding): string | undefined {
    const { type, 'x-delayed-type': routesAs = type } =
      this.#exchanges.get(resourceKey(vhost, source))?.settings ?? {};
    const keys = Object.entries(routesAs === 'headers' && isObject(given) ? given : {})
      .filter(([, value]) => hasUnknownType(value))
      .map(([key]) => key);
    return keys.length === 0
      ? undefined
      : `may match other messages in Polymq, because RabbitMQ's API does not tell the type of its value for ${keys.join(' and ')}. Let its application bind again in Polymq before the publishers move`;
  }

  #aboutBinding(binding: EstateBinding, problem: string): Finding {
    const { vhost, source, kind, destination: name } = binding;
    const behind = kind === 'queue' ? [{ vhost, name }] : this.#scope.routing.behind({ vhost, name });
    return this.aboutExchange({ vhost, name: source }, `${describeBinding(binding)} ${problem}`, behind);
  }

  /** The exchanges that route both to queues that move, and to queues that the options leave in RabbitMQ. */
  #ofSharedExchanges(): readonly Finding[] {
    const scope = this.#scope;
    return this.#source.exchanges.flatMap((exchange) => {
      const behind = scope.routing.behind(exchange);
      const left = behind.filter((one) => !scope.isSelected(one) && !this.#queues.has(keyOf(one)));
      if (left.length === 0 || !behind.some((one) => scope.isCopied(one))) return [];
      const labels = listExamples(left.map((one) => labelOf(one)));
      return {
        text: `${labelOf(exchange, 'exchange')} also routes to ${labels}, which Polymq lacks. Keep its publishers in RabbitMQ until that has moved`,
      };
    });
  }
}

function differingKeys({ settings: a }: Resource, { settings: b }: Resource): readonly string[] {
  return Object.keys({ ...a, ...b }).filter((key) => canonicalJson(a[key]) !== canonicalJson(b[key]));
}

function describeSettings(kind: string, source: Resource, target: Resource, keys: readonly string[]): string {
  const side = ({ settings, policies }: Resource, broker: string): string => {
    const values = keys.map((key) =>
      key in settings ? `${key} ${canonicalJson(settings[key])}` : `no ${key}`,
    );
    return `${values.join(', ')} in ${broker}${policies.length > 0 ? ` (under ${policies.join(' and ')})` : ''}`;
  };
  return `${labelOf(source, kind)} has ${side(source, 'RabbitMQ')}, but ${side(target, 'Polymq')}. Give it the same arguments and policies on both`;
}

function describeBinding({ vhost, source, key, kind, destination, arguments: given }: EstateBinding): string {
  const table = isObject(given) && Object.keys(given).length > 0 ? ` with ${canonicalJson(given)}` : '';
  return `binding '${key}'${table} from exchange '${source}' to ${labelOf({ vhost, name: destination }, kind)}`;
}

/**
 * RabbitMQ's JSON writes a void value and bytes that are no text as strings, and a decimal as a fraction. Inside a list or a table, the
 * width of a number counts too.
 */
function hasUnknownType(value: unknown, isNested = false): boolean {
  if (typeof value === 'string') return value === 'undefined' || value.startsWith('Not UTF-8, base64 is: ');
  if (typeof value === 'number') return isNested || !Number.isInteger(value);
  return typeof value === 'object' && Object.values(value ?? {}).some((one) => hasUnknownType(one, true));
}
