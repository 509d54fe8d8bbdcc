// Decides which entries of a definitions file this broker takes, for an upload and for a declaration alike.
import { withLongIntegers } from '../../../../base/exact-json.ts';
import { isObject } from '../../../../base/json.ts';
import type { Log } from '../../../../base/log.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import { isArgumentOf, queueTypeOf } from '../../mapping/queue-type.ts';
import { SHOVEL_COMPONENT } from '../../model/shovels.ts';
import { EXCHANGE_TYPES, exchangeTypesOf, type Binding } from '../../model/types.ts';
import { isFromRabbitMq4, rulesOf } from '../../rabbitmq-versions.ts';
import { InvalidShovel } from '../../shovels/plan.ts';
import type { AdminContext } from '../../shovels/running.ts';
import type { Policy } from '../../topology/policy-set.ts';
import { Vhost } from '../../topology/vhost.ts';
import { fieldTable, objectOrEmpty, read } from '../json-input.ts';
import { isKnownComponent } from '../routes/parameters.ts';
import { importedPolicy } from '../routes/policies.ts';
import { readText, type Skipped } from './entries.ts';

const LOGGED_ENTRIES_MAX = 100;
const RESERVED = 'the prefix amq. is reserved';

type Context = Pick<AdminContext, 'config' | 'topology'>;

/** Give it a file's exchanges before its bindings. It changes nothing. */
export class SupportedEntries {
  readonly skipped: Skipped[] = [];
  readonly #context: Context;
  /** The virtual host that all entries go into. */
  readonly #only: string | undefined;
  /** The skipped exchanges, each as the JSON of its virtual host and name. */
  readonly #skippedExchanges = new Set<string>();

  constructor(context: Context, only: string | undefined) {
    this.#context = context;
    this.#only = only;
  }

  skip(kind: Skipped['kind'], item: Table, name: string, reason: string): void {
    this.skipped.push({ kind, vhost: this.#vhostOf(item), name, reason });
  }

  /** Rethrows anything but InvalidShovel. */
  skipShovel(item: Table, caught: unknown): void {
    if (!(caught instanceof InvalidShovel)) throw caught;
    this.skip('parameter', item, readText(item, 'name'), `invalid shovel: ${caught.message}`);
  }

  policy(item: Table): Policy | undefined {
    const name = readText(item, 'name');
    const { policy, foreign } = importedPolicy(name, item, rulesOf(this.#context.config));
    const hasOthers = Object.keys(policy?.definition ?? {}).some((key) => !foreign.includes(key));
    const rest = hasOthers ? '; the rest of the policy was imported' : '';
    if (foreign.length > 0) this.skip('policy', item, name, `unsupported keys: ${foreign.join(', ')}${rest}`);
    return policy;
  }

  hasParameter(item: Table): boolean {
    const component = readText(item, 'component');
    if (isKnownComponent(component) || component === SHOVEL_COMPONENT) return true;
    this.skip('parameter', item, readText(item, 'name'), `unsupported component: ${component}`);
    return false;
  }

  /** False also for a built-in exchange. */
  hasExchange(item: Table): boolean {
    const name = readText(item, 'name');
    if (name === '') return false;
    if (name.startsWith('amq.')) {
      if (!this.#isBuiltIn(item, name)) this.skip('exchange', item, name, RESERVED);
      return false;
    }
    const table = item['arguments'];
    const served: readonly string[] = exchangeTypesOf(rulesOf(this.#context.config));
    const pluginType = [readText(item, 'type'), isObject(table) ? table['x-delayed-type'] : undefined]
      .filter(isPluginType)
      .find((one) => !served.includes(one));
    if (pluginType === undefined) return true;
    this.#skippedExchanges.add(JSON.stringify([this.#vhostOf(item), name]));
    this.skip('exchange', item, name, `unsupported exchange type: ${pluginType}`);
    return false;
  }

  /** The entry without the arguments of other queue types. Older versions of RabbitMQ allowed them, and its import still does. */
  queue(item: Table): Table | undefined {
    const name = readText(item, 'name');
    if (name.startsWith('amq.')) {
      this.skip('queue', item, name, RESERVED);
      return undefined;
    }
    const { arguments: given } = read(item, { arguments: objectOrEmpty });
    const type = queueTypeOf(read(item, { arguments: fieldTable }).arguments);
    const foreign =
      'x-queue-type' in given ? Object.keys(given).filter((key) => !isArgumentOf(type, key)) : [];
    const reason = `not for ${type} queues: ${foreign.join(', ')}; the queue was imported without them`;
    if (foreign.length > 0) this.skip('queue', item, name, reason);
    const kept = Object.entries(given).filter(([key]) => !foreign.includes(key));
    return { ...item, arguments: withLongIntegers(Object.fromEntries(kept), given) };
  }

  binding(item: Table): Pick<Binding, 'source' | 'destination'> | undefined {
    const [source, name] = [readText(item, 'source'), readText(item, 'destination')];
    // Every queue is bound to the default exchange already.
    if (source === '') return undefined;
    const toQueue = readText(item, 'destination_type') === 'queue';
    const isSkipped = (exchange: string): boolean =>
      exchange.startsWith('amq.')
        ? !this.#isBuiltIn(item, exchange)
        : this.#skippedExchanges.has(JSON.stringify([this.#vhostOf(item), exchange]));
    if (!isSkipped(source) && !(toQueue ? name.startsWith('amq.') : isSkipped(name)))
      return { source, destination: { kind: toQueue ? 'queue' : 'exchange', name } };
    this.skip(
      'binding',
      item,
      `${source} -> ${name}`,
      `'${isSkipped(source) ? source : name}' was not imported`,
    );
    return undefined;
  }

  #vhostOf(item: Table): string {
    return this.#only ?? readText({ vhost: '/', ...item }, 'vhost');
  }

  #isBuiltIn(item: Table, exchange: string): boolean {
    const name = this.#vhostOf(item);
    return (this.#context.topology.vhosts.known(name) ?? new Vhost(name)).exchanges.has(exchange);
  }
}

/** The exchange types of plug-ins begin with `x-`. Any other unknown type is a mistake. */
export function isPluginType(type: unknown): type is string {
  return typeof type === 'string' && type.startsWith('x-') && !EXCHANGE_TYPES.some((known) => known === type);
}

export function warnOfSkipped(log: Log, skipped: readonly Skipped[]): void {
  if (skipped.length > 0)
    log.warn('Ignored unsupported parameters or other entries in the imported RabbitMQ definitions', {
      count: skipped.length,
      skipped: skipped.slice(0, LOGGED_ENTRIES_MAX),
    });
}

/** `where` names a quorum queue of the file, if it has one. */
export function warnOfQuorumQueue(
  { config, topology }: Context,
  file: Table,
  where: { readonly vhost: string; readonly queue: string } | undefined,
): void {
  if (where === undefined || config.rabbitmqVersion !== undefined || !isFromRabbitMq4(file)) return;
  const lacking = config.quorumDeliveryLimit < 0 ? 'priorities and its default delivery limit' : 'priorities';
  topology.ignored.needsVersion(
    `The quorum queues in definitions from RabbitMQ 4 lack its ${lacking}`,
    '4.0',
    where,
  );
}
