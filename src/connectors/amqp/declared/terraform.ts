import { keepNumberText, withLongIntegers } from '../../../base/exact-json.ts';
import { tryJson } from '../../../input/files/json.ts';
import { ContentError } from '../../../input/files/problem.ts';
import { asBoolean, asNumber } from '../../../input/files/scalars.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { filled } from '../../kit/importer.ts';
import { notKnown } from '../../kit/not-known.ts';
import type { TerraformBlock, TerraformMapping, TerraformResource } from '../../kit/terraform.ts';
import { convertDefinitions } from './importer.ts';

/** The provider keeps every value of a map as text. These arguments and policy keys are names, whatever they look like. */
const TEXT_KEY = /exchange$|routing-key$|^hash-/;

const vhostOf = (resource: TerraformResource): string => resource.text('vhost') ?? '/';
const only = (resource: TerraformResource, name: string): TerraformBlock =>
  resource.blocks(name)[0] ?? notKnown(`it has no ${name}`);
const lifetimeOf = (settings: TerraformBlock): Table => ({
  durable: asBoolean(settings.value('durable')) === true,
  auto_delete: asBoolean(settings.value('auto_delete')) === true,
});

/** For each resource type, its section of a definitions file and the entries that it adds. */
const SECTIONS: Readonly<
  Record<string, readonly [section: string, read: (resource: TerraformResource) => Table | Table[]]>
> = {
  rabbitmq_vhost: [
    'vhosts',
    (vhost) => ({
      name: vhost.required('name'),
      ...filled({
        description: vhost.optional('description'),
        default_queue_type: vhost.optional('default_queue_type'),
      }),
    }),
  ],
  rabbitmq_user: [
    'users',
    (user) => {
      const [name, password] = [
        user.required('name'),
        user.attempt('password', () => user.required('password')),
      ];
      // A user whose password is unknown cannot log in. Leaving it out could leave the broker open to everyone.
      return {
        name,
        ...(password === undefined ? { password_hash: '' } : { password }),
        tags: user.optional('tags') ?? [],
      };
    },
  ],
  rabbitmq_permissions: [
    'permissions',
    (resource) => permissionOf(resource, only(resource, 'permissions'), 'configure'),
  ],
  rabbitmq_topic_permissions: [
    'topic_permissions',
    (resource) => resource.blocks('permissions').map((one) => permissionOf(resource, one, 'exchange')),
  ],
  rabbitmq_policy: [
    'policies',
    (resource) => ({ name: resource.required('name'), vhost: vhostOf(resource), ...policyOf(resource) }),
  ],
  rabbitmq_operator_policy: [
    'parameters',
    (resource) => ({
      component: 'operator_policy',
      name: resource.required('name'),
      vhost: vhostOf(resource),
      value: policyOf(resource),
    }),
  ],
  rabbitmq_exchange: [
    'exchanges',
    (exchange) => {
      const settings = only(exchange, 'settings');
      const internal = asBoolean(settings.value('internal'));
      return {
        name: exchange.required('name'),
        vhost: vhostOf(exchange),
        type: settings.required('type'),
        ...lifetimeOf(settings),
        internal,
        arguments: argumentsOf(settings),
      };
    },
  ],
  rabbitmq_queue: [
    'queues',
    (queue) => {
      const settings = only(queue, 'settings');
      return {
        name: queue.required('name'),
        vhost: vhostOf(queue),
        ...lifetimeOf(settings),
        arguments: argumentsOf(settings),
      };
    },
  ],
  rabbitmq_binding: [
    'bindings',
    (binding) => ({
      source: binding.required('source'),
      vhost: vhostOf(binding),
      destination: binding.required('destination'),
      destination_type: binding.required('destination_type'),
      routing_key: binding.text('routing_key') ?? '',
      // They can be a filter, so all must be known, and they stay text as the provider sends them.
      arguments:
        binding.value('arguments') === undefined
          ? jsonArgumentsOf(binding)
          : joinArguments(binding.texts('arguments'), jsonArgumentsOf(binding)),
    }),
  ],
};

const inVhost = {
  vhost: vhostOf,
  id: (resource: TerraformResource) => `${resource.required('name')}@${vhostOf(resource)}`,
};
const byName = { id: (resource: TerraformResource) => resource.required('name') };

/** The provider cyrilgdn/rabbitmq. Its resources become a definitions file, which is then converted like any other. */
export const terraform: TerraformMapping = {
  related: /^rabbitmq_/,
  types: Object.keys(SECTIONS),
  computed: {
    rabbitmq_vhost: byName,
    rabbitmq_user: byName,
    rabbitmq_exchange: inVhost,
    rabbitmq_queue: inVhost,
    rabbitmq_permissions: { vhost: vhostOf },
  },
  convert(project) {
    const file: Record<string, Table[]> = {};
    const places = new Map<string, string>();
    for (const [type, [section, read]] of Object.entries(SECTIONS))
      project.each(type, (resource) => {
        const entries = [read(resource)].flat();
        resource.skipRest(/^properties_key$/);
        for (const entry of entries)
          places.set(`${section}[${(file[section] ??= []).push(entry) - 1}]`, resource.place);
      });
    const placed = (note: string): string =>
      note.replace(/^(\w+\[\d+\])(?: \(.*?\)(?=[:.]))?/, (all, key: string) => places.get(key) ?? all);
    try {
      const { settings, notes } = convertDefinitions(file);
      const hint =
        'only the imported users can log in over AMQP. Add others, such as guest, with CONNECTORS_AMQP_USERS';
      return { settings, notes: [...notes.map(placed), ...('users' in file ? [hint] : [])] };
    } catch (error) {
      throw error instanceof ContentError ? new ContentError(placed(error.message)) : error;
    }
  },
};

function permissionOf(resource: TerraformResource, block: TerraformBlock, third: string): Table {
  const patterns = [third, 'write', 'read'].map((name) => [name, block.text(name) ?? ''] as const);
  return { user: resource.required('user'), vhost: vhostOf(resource), ...Object.fromEntries(patterns) };
}

function policyOf(resource: TerraformResource): Table {
  const policy = only(resource, 'policy');
  return {
    pattern: policy.text('pattern') ?? '',
    priority: asNumber(policy.value('priority')) ?? 0,
    'apply-to': policy.text('apply_to') ?? 'all',
    definition: typed(policy.texts('definition')),
  };
}

function argumentsOf(settings: TerraformBlock): Table {
  return joinArguments(
    typed(settings.texts('arguments')),
    settings.attempt('arguments_json', () => jsonArgumentsOf(settings)),
  );
}

function joinArguments(first: Table, second: Table = {}): Table {
  return withLongIntegers({ ...first, ...second }, first, second);
}

function jsonArgumentsOf(block: TerraformBlock): Table {
  const table = tryJson(block.text('arguments_json') ?? '{}');
  return isTable(table) ? table : notKnown('arguments_json is not a JSON object');
}

function typed(texts: Readonly<Record<string, string>>): Table {
  const valueOf = (key: string, text: string): unknown =>
    !TEXT_KEY.test(key) && /^(-?\d+|true|false)$/.test(text) ? (tryJson(text) ?? text) : text;
  const table = Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, valueOf(key, text)]));
  for (const [key, text] of Object.entries(texts))
    if (typeof table[key] === 'number') keepNumberText(table, key, text);
  return table;
}
