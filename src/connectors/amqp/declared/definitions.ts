// Turns the entries of RabbitMQ's definitions into declarations.
import { inSlices } from '../../../base/slices.ts';
import { invalidArgument } from '../../../core/errors.ts';
import type { Table } from '../../../input/schemas/read.ts';
import type { Declaration } from '../../kit/declared/declared-kinds.ts';
import type { Api } from '../management/api.ts';
import { bindingFields, exchangeFields, queueFields } from '../management/definitions/declarations.ts';
import { encodeJson, parseFile } from '../management/definitions/definitions.ts';
import { entriesOf, readText, type Skipped } from '../management/definitions/entries.ts';
import {
  SupportedEntries,
  warnOfQuorumQueue,
  warnOfSkipped,
} from '../management/definitions/supported-entries.ts';
import { GRANTEE, importedUser, UNRESTRICTED, userLimitsOf } from '../management/definitions/users-import.ts';
import { httpErrorOf } from '../management/http-error.ts';
import { object, objectOrEmpty, read } from '../management/json-input.ts';
import { isDormant, SALT_BYTES } from '../management/known-users.ts';
import { limitValues } from '../management/routes/limits.ts';
import { VHOST_LIMITS } from '../management/routes/parameters.ts';
import { policyOf } from '../management/routes/policies.ts';
import { TOPIC_PATTERNS } from '../management/routes/users.ts';
import { aboutOf, PATTERNS } from '../management/routes/vhosts.ts';
import { SHOVEL, SHOVEL_COMPONENT } from '../model/shovels.ts';
import { rulesOf } from '../rabbitmq-versions.ts';
import { planOf } from '../shovels/plan.ts';
import { isUploaded } from './user-kinds.ts';
import { impliedVhost, vhostState } from './vhost-kind.ts';

type Unplaced = Omit<Declaration, 'place'>;

/** `place` is that of the whole file. An entry that this broker cannot serve is left out with a warning, as in an upload. */
export async function declarationsOfDefinitions(
  api: Api,
  place: string,
  given: Table,
): Promise<readonly Declaration[]> {
  const refusal = (where: string, caught: unknown): Error =>
    invalidArgument(`${where}: ${httpErrorOf(caught).message.trim().replaceAll(/\n+/g, ': ')}`);
  const declarations: Declaration[] = [];
  let where = place;
  try {
    const file = parseFile(api, encodeJson(given));
    const reader = new Reader(api, file);
    for (const [section, readOne] of Object.entries(reader.sections)) {
      where = place;
      await inSlices(entriesOf(file, section).entries(), ([i, item]) => {
        const name = [item['name'], item['source'], item['user']].find((one) => typeof one === 'string');
        where = `${place}.${section}[${i}] (${name ?? ''})`;
        for (const one of readOne(item)) declarations.push({ ...one, place: where });
      });
    }
    warnOfSkipped(api.context.log, reader.supported.skipped);
    warnOfQuorumQueue(api.context, file, firstQuorumQueue(declarations));
  } catch (caught) {
    throw refusal(where, caught);
  }
  return declarations;
}

function firstQuorumQueue(
  declarations: readonly Declaration[],
): { vhost: string; queue: string } | undefined {
  const definitionsOf = (kind: string) =>
    declarations.flatMap((one) => (one.kind === kind && one.isImplied !== true ? [one.definition] : []));
  const defaults = new Map(definitionsOf('amqp-vhost').map((one) => [one['name'], one['defaultQueueType']]));
  const found = definitionsOf('amqp-queue').find(
    (one) => ((one['arguments'] as Table)['x-queue-type'] ?? defaults.get(one['vhost'])) === 'quorum',
  );
  return found && { vhost: String(found['vhost']), queue: String(found['name']) };
}

function namesOf(item: Table): { readonly name: string; readonly vhost: string } {
  return { name: readText(item, 'name'), vhost: readText(item, 'vhost') };
}

class Reader {
  readonly supported: SupportedEntries;
  readonly #api: Api;
  readonly #file: Table;
  readonly #users = new Set<string>();

  readonly sections: Readonly<Record<string, (item: Table) => readonly Unplaced[]>> = {
    vhosts: (item) => this.#vhost(item),
    policies: (item) => {
      const policy = this.supported.policy(item);
      return policy ? [{ kind: 'amqp-policy', definition: { ...namesOf(item), ...policy } }] : [];
    },
    parameters: (item) => (this.supported.hasParameter(item) ? this.#parameter(item) : []),
    exchanges: (item) =>
      this.supported.hasExchange(item) ? [this.#end('amqp-exchange', item, exchangeFields(item))] : [],
    queues: (item) => {
      const queue = this.supported.queue(item);
      return queue ? [this.#end('amqp-queue', queue, queueFields(queue))] : [];
    },
    bindings: (item) => this.#binding(item),
    global_parameters: (item) => [
      { kind: 'amqp-global-parameter', definition: { name: readText(item, 'name'), value: item['value'] } },
    ],
    users: (item) => this.#user(item),
    permissions: (item) => {
      const definition = read(item, { ...GRANTEE, ...PATTERNS });
      return this.#accepts('permission', item, definition.user)
        ? [{ kind: 'amqp-permission', definition }]
        : [];
    },
    topic_permissions: (item) => {
      const definition = read(item, { ...GRANTEE, ...TOPIC_PATTERNS });
      if (!this.#accepts('topic-permission', item, definition.user)) return [];
      if (this.#api.users.configured.includes(definition.user))
        this.supported.skip('topic-permission', item, definition.user, UNRESTRICTED);
      return [{ kind: 'amqp-topic-permission', definition }];
    },
  };

  constructor(api: Api, file: Table) {
    this.#api = api;
    this.#file = file;
    this.supported = new SupportedEntries(api.context, undefined);
  }

  #vhost(item: Table): readonly Unplaced[] {
    const name = readText(item, 'name');
    const about = vhostState(aboutOf(this.#api, item));
    // Every export lists `/`, which is always there.
    if (name === '/' && Object.keys(about).length === 0) return [];
    return [{ kind: 'amqp-vhost', definition: { name, ...about } }];
  }

  /** RabbitMQ loads a queue whose dead-letter exchange is missing, so its definitions may have one. */
  #end(kind: string, item: Table, fields: object): Unplaced {
    const table = read(item, { arguments: objectOrEmpty });
    return { kind, definition: { ...namesOf(item), ...fields, ...table, mayLackTarget: true } };
  }

  #binding(item: Table): readonly Unplaced[] {
    const ends = this.supported.binding(item);
    if (ends === undefined) return [];
    const definition = {
      source: ends.source,
      destination: ends.destination.name,
      destinationType: ends.destination.kind,
      vhost: readText(item, 'vhost'),
      routingKey: bindingFields(item).routingKey,
      ...read(item, { arguments: objectOrEmpty }),
    };
    return [{ kind: 'amqp-binding', definition }];
  }

  #parameter(item: Table): readonly Unplaced[] {
    const { name, vhost } = namesOf(item);
    if (item['component'] === SHOVEL_COMPONENT) return this.#shovel(item);
    const { value } = read(item, { value: object });
    if (item['component'] !== VHOST_LIMITS) {
      const policy = policyOf(name, value, 'operator', rulesOf(this.#api.context.config));
      return [{ kind: 'amqp-operator-policy', definition: { vhost, ...policy } }];
    }
    const values = limitValues('vhost', value);
    return Object.keys(values).length === 0
      ? []
      : [{ kind: 'amqp-vhost-limits', definition: { vhost, values } }];
  }

  /** A shovel that cannot run here, such as one over AMQP 1.0, is skipped. */
  #shovel(item: Table): readonly Unplaced[] {
    try {
      const { source, destination } = planOf(item['value']);
      const local = [...source.uris, ...destination.uris].filter(({ remote }) => remote === undefined);
      return [
        ...local.map(({ vhost }) => impliedVhost(vhost)),
        { kind: SHOVEL, definition: { ...namesOf(item), value: item['value'] } },
      ];
    } catch (caught) {
      this.supported.skipShovel(item, caught);
      return [];
    }
  }

  #user(item: Table): readonly Unplaced[] {
    const { passwordHash, ...user } = importedUser(this.#file, item, new Uint8Array(SALT_BYTES));
    this.#users.add(user.name);
    if (!this.#accepts('user', item, user.name)) return [];
    // A password gets its salt when the user is stored, because a declaration must be the same at each reading.
    const secret = typeof item['password'] === 'string' ? { password: item['password'] } : { passwordHash };
    return [{ kind: 'amqp-user', definition: { ...user, ...secret, limits: userLimitsOf(item) } }];
  }

  #accepts(kind: Skipped['kind'], item: Table, name: string): boolean {
    if (isUploaded(this.#api, name)) {
      this.supported.skip(kind, item, name, 'an uploaded or migrated user of this name stays as it is');
      return false;
    }
    if (!this.#users.has(name) && isDormant(this.#api, name))
      this.supported.skip(kind, item, name, 'it has no effect until a user of this name is imported');
    return true;
  }
}
