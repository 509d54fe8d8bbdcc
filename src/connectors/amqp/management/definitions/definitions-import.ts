import { Slice } from '../../../../base/slices.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import { putShovel } from '../../shovels/changes.ts';
import { SHOVEL_COMPONENT } from '../../model/shovels.ts';
import type { Vhost } from '../../topology/vhost.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { Api } from '../api.ts';
import { declareBinding, declareExchange, declareQueue } from './declarations.ts';
import { dryRunOf } from './dry-run.ts';
import { HttpError, httpErrorOf } from '../http-error.ts';
import type { InProcessClient } from '../in-process-client.ts';
import { keepVhost, type Caller } from '../known-users.ts';
import { putGlobalParameter, putParameter } from '../routes/parameters.ts';
import { requirePolicyAccess } from '../redirection.ts';
import { aboutOf } from '../routes/vhosts.ts';
import { entriesOf, readText, type ImportStep, type Skipped } from './entries.ts';
import { SupportedEntries, warnOfQuorumQueue, warnOfSkipped } from './supported-entries.ts';
import { UsersImport } from './users-import.ts';
import { ownerOf } from '../../../../core/access/owner.ts';
import { clientFor } from '../../access/access-policy.ts';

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
  warnOfSkipped(api.context.log, skipped);
  warnOfVersion(api, file, only);
  return skipped;
}

function warnOfVersion({ context }: Api, file: Table, only: string | undefined): void {
  const places = entriesOf(file, 'queues').map((entry) => ({
    vhost: only ?? String(entry['vhost']),
    queue: String(entry['name']),
  }));
  const isQuorum = ({ vhost, queue }: (typeof places)[number]): boolean =>
    context.topology.vhosts.known(vhost)?.queues.get(queue)?.type === 'quorum';
  warnOfQuorumQueue(context, file, places.find(isQuorum));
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
  readonly #supported: SupportedEntries;

  constructor(api: Api, caller: Caller, file: Table, only: string | undefined) {
    this.#api = api;
    this.#caller = caller;
    this.#file = file;
    this.#only = only;
    this.#supported = new SupportedEntries(api.context, only);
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
    return this.#supported.skipped;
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
      ...new UsersImport(api, this.#caller, this.#file, (...entry) => this.#supported.skip(...entry)).steps(),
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
    const policy = this.#supported.policy(item);
    if (policy === undefined) return;
    const { access, topology } = this.#api.context;
    const vhost = await this.#vhost(item);
    requirePolicyAccess(access, this.#caller.identity, vhost, policy);
    await topology.policies.put(vhost, 'user', policy);
  }

  async #parameter(item: Table): Promise<void> {
    const [component, name] = [readText(item, 'component'), readText(item, 'name')];
    if (this.#supported.hasParameter(item) && component !== SHOVEL_COMPONENT)
      await putParameter(this.#api, await this.#vhost(item), { component, name, values: item });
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
      this.#supported.skipShovel(item, caught);
    }
  }

  async #exchange(item: Table): Promise<void> {
    const name = readText(item, 'name');
    if (name === '') return;
    const client = await this.#client(item);
    if (this.#supported.hasExchange(item)) await declareExchange(client, name, item);
  }

  async #queue(item: Table): Promise<void> {
    const supported = this.#supported.queue(item);
    if (supported !== undefined)
      await declareQueue(await this.#client(item), readText(item, 'name'), supported);
  }

  async #binding(item: Table): Promise<void> {
    const ends = this.#supported.binding(item);
    if (ends !== undefined) await declareBinding(await this.#client(item), ends, item);
  }
}
