import { withLongIntegers } from '../../../base/exact-json.ts';
import { ContentError } from '../../../input/files/problem.ts';
import type { ImportedFile, Importer } from '../../kit/importer.ts';
import { isTable, readShape, type Table } from '../../../input/schemas/read.ts';
import { readDefinitions } from '../management/definitions/definitions-file.ts';
import { isPluginType } from '../management/definitions/supported-entries.ts';
import { HttpError } from '../management/http-error.ts';
import { isKnownComponent } from '../management/routes/parameters.ts';
import { importedPolicy } from '../management/routes/policies.ts';
import { UNVERSIONED } from '../rabbitmq-versions.ts';
import { userOf } from '../management/routes/users.ts';
import { tableFromJson } from '../mapping/json-headers.ts';
import { isPluginKey } from '../mapping/policy-definition.ts';
import { checkQueueArguments } from '../mapping/queue-arguments.ts';
import { checkQueueType, isArgumentOf, queueTypeOf } from '../mapping/queue-type.ts';
import { InvalidShovel, planOf } from '../shovels/plan.ts';
import { SHOVEL_COMPONENT } from '../model/shovels.ts';
import { EXCHANGE_TYPES } from '../model/types.ts';
import { ReplyError } from '../wire/reply.ts';
import { bindingDefinition, exchangeDefinition, queueDefinition } from '../schema.ts';

/** The sections that have no setting of their own and go into `inlineDefinitions`, with the fields that their entries need. */
const INLINE: Readonly<Record<string, readonly string[]>> = {
  vhosts: ['name'],
  users: ['name'],
  permissions: ['user', 'vhost', 'configure', 'write', 'read'],
  topic_permissions: ['user', 'vhost', 'exchange', 'write', 'read'],
  policies: ['name'],
  parameters: ['name', 'vhost'],
  global_parameters: ['name'],
};
/** The sections that become declarations, with the fields that are read. */
const FIELDS: Readonly<Record<string, readonly string[]>> = {
  exchanges: ['name', 'vhost', 'type', 'durable', 'auto_delete', 'internal', 'arguments'],
  queues: ['name', 'vhost', 'type', 'durable', 'auto_delete', 'arguments'],
  bindings: ['source', 'vhost', 'destination', 'destination_type', 'routing_key', 'arguments'],
};
const SECTIONS = [...Object.keys(FIELDS), ...Object.keys(INLINE)];
/** Keys that describe the export, and define nothing. */
const ABOUT_EXPORT = /^(rabbit|product_|explanation$|original_vhost_name$)/;
const BUILT_IN_EXCHANGE = /^amq\.(direct|fanout|topic|headers|match|rabbitmq\.trace)$/;
const NEEDS_ENCODING = /[;:*>\s]/;

/** Converts a RabbitMQ definitions file. */
export const importDefinitionsFile: Importer = async ({ text, data }) => {
  const isSection = (key: string): boolean => isTable(data) && Array.isArray(data[key]);
  const isExport = isTable(data) && ('rabbit_version' in data || 'rabbitmq_version' in data);
  if (!isExport && !(/^\s*[{/]/.test(text) && SECTIONS.some(isSection))) return undefined;
  try {
    const { values, warnings } = readDefinitions(Buffer.from(text));
    const { settings, notes } = convertDefinitions(values);
    return { settings, notes: [...warnings, ...notes] };
  } catch (error) {
    throw error instanceof HttpError ? new ContentError(error.message) : error;
  }
};

/** Each note begins with its entry, such as `queues[0] (orders)`. Throws ContentError. */
export function convertDefinitions(definitions: Table): ImportedFile {
  const conversion = new Conversion(definitions);
  return { settings: conversion.settings(), notes: conversion.notes };
}

class Conversion {
  readonly notes: string[] = [];
  readonly #file: Table;
  /** The converted exchanges and queues, each as the JSON of its kind, virtual host and name. */
  readonly #known = new Set<string>();

  constructor(file: Table) {
    this.#file = file;
  }

  settings(): Table {
    for (const key of Object.keys(this.#file))
      if (!SECTIONS.includes(key) && !ABOUT_EXPORT.test(key))
        this.notes.push(`${key}: skipped: not a section of a definitions file`);
    const exchanges = this.#section('exchanges', (item) => this.#exchange(item));
    const queues = this.#section('queues', (item, place) => this.#queue(item, place));
    const bindings = this.#section('bindings', (item) => this.#binding(item));
    const inline = withoutEmptyLists(
      Object.fromEntries(
        Object.keys(INLINE).map((key) => [
          key,
          this.#section(key, (item, place) => this.#inline(key, item, place)),
        ]),
      ),
    );
    // The version tells how old password hashes were made.
    const { rabbit_version } = 'users' in inline ? this.#file : ({} as Table);
    const needsEncoding = [...queues, ...exchanges, ...this.#section('vhosts', (item) => item)].some(
      ({ name, vhost }) =>
        [name, vhost].some((part) => typeof part === 'string' && NEEDS_ENCODING.test(part)),
    );
    return withoutEmptyLists({
      'connectors.amqp.enable': true,
      ...(needsEncoding && { 'connectors.amqp.strictNames': false }),
      'connectors.amqp.exchanges': exchanges,
      'connectors.amqp.queues': queues,
      'connectors.amqp.bindings': bindings,
      'connectors.amqp.inlineDefinitions':
        Object.keys(inline).length === 0
          ? []
          : [{ ...(rabbit_version !== undefined && { rabbit_version }), ...inline }],
    });
  }

  /** `convert` returns the entry, the reason why it is skipped, or undefined for an entry that exists in every broker. */
  #section(section: string, convert: (item: Table, place: string) => Table | string | undefined): Table[] {
    const items = this.#file[section] ?? [];
    if (!Array.isArray(items) || !items.every(isTable))
      throw new ContentError(`${section} must be a list of objects`);
    return items.flatMap((item, index) => {
      const name = [item['name'], item['source'], item['user']].find((one) => typeof one === 'string');
      const place = `${section}[${index}]${name === undefined ? '' : ` (${name})`}`;
      const result = convert(item, place);
      const fields = FIELDS[section];
      if (fields !== undefined)
        this.#only(item, place, (key) => (fields.includes(key) ? undefined : 'unknown key'));
      if (typeof result === 'string') this.notes.push(`${place}: skipped: ${result}`);
      return isTable(result) ? [result] : [];
    });
  }

  #exchange({
    name,
    vhost,
    type,
    durable,
    auto_delete,
    internal,
    arguments: table,
  }: Table): Table | string | undefined {
    if (name === '' || BUILT_IN_EXCHANGE.test(String(name))) return undefined;
    const entry = withoutDefaults({
      name,
      vhost,
      type,
      durable,
      autoDelete: auto_delete,
      internal,
      arguments: table,
    });
    const read = readShape(exchangeDefinition, entry);
    if ('problems' in read) return `${read.problems[0].path.join('.')} ${read.problems[0].text}`;
    const delayedType = read.value.arguments['x-delayed-type'];
    if (!EXCHANGE_TYPES.some((known) => known === read.value.type))
      return `unsupported exchange type ${read.value.type}`;
    if (isPluginType(delayedType)) return `unsupported exchange type ${delayedType}`;
    return this.#register('exchange', read.value) ?? entry;
  }

  #queue(
    { name, vhost, type, durable, auto_delete, arguments: table }: Table,
    place: string,
  ): Table | string {
    const entry = withoutDefaults({ name, vhost, durable, autoDelete: auto_delete, arguments: table });
    const read = readShape(queueDefinition, entry);
    if ('problems' in read) return `${read.problems[0].path.join('.')} ${read.problems[0].text}`;
    const queue = read.value;
    const given: Table = withLongIntegers(
      {
        ...((type === 'quorum' || type === 'stream') && { 'x-queue-type': type }),
        ...queue.arguments,
      },
      queue.arguments,
    );
    try {
      const queueType = queueTypeOf(tableFromJson(given));
      const kept = this.#only(given, place, (key) =>
        !('x-queue-type' in given) || isArgumentOf(queueType, key)
          ? undefined
          : `not for ${queueType} queues`,
      );
      const context = { vhost: queue.vhost, queue: queue.name };
      checkQueueArguments(tableFromJson(kept), context);
      if ('x-queue-type' in given)
        checkQueueType(tableFromJson(kept), context, { ...queue, exclusive: false });
      return this.#register('queue', queue) ?? withoutDefaults({ ...entry, arguments: kept });
    } catch (error) {
      if (error instanceof ReplyError || error instanceof RangeError) return error.message;
      throw error;
    }
  }

  #binding({
    source,
    vhost,
    destination,
    destination_type,
    routing_key,
    arguments: table,
  }: Table): Table | string | undefined {
    if (source === '') return undefined;
    const entry = withoutDefaults({
      source,
      destination,
      destinationType: destination_type,
      vhost,
      routingKey: routing_key,
      arguments: table,
    });
    const read = readShape(bindingDefinition, entry);
    if ('problems' in read) return `${read.problems[0].path.join('.')} ${read.problems[0].text}`;
    const binding = read.value;
    const endpoints = [
      ['exchange', binding.source],
      [binding.destinationType, binding.destination],
    ] as const;
    for (const [kind, name] of endpoints) {
      const isBuiltIn = kind === 'exchange' && BUILT_IN_EXCHANGE.test(name);
      if (!isBuiltIn && !this.#known.has(JSON.stringify([kind, binding.vhost, name])))
        return `the ${kind} '${name}' was not imported`;
    }
    return entry;
  }

  #inline(section: string, item: Table, place: string): Table | string {
    const { component, definition } = item;
    const isShovel = section === 'parameters' && component === SHOVEL_COMPONENT;
    if (section === 'parameters' && !isShovel && !isKnownComponent(String(component)))
      return `unsupported component ${String(component)}`;
    const missing = INLINE[section]?.find((field) => typeof item[field] !== 'string');
    // Leaving out a user or a permission could leave the broker open to everyone.
    if (missing !== undefined) throw new ContentError(`${place}: ${missing} is missing, or is not text`);
    try {
      if (section === 'users') userOf(String(item['name']), item, new Uint8Array());
      if (isShovel) planOf(item['value']);
      if (section !== 'policies') return item;
      const given = isTable(definition) ? definition : {};
      this.#only(given, place, (key) =>
        isPluginKey(key, UNVERSIONED) ? 'it belongs to a plug-in' : undefined,
      );
      const policy =
        Object.keys(given).length > 0
          ? importedPolicy(String(item['name']), item, UNVERSIONED).policy
          : undefined;
      if (policy === undefined) return 'it has no key that Polymq knows';
      return { vhost: '/', ...item, definition: policy.definition };
    } catch (error) {
      if (error instanceof InvalidShovel) return `invalid shovel: ${error.message}`;
      if (!(error instanceof HttpError)) throw error;
      throw new ContentError(`${place}: ${error.message.replace(/\s+/g, ' ').trim()}`);
    }
  }

  /** Returns the reason why an exchange or a queue cannot be declared, if there is one. */
  #register(
    kind: string,
    { vhost, name }: { readonly vhost: string; readonly name: string },
  ): string | undefined {
    const key = JSON.stringify([kind, vhost, name]);
    if (name.startsWith('amq.')) return 'the prefix amq. is reserved';
    if (this.#known.has(key)) return 'it is already defined';
    this.#known.add(key);
    return undefined;
  }

  #only(table: Table, place: string, reasonAgainst: (key: string) => string | undefined): Table {
    const kept = Object.entries(table).filter(([key]) => {
      const reason = reasonAgainst(key);
      if (reason !== undefined) this.notes.push(`${place}.${key}: skipped: ${reason}`);
      return reason === undefined;
    });
    return withLongIntegers(Object.fromEntries(kept), table);
  }
}

const DEFAULTS: Table = {
  vhost: '/',
  durable: true,
  autoDelete: false,
  internal: false,
  destinationType: 'queue',
  routingKey: '',
};

/** Old versions of RabbitMQ export empty arguments as a list. */
function withoutDefaults(entry: Table): Table {
  const isEmpty = (value: unknown): boolean =>
    typeof value === 'object' && Object.keys(value ?? {}).length === 0;
  return Object.fromEntries(
    Object.entries(entry).filter(
      ([key, value]) => value !== undefined && value !== DEFAULTS[key] && !isEmpty(value),
    ),
  );
}

function withoutEmptyLists(table: Table): Table {
  return Object.fromEntries(
    Object.entries(table).filter(([, value]) => !Array.isArray(value) || value.length > 0),
  );
}
