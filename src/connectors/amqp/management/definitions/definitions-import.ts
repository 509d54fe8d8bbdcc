import { Slice } from '../../../../base/slices.ts';
import { withLongIntegers } from '../../../../base/exact-json.ts';
import { isObject } from '../../../../base/json.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import { isArgumentOf, queueTypeOf } from '../../mapping/queue-type.ts';
import { putShovel } from '../../shovels/changes.ts';
import { InvalidShovel } from '../../shovels/plan.ts';
import { SHOVEL_COMPONENT } from '../../model/shovels.ts';
import { EXCHANGE_TYPES, exchangeTypesOf } from '../../model/types.ts';
import type { Vhost } from '../../topology/vhost.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { Api } from '../api.ts';
import { declareBinding, declareExchange, declareQueue } from './declarations.ts';
import { dryRunOf } from './dry-run.ts';
import { HttpError, httpErrorOf } from '../http-error.ts';
import type { InProcessClient } from '../in-process-client.ts';
import { fieldTable, objectOrEmpty, read } from '../json-input.ts';
import { isFromRabbitMq4, rulesOf } from '../../rabbitmq-versions.ts';
import { keepVhost, type Caller } from '../known-users.ts';
import { isKnownComponent, putGlobalParameter, putParameter } from '../routes/parameters.ts';
import { importedPolicy } from '../routes/policies.ts';
import { requirePolicyAccess } from '../redirection.ts';
import { aboutOf } from '../routes/vhosts.ts';
import { entriesOf, readText, type ImportStep, type Skipped } from './entries.ts';
import { UsersImport } from './users-import.ts';
import { ownerOf } from '../../../../core/access/owner.ts';
import { clientFor } from '../../access/access-policy.ts';

const LOGGED_ENTRIES_MAX = 100;

/**
 * Imports a definitions file, into the virtual host `only` if that is given. A dry run comes first, so a file with an invalid entry
 * changes nothing. Entries that exist and are the same are left alone.
 */
export async function importDefinitions(
  api: Api,
  caller: Caller,
  file: Table,
  only?: string,
): Promise<readonly Skipped[]> {
  await new Import(dryRunOf(api), caller, file, only).run('nothing was imported');
  const skipped = await new Import(api, caller, file, only).run(
    'the entries before it were imported. Import the file again to complete it',
  );
  if (skipped.length > 0)
    api.context.log.warn(
      'Ignored unsupported parameters or other entries in the imported RabbitMQ definitions',
      {
        count: skipped.length,
        skipped: skipped.slice(0, LOGGED_ENTRIES_MAX),
      },
    );
  warnOfVersion(api, file, only);
  return skipped;
}

function warnOfVersion({ context: { config, topology } }: Api, file: Table, only: string | undefined): void {
  if (config.rabbitmqVersion !== undefined || !isFromRabbitMq4(file)) return;
  for (const entry of entriesOf(file, 'queues')) {
    const where = { vhost: only ?? String(entry['vhost']), queue: String(entry['name']) };
    if (topology.vhosts.known(where.vhost)?.queues.get(where.queue)?.type !== 'quorum') continue;
    const lacking =
      config.quorumDeliveryLimit < 0 ? 'priorities and its default delivery limit' : 'priorities';
    topology.ignored.needsVersion(
      `The quorum queues in definitions from RabbitMQ 4 lack its ${lacking}`,
      '4.0',
      where,
    );
    return;
  }
}

export interface ImportFailure {
  readonly section: string;
  readonly item: Table;
  readonly message: string;
}

/** Runs only the dry run, and goes on after an invalid or conflicting entry. `result` is the broker as the import would leave it. */
export async function rehearseImport(
  api: Api,
  caller: Caller,
  file: Table,
): Promise<{
  readonly skipped: readonly Skipped[];
  readonly failures: readonly ImportFailure[];
  readonly result: Api;
}> {
  const result = dryRunOf(api);
  const failures: ImportFailure[] = [];
  const skipped = await new Import(result, caller, file, undefined).run('it cannot be imported', failures);
  return { skipped, failures, result };
}

class Import {
  readonly #api: Api;
  readonly #caller: Caller;
  readonly #file: Table;
  readonly #only: string | undefined;
  /** The virtual hosts that this import has stored. */
  readonly #vhosts = new Map<string, Vhost>();
  readonly #skipped: Skipped[] = [];
  /** The skipped exchanges, each as the JSON of its virtual host and name. */
  readonly #skippedExchanges = new Set<string>();

  constructor(api: Api, caller: Caller, file: Table, only: string | undefined) {
    this.#api = api;
    this.#caller = caller;
    this.#file = file;
    this.#only = only;
  }

  /** `outcome` ends the message of an error. With `errors`, the errors are collected there instead of thrown. */
  async run(outcome: string, errors?: ImportFailure[]): Promise<readonly Skipped[]> {
    const slice = new Slice();
    for (const [section, importOne] of this.#steps()) {
      for (const [index, item] of entriesOf(this.#file, section).entries()) {
        if (slice.isSpent()) await slice.next();
        try {
          await importOne(item, index);
        } catch (caught) {
          const error = this.#errorOf(caught, section, item, outcome);
          if (errors === undefined) throw error;
          errors.push({ section, item, message: error.message });
        }
      }
    }
    return this.#skipped;
  }

  /** Each section comes after those that it depends on. Policies come before queues, so that they apply from the first message. */
  #steps(): readonly ImportStep[] {
    const api = this.#api;
    const ofVhost = [
      ['policies', (item: Table) => this.#policy(item)],
      ['parameters', (item: Table) => this.#parameter(item)],
      ['exchanges', (item: Table) => this.#exchange(item)],
      ['queues', (item: Table) => this.#queue(item)],
      ['bindings', (item: Table) => this.#binding(item)],
      // A shovel would declare its queues itself, with other arguments than the file has.
      ['parameters', (item: Table) => this.#shovel(item)],
    ] as const;
    if (this.#only !== undefined) return ofVhost;
    return [
      ['vhosts', (item) => this.#storeVhost(readText(item, 'name'), item)],
      ...ofVhost,
      ['global_parameters', (item) => putGlobalParameter(api, readText(item, 'name'), item)],
      ...new UsersImport(api, this.#caller, this.#file, (...entry) => this.#skip(...entry)).steps(),
    ];
  }

  #errorOf(caught: unknown, section: string, values: Table, outcome: string): HttpError {
    // A missing queue or exchange is a mistake in the file, not a wrong URL.
    const isMissing = caught instanceof ReplyError && caught.code === 404;
    const { status, word, message } = isMissing
      ? new HttpError(400, 'bad_request', caught.replyText)
      : httpErrorOf(caught);
    const name =
      [values['name'], values['source'], values['user']].find((one) => typeof one === 'string') ?? '';
    return new HttpError(status, word, `${section} '${name}': ${message.trimEnd()}; ${outcome}`, {
      cause: caught,
    });
  }

  #skip(kind: Skipped['kind'], item: Table, name: string, reason: string): void {
    this.#skipped.push({
      kind,
      vhost: this.#only ?? readText({ vhost: '/', ...item }, 'vhost'),
      name,
      reason,
    });
  }

  async #storeVhost(name: string, item: Table = {}): Promise<Vhost> {
    const vhost = await keepVhost(this.#api, this.#caller, { name, ...aboutOf(this.#api, item) });
    this.#vhosts.set(name, vhost);
    return vhost;
  }

  /** The virtual host of an entry. It is created if the file does not list it. */
  async #vhost(item: Table): Promise<Vhost> {
    if (this.#only !== undefined) return this.#api.vhost(this.#only, this.#caller.identity);
    const name = readText(item, 'vhost');
    return this.#vhosts.get(name) ?? this.#storeVhost(name);
  }

  async #client(item: Table): Promise<InProcessClient> {
    const vhost = await this.#vhost(item);
    const { identity } = this.#caller;
    return this.#only === undefined
      ? this.#api.freeClient(vhost, identity)
      : this.#api.client(vhost, identity);
  }

  async #policy(item: Table): Promise<void> {
    const name = readText(item, 'name');
    const { policy, foreign } = importedPolicy(name, item, rulesOf(this.#api.context.config));
    const hasOthers = Object.keys(policy?.definition ?? {}).some((key) => !foreign.includes(key));
    if (foreign.length > 0)
      this.#skip(
        'policy',
        item,
        name,
        `unsupported keys: ${foreign.join(', ')}${hasOthers ? '; the rest of the policy was imported' : ''}`,
      );
    if (policy === undefined) return;
    const { access, topology } = this.#api.context;
    const vhost = await this.#vhost(item);
    requirePolicyAccess(access, this.#caller.identity, vhost, policy);
    await topology.policies.put(vhost, 'user', policy);
  }

  async #parameter(item: Table): Promise<void> {
    const [component, name] = [readText(item, 'component'), readText(item, 'name')];
    if (isKnownComponent(component))
      await putParameter(this.#api, await this.#vhost(item), { component, name, values: item });
    else if (component !== SHOVEL_COMPONENT)
      this.#skip('parameter', item, name, `unsupported component: ${component}`);
  }

  /** A shovel that cannot run here, such as one over AMQP 1.0, is skipped. */
  async #shovel(item: Table): Promise<void> {
    if (item['component'] !== SHOVEL_COMPONENT) return;
    const { identity, password } = this.#caller;
    const [name, vhost] = [readText(item, 'name'), (await this.#vhost(item)).name];
    const owner =
      password === undefined && identity.user === ''
        ? undefined
        : ownerOf(clientFor(this.#api.context.clients, identity));
    try {
      await putShovel(this.#api.context, {
        vhost,
        name,
        owner,
        origin: identity.origin,
        value: item['value'],
      });
    } catch (caught) {
      if (!(caught instanceof InvalidShovel)) throw caught;
      this.#skip('parameter', item, name, `invalid shovel: ${caught.message}`);
    }
  }

  async #exchange(item: Table): Promise<void> {
    const name = readText(item, 'name');
    if (name === '') return;
    const client = await this.#client(item);
    if (name.startsWith('amq.')) {
      if (!client.vhost.exchanges.has(name))
        this.#skip('exchange', item, name, 'the prefix amq. is reserved');
      return;
    }
    const type = readText(item, 'type');
    const table = item['arguments'];
    const served: readonly string[] = exchangeTypesOf(rulesOf(this.#api.context.config));
    const pluginType = [type, isObject(table) ? table['x-delayed-type'] : undefined]
      .filter(isPluginType)
      .find((one) => !served.includes(one));
    if (pluginType !== undefined) {
      this.#skippedExchanges.add(JSON.stringify([client.vhost.name, name]));
      this.#skip('exchange', item, name, `unsupported exchange type: ${pluginType}`);
      return;
    }
    await declareExchange(client, name, item);
  }

  async #queue(item: Table): Promise<void> {
    const name = readText(item, 'name');
    if (name.startsWith('amq.')) {
      this.#skip('queue', item, name, 'the prefix amq. is reserved');
      return;
    }
    const client = await this.#client(item);
    // Older versions of RabbitMQ let queues have the arguments of other queue types, and its import still does.
    const { arguments: given } = read(item, { arguments: objectOrEmpty });
    const type = queueTypeOf(read(item, { arguments: fieldTable }).arguments);
    const foreign =
      'x-queue-type' in given ? Object.keys(given).filter((key) => !isArgumentOf(type, key)) : [];
    if (foreign.length > 0)
      this.#skip(
        'queue',
        item,
        name,
        `not for ${type} queues: ${foreign.join(', ')}; the queue was imported without them`,
      );
    await declareQueue(client, name, { ...item, arguments: without(given, foreign) });
  }

  async #binding(item: Table): Promise<void> {
    const [source, destination] = [readText(item, 'source'), readText(item, 'destination')];
    // Every queue is bound to the default exchange already.
    if (source === '') return;
    const client = await this.#client(item);
    const { vhost } = client;
    const toQueue = readText(item, 'destination_type') === 'queue';
    const isSkipped = (exchange: string): boolean =>
      exchange.startsWith('amq.')
        ? !vhost.exchanges.has(exchange)
        : this.#skippedExchanges.has(JSON.stringify([vhost.name, exchange]));
    if (isSkipped(source) || (toQueue ? destination.startsWith('amq.') : isSkipped(destination))) {
      const missing = isSkipped(source) ? source : destination;
      this.#skip('binding', item, `${source} -> ${destination}`, `'${missing}' was not imported`);
      return;
    }
    await declareBinding(
      client,
      { source, destination: { kind: toQueue ? 'queue' : 'exchange', name: destination } },
      item,
    );
  }
}

/** The exchange types of plug-ins begin with `x-`. Any other unknown type is a mistake. */
export function isPluginType(type: unknown): type is string {
  return typeof type === 'string' && type.startsWith('x-') && !EXCHANGE_TYPES.some((known) => known === type);
}

function without(values: Table, keys: readonly string[]): Table {
  const kept = Object.entries(values).filter(([key]) => !keys.includes(key));
  return withLongIntegers(Object.fromEntries(kept), values);
}
