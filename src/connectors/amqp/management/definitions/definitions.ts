import { stringifyExactJson } from '../../../../base/exact-json.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import { tableToExactJson } from '../../mapping/json-headers.ts';
import type { Vhost } from '../../topology/vhost.ts';
import type { Api } from '../api.ts';
import { readDefinitions, uploadedFile } from './definitions-file.ts';
import { importDefinitions } from './definitions-import.ts';
import { globalParameters, parametersOf } from '../routes/parameters.ts';
import { policiesOf } from '../routes/policies.ts';
import { type ApiAnswer, type ApiCall, type Route, adminRoute } from '../routes/route.ts';
import { aboutJson } from '../routes/vhosts.ts';
import type { Json } from '../../model/clients.ts';
import type { Skipped } from './entries.ts';

/** Proxies and clients limit the size of headers. */
const SKIPPED_HEADER_CHARS_MAX = 3000;
const HEADER_ONLY: readonly Skipped['kind'][] = ['parameter', 'user', 'permission', 'topic-permission'];

/** Export and import of definitions files in RabbitMQ's format. */
export function definitionRoutes(api: Api): readonly Route[] {
  const vhostOf = (call: ApiCall): Vhost => api.vhost(call.parameters[0], call.identity);
  const parse: Route['parse'] = async (body, type) => parseFile(api, await uploadedFile(body, type));
  const upload = async (call: ApiCall, vhost?: Vhost): Promise<ApiAnswer> =>
    reportOf(await importDefinitions(api, call, call.body, vhost?.name));
  return [
    adminRoute('GET', 'definitions', () => ({ body: encodeJson(exportAll(api)) })),
    adminRoute('GET', 'definitions/:', (call) => ({
      body: encodeJson({ ...head(api), ...partsOf(api, vhostOf(call), false) }),
    })),
    { ...adminRoute('POST', 'definitions', (call) => upload(call)), parse },
    { ...adminRoute('POST', 'definitions/:', (call) => upload(call, vhostOf(call))), parse },
  ];
}

export function encodeJson(definitions: object): Buffer {
  return Buffer.from(stringifyExactJson(definitions));
}

export function parseFile(api: Api, file: Buffer): Table {
  const { values, warnings } = readDefinitions(file);
  if (warnings.length > 0)
    api.context.log.warn('RabbitMQ definitions have keys that look misspelt', { warnings });
  return values;
}

/** A header lists what was skipped. So does the body, unless the topology is complete: scripts expect 204 for such files. */
function reportOf(skipped: readonly Skipped[]): ApiAnswer {
  if (skipped.length === 0) return {};
  const list = skipped.map(({ kind, name, reason }) => `${kind} '${name}' (${reason})`).join(', ');
  const printable = list.slice(0, SKIPPED_HEADER_CHARS_MAX).replace(/[^ -~]/g, '?');
  const headers = { 'x-polymq-skipped': `${skipped.length}: ${printable}` };
  return skipped.every(({ kind }) => HEADER_ONLY.includes(kind))
    ? { headers }
    : { headers, body: { skipped } };
}

function head(api: Api): Json {
  const { serverVersion } = api.context.config;
  return {
    rabbit_version: serverVersion,
    rabbitmq_version: serverVersion,
    product_name: 'RabbitMQ',
    product_version: serverVersion,
  };
}

function exportAll(api: Api): Json {
  const { limits, topology } = api.context;
  const parts = topology.vhosts.all.map((vhost) => partsOf(api, vhost, true));
  const joined = (name: keyof Parts): readonly Json[] => parts.flatMap((part) => part[name]);
  return {
    ...head(api),
    // Users from the configuration have no password hash to export.
    users: api.users.users
      .filter(({ passwordHash }) => passwordHash !== '')
      .map(({ name, passwordHash, hashing, tags }) => ({
        name,
        password_hash: passwordHash,
        hashing_algorithm: hashing,
        tags: [...tags],
        limits: limits.of('user', name)?.values ?? {},
      })),
    vhosts: topology.vhosts.all.map(({ name }) => {
      const about = aboutJson(topology.vhosts.about(name));
      return { name, ...about, metadata: about };
    }),
    permissions: api.users.permissions,
    topic_permissions: api.users.topics.all,
    parameters: joined('parameters'),
    global_parameters: globalParameters(api),
    policies: joined('policies'),
    queues: joined('queues'),
    exchanges: joined('exchanges'),
    bindings: joined('bindings'),
  };
}

interface Parts {
  readonly parameters: readonly Json[];
  readonly policies: readonly Json[];
  readonly queues: readonly Json[];
  readonly exchanges: readonly Json[];
  readonly bindings: readonly Json[];
}

/**
 * The exported parts of a virtual host. Like RabbitMQ's export, they include transient resources
 * and leave out exclusive queues.
 */
function partsOf(api: Api, vhost: Vhost, named: boolean): Parts {
  const place = named ? { vhost: vhost.name } : {};
  const queues = [...vhost.queues.values()].filter(({ exclusiveTo }) => exclusiveTo === undefined);
  const exchanges = [...vhost.exchanges.values()].filter(({ name }) => !name.startsWith('amq.'));
  const bindings = [...vhost.exchanges.keys()].flatMap((source) =>
    [...vhost.bindingsFrom(source)].filter(
      ({ destination: { kind, name } }) =>
        kind === 'exchange' || vhost.queues.get(name)?.exclusiveTo === undefined,
    ),
  );
  const unplaced = (one: Json): Json =>
    named ? one : Object.fromEntries(Object.entries(one).filter(([key]) => key !== 'vhost'));
  return {
    parameters: parametersOf(api, vhost).map(unplaced),
    policies: policiesOf(vhost, 'user').map(unplaced),
    queues: queues.map(({ name, type, durable, autoDelete, arguments: table }) => ({
      name,
      ...place,
      durable,
      auto_delete: autoDelete,
      type,
      arguments: tableToExactJson(table),
    })),
    exchanges: exchanges.map(({ name, type, durable, autoDelete, internal, arguments: table }) => ({
      name,
      ...place,
      type,
      durable,
      auto_delete: autoDelete,
      internal,
      arguments: tableToExactJson(table),
    })),
    bindings: bindings.map(({ source, destination, routingKey, arguments: table }) => ({
      source,
      ...place,
      destination: destination.name,
      destination_type: destination.kind,
      routing_key: routingKey,
      arguments: tableToExactJson(table),
    })),
  };
}
