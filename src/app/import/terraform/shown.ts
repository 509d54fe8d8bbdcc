import { ExpansionBudget } from '../../../input/files/expansion.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { NotKnown } from '../../../connectors/kit/not-known.ts';
import { argumentsOf, type Arguments, type Instance } from './block.ts';
import { Memo } from './body-arguments.ts';
import { noteOthers, type Providers, type Resources } from './providers.ts';
import { fromPlain, type Value } from './values.ts';

/** The arguments that name another resource. If such an argument has one reference, it is that reference. */
const LINK = /(^|_)(arn|url|id|endpoint|topic|schema|name|rule)$/;
/** The variables and outputs that one reference is followed through. */
const HOPS_MAX = 32;
const KEYS = /\[("[^"]*"|\d+)\]/g;

const tableOf = (value: unknown): Table => (isTable(value) ? value : {});
const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
const tablesOf = (value: unknown): readonly Table[] => listOf(value).filter(isTable);
const readString = (value: unknown): string => (typeof value === 'string' ? value : '');

/** Where an expression of a plan stands. */
interface Site {
  /** The addresses of the module instances that lead to it, such as `module.a["x"]`. */
  readonly calls: readonly string[];
  /** The key or index of the instance that it belongs to, in brackets. */
  readonly key: string;
  readonly hops: number;
}

/** The resources in the output of `terraform show -json`, which is a state or a plan, or in a state file. */
export class Shown implements Resources {
  readonly budget = new ExpansionBudget('resources');
  readonly missing = new Set<string>();
  readonly note: (line: string) => void;
  readonly #providers: Providers;
  readonly #configuration: Table;
  readonly #variables: Table;
  readonly #unknown: ReadonlyMap<unknown, unknown>;
  readonly #instances = new Map<string, Instance>();

  constructor(data: Table, providers: Providers, note: (line: string) => void) {
    this.note = note;
    this.#providers = providers;
    this.#configuration = tableOf(data['configuration']);
    this.#variables = tableOf(data['variables']);
    this.#unknown = new Map(
      tablesOf(data['resource_changes']).map(({ address, change }) => [
        address,
        tableOf(change)['after_unknown'],
      ]),
    );
    this.#addModule(tableOf(tableOf(data['planned_values'] ?? data['values'])['root_module']));
    for (const { module, mode, type, name, instances } of tablesOf(data['resources']))
      for (const { index_key: key, attributes, deposed } of tablesOf(instances)) {
        const address =
          [module, type, name].map(readString).filter(Boolean).join('.') +
          (key === undefined ? '' : `[${JSON.stringify(key)}]`);
        this.#add({ address, mode, type, values: attributes, deposed_key: deposed }, '');
      }
    const others = [...this.#instances.values()].filter(({ type }) => !providers.imports(type));
    noteOthers(
      others.map(({ type, address }) => [type, '', address] as const),
      providers,
      this,
    );
  }

  has(type: string): boolean {
    return this.instancesOf(type).length > 0;
  }

  instancesOf(type: string): readonly Instance[] {
    return [...this.#instances.values()].filter((one) => one.type === type);
  }

  #addModule({ address, resources, child_modules }: Table): void {
    for (const resource of tablesOf(resources)) this.#add(resource, readString(address));
    for (const child of tablesOf(child_modules)) this.#addModule(child);
  }

  #add(resource: Table, module: string): void {
    if (resource['mode'] === 'data' || resource['deposed_key'] !== undefined) return;
    const [address, type, values] = [
      readString(resource['address']),
      readString(resource['type']),
      tableOf(resource['values']),
    ];
    const site = { calls: callsIn(module), key: /\[("[^"]*"|\d+)\]$/.exec(address)?.[0] ?? '', hops: 0 };
    const written = tablesOf(this.#moduleAt(site.calls)['resources']).find(
      (one) => one['type'] === type && one['name'] === resource['name'],
    );
    const expressions = written && tableOf(written['expressions']);
    const unknown = tableOf(this.#unknown.get(address));
    const computed = new Set(['id', 'arn', ...this.#providers.computedNames(type)]);
    const memo = new Memo();
    const given: Arguments = {
      prefixOf: () => '',
      names: () =>
        Object.keys({ ...values, ...unknown }).filter(
          (name) => !computed.has(name) && !/^timeouts$|_all$|^(effective|terraform)_/.test(name),
        ),
      get: (name) =>
        memo.get(name, () => {
          // What is unknown but not written is left to the provider.
          if (unknown[name] === true && expressions !== undefined && !(name in expressions)) return null;
          return fromPlain(this.#merged(name, [values[name], unknown[name], expressions?.[name]], site));
        }),
    };
    this.#instances.set(address, {
      type,
      address,
      arguments: given,
      provider: () => this.#provider(written),
    });
  }

  /** A planned value, with its unknown parts resolved or marked. */
  #merged(name: string, [value, unknown, written]: readonly unknown[], site: Site): unknown {
    if (unknown === true) {
      const linked = LINK.test(name) ? this.#follow(written, name, site) : undefined;
      return (
        linked ?? new NotKnown('it is known only after apply. Import the .tf files or the state instead')
      );
    }
    if (Array.isArray(unknown))
      return unknown.map((one, at) =>
        this.#merged(name, [listOf(value)[at], one, listOf(written)[at]], site),
      );
    if (!isTable(unknown) || Object.keys(unknown).length === 0) return value;
    const inner = Object.entries(unknown).map(([key, one]) => [
      key,
      this.#merged(key, [tableOf(value)[key], one, tableOf(written)[key]], site),
    ]);
    return { ...tableOf(value), ...Object.fromEntries(inner) };
  }

  /** A plan has no expressions, but lists what each refers to. Undefined unless that is one attribute of one instance. */
  #follow(expression: unknown, name: string, site: Site): Value | undefined {
    const all = listOf(tableOf(expression)['references']).map(readString);
    const isKeyed = all.some((one) => one === 'each.key' || one === 'count.index');
    const [reference, ...others] = all.filter(
      (one) =>
        one !== 'each.key' &&
        one !== 'count.index' &&
        !all.some((other) => other.startsWith(`${one}.`) || other.startsWith(`${one}[`)),
    );
    if (reference === undefined || others.length > 0 || site.hops > HOPS_MAX) return undefined;
    const [, head = '', key = isKeyed ? site.key : '', attribute] =
      /^([\w-]+\.[\w-]+)(\[.*\])?(?:\.([\w-]+))?$/.exec(reference) ?? [];
    const hops = site.hops + 1;
    const call = site.calls.at(-1);
    if (head.startsWith('var.')) {
      if (call === undefined || key !== '' || attribute !== undefined) return undefined;
      const calls = site.calls.slice(0, -1);
      const passed = tableOf(this.#callAt(this.#moduleAt(calls), call)['expressions'])[
        head.slice('var.'.length)
      ];
      return this.#follow(passed, name, { calls, key: /\[.*\]$/.exec(call)?.[0] ?? '', hops });
    }
    if (head.startsWith('module.')) {
      const calls = [...site.calls, head + key];
      const output = tableOf(tableOf(this.#moduleAt(calls)['outputs'])[attribute ?? '']);
      return this.#follow(output['expression'], name, { calls, key: '', hops });
    }
    const target = this.#instances.get([...site.calls, head + key].join('.'));
    if (target === undefined) return undefined;
    const computed = this.#providers.computedNames(target.type);
    const chosen = attribute ?? [name.replace(/.*_/, ''), 'arn', 'id'].find((one) => computed.includes(one));
    return (chosen && this.#providers.compute(target, chosen, this)) ?? undefined;
  }

  #moduleAt(calls: readonly string[]): Table {
    return calls.reduce(
      (module, call) => tableOf(this.#callAt(module, call)['module']),
      tableOf(this.#configuration['root_module']),
    );
  }

  #callAt(module: Table, call: string): Table {
    return tableOf(tableOf(module['module_calls'])[call.slice('module.'.length).replace(KEYS, '')]);
  }

  /** The arguments of a provider that are constants or variables. */
  #provider(resource: Table | undefined): Arguments {
    const providers = tableOf(this.#configuration['provider_config']);
    const key = readString(resource?.['provider_config_key']);
    const { expressions } = tableOf(providers[key] ?? providers[key.replace(/.*:/, '')]);
    const values = Object.entries(tableOf(expressions)).map(([name, expression]) => {
      const { constant_value, references } = tableOf(expression);
      const variable =
        listOf(references).length === 1
          ? this.#variables[readString(listOf(references)[0]).replace(/^var\./, '')]
          : undefined;
      return [name, constant_value ?? tableOf(variable)['value']];
    });
    return argumentsOf(fromPlain(Object.fromEntries(values)));
  }
}

function callsIn(module: string): string[] {
  return module.match(/module\.[\w-]+(\[("[^"]*"|\d+)\])?/g) ?? [];
}
