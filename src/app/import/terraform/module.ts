import { resolve } from 'node:path';
import { NotKnown, notKnown, orUnknown } from '../../../connectors/kit/not-known.ts';
import { argumentsOf, type Arguments, type Instance, type Reporting } from './block.ts';
import { BodyArguments, eachOf, Memo } from './body-arguments.ts';
import { placeOf, scopeWith, type Evaluator, type Scope } from './evaluator.ts';
import { localData } from './local-data.ts';
import type { Definitions } from './module-files.ts';
import type { Providers } from './providers.ts';
import type { Expression } from './syntax/expression.ts';
import type { Attribute, Block } from './syntax/outline.ts';
import { conform } from './types.ts';
import { deployedValue, stepTo } from './unknowns.ts';
import {
  Deferred,
  entriesOf,
  EvaluationError,
  fail,
  isList,
  known,
  listOf,
  mapOf,
  numberOf,
  convertToString,
  ValueSet,
  type Value,
} from './values.ts';

/** The steps that an instance of a resource or a module costs. */
const INSTANCE_STEPS = 30;

export interface ModuleSource extends Definitions {
  /** Relative to the root module. */
  readonly path: string;
  /** The names of the calls that lead to it, joined by dots. */
  readonly key: string;
  /** The variables that a connector's stand-in uses. Undefined for a real module. */
  readonly standInVariables?: ReadonlySet<string>;
}

/** What the modules of a configuration share. */
export interface Shared extends Reporting {
  readonly evaluator: Evaluator;
  readonly providers: Providers;
  /** The value that the user gives a variable of the root module. */
  rootVariable(name: string, type: Expression | undefined): Attribute | undefined;
  /** Throws NotKnown if the module cannot be followed. */
  sourceOf(call: Block, caller: ModuleSource): ModuleSource;
}

interface Call {
  readonly caller: Module;
  readonly block: Block;
  readonly scope: Scope;
  readonly address: string;
}

/** One instance of a block that may have `count` or `for_each`. */
interface Repetition {
  readonly key: string | number | undefined;
  readonly address: string;
  readonly scope: Scope;
}

/** An instance of a module. Everything in it is computed on first use, so what no messaging resource needs is never evaluated. */
export class Module {
  readonly source: ModuleSource;
  /** The start of the addresses in it. */
  readonly prefix: string;
  readonly #shared: Shared;
  readonly #call: Call | undefined;
  readonly #values = new Memo();
  readonly #instances = new Map<string, Instance>();
  readonly #children = new Map<string, Module>();
  readonly #scope: Scope = (name) => this.#resolve(name);

  constructor(source: ModuleSource, shared: Shared, call?: Call) {
    this.source = source;
    this.prefix = call === undefined ? '' : `${call.address}.`;
    this.#shared = shared;
    this.#call = call;
  }

  /** Throws NotKnown. */
  instances(address: string, block: Block): Instance[] {
    return this.#repetitions(address, block).map((one) => this.#instance(block, one));
  }

  /** Throws NotKnown. */
  children(address: string, block: Block): Module[] {
    return this.#repetitions(address, block).map((one) => this.#child(block, one));
  }

  /** The arguments of a block whose `count` or `for_each` is unknown. */
  unrepeated(block: Block): Arguments {
    const item = new NotKnown('the instance is not known');
    const scope = scopeWith(scopeWith(this.#scope, 'each', item), 'count', item);
    return new BodyArguments(block, scope, this.#shared.evaluator);
  }

  #resolve(name: string): Value {
    const members = (get: (member: string) => Value): Deferred =>
      new Deferred(() => fail(`${name} is not a value`), get);
    const { options } = this.#shared.providers;
    if (name === 'path')
      return new Map([
        ['module', this.source.path],
        ['root', '.'],
        ['cwd', resolve(this.#shared.evaluator.folder).replaceAll('\\', '/')],
      ]);
    if (name === 'terraform' || name === 'tofu') {
      const workspace = options.stage ?? options.environment['TF_WORKSPACE'] ?? 'default';
      // `env` is the workspace up to Terraform 0.11. An import stands for an apply.
      return new Map(Object.entries({ workspace, env: workspace, applying: true }));
    }
    if (name === 'resource' || name === 'data' || name === 'ephemeral') {
      const prefix = name === 'resource' ? '' : `${name}.`;
      return members((type) => members((label) => this.#named(`${prefix}${type}.${label}`)));
    }
    return members((member) => this.#named(`${name}.${member}`));
  }

  #named(address: string): Value {
    return this.#values.get(address, () => {
      const name = address.slice(address.indexOf('.') + 1);
      const local = address.startsWith('local.') ? this.source.locals.get(name) : undefined;
      if (local !== undefined) return this.#shared.evaluator.attribute(local, this.#scope);
      const block = this.source.blocks.get(address);
      if (address.startsWith('var.')) return this.#variable(name, block);
      if (block === undefined) notKnown(`${this.prefix}${address} is not defined`);
      const repetitions = this.#repetitions(address, block);
      const objectOf = (one: Repetition): Value =>
        block.type === 'module' ? this.#outputs(block, one) : this.#object(block, one);
      if (block.attributes.has('for_each'))
        return new Map(repetitions.map((one) => [String(one.key), objectOf(one)]));
      return block.attributes.has('count')
        ? repetitions.map(objectOf)
        : (repetitions.map(objectOf)[0] ?? null);
    });
  }

  #variable(name: string, block: Block | undefined): Value {
    const { evaluator } = this.#shared;
    const call = this.#call;
    const type = block?.attributes.get('type')?.expression();
    const valueOf = (attribute: Attribute, scope: Scope): Value =>
      evaluator.attribute(attribute, scope, (value) => conform(value, type, evaluator));
    const given =
      call === undefined ? this.#shared.rootVariable(name, type) : call.block.attributes.get(name);
    const value =
      given &&
      valueOf(given, call?.scope ?? (() => fail('the value of a variable cannot refer to anything')));
    const nullable = block?.attributes.get('nullable');
    if (
      value !== undefined &&
      (value !== null || nullable === undefined || evaluator.attribute(nullable, this.#scope) !== false)
    )
      return value;
    const fallback = block?.attributes.get('default');
    if (fallback !== undefined) return valueOf(fallback, this.#scope);
    if (this.source.standInVariables !== undefined) return null;
    const problem =
      block === undefined ? `var.${name} is not defined` : `var.${name} (${placeOf(block)}) has no value`;
    notKnown(
      call === undefined
        ? `${problem}. Give it with --parameter ${name}=VALUE or in a .tfvars file`
        : `${problem} in ${call.address}`,
      call === undefined ? [name] : [],
    );
  }

  #repetitions(address: string, { attributes }: Block): Repetition[] {
    const { evaluator, budget } = this.#shared;
    const [count, forEach] = [attributes.get('count'), attributes.get('for_each')];
    const attribute = forEach ?? count;
    if (attribute === undefined)
      return [{ key: undefined, address: this.prefix + address, scope: this.#scope }];
    const items = this.#values.get(`the ${forEach ? 'for_each' : 'count'} of ${address}`, () =>
      evaluator.attribute(attribute, this.#scope, (value) => {
        if (forEach !== undefined) {
          if (isList(value) && !(value instanceof ValueSet) && listOf(value).length > 0)
            fail('for_each needs a map or a set');
          budget.spend(entriesOf(value).length * INSTANCE_STEPS);
          return entriesOf(value).map(([key, item]) => eachOf(convertToString(key), item));
        }
        // Terraform 0.11 took true and false.
        const length = typeof value === 'boolean' ? Number(value) : numberOf(value);
        if (!Number.isInteger(length) || length < 0) fail('count must be a whole number');
        budget.spend(length * INSTANCE_STEPS);
        return Array.from({ length }, (_, index) => new Map([['index', index]]));
      }),
    );
    return listOf(known(items)).map((item, index) => {
      const key = forEach === undefined ? index : convertToString(mapOf(item).get('key'));
      const scope = scopeWith(this.#scope, forEach === undefined ? 'count' : 'each', item);
      return { key, address: `${this.prefix}${address}[${JSON.stringify(key)}]`, scope };
    });
  }

  #instance(block: Block, { address, scope }: Repetition): Instance {
    const [type = ''] = block.labels;
    const instance = this.#instances.get(address) ?? {
      type: block.type === 'resource' ? type : `${block.type}.${type}`,
      address,
      arguments: new BodyArguments(block, scope, this.#shared.evaluator),
      provider: () =>
        this.#provider(
          referenceIn(block.attributes.get('provider')?.expression()) ?? type.replace(/_.*/, ''),
        ),
    };
    if (!this.#instances.has(address)) this.#shared.budget.spend(INSTANCE_STEPS);
    this.#instances.set(address, instance);
    return instance;
  }

  #provider(name: string): Arguments {
    const block = this.source.blocks.get(`provider.${name}`);
    if (block !== undefined && block.attributes.size > Number(block.attributes.has('alias')))
      return new BodyArguments(block, this.#scope, this.#shared.evaluator);
    if (this.#call === undefined)
      return block === undefined
        ? argumentsOf(new Map())
        : new BodyArguments(block, this.#scope, this.#shared.evaluator);
    const passed = this.#call.block.attributes.get('providers')?.expression();
    const entry =
      passed?.kind === 'object' ? passed.entries.find(([key]) => referenceIn(key) === name) : undefined;
    return this.#call.caller.#provider(referenceIn(entry?.[1]) ?? name);
  }

  #object(block: Block, repetition: Repetition): Deferred {
    const { providers } = this.#shared;
    const instance = this.#instance(block, repetition);
    const get = (name: string): Value => {
      const reference = `${instance.address}.${name}`;
      return this.#values.get(
        reference,
        () =>
          providers.options.parameters.get(reference) ??
          providers.compute(instance, name, this.#shared) ??
          this.#localData(instance, name) ??
          this.#written(instance.arguments, name, reference),
      );
    };
    return new Deferred(
      () => new Set([...instance.arguments.names(), ...providers.computedNames(instance.type), 'id']),
      get,
    );
  }

  #localData(instance: Instance, name: string): Value {
    try {
      return localData(instance, name, this.#shared.evaluator);
    } catch (error) {
      if (!(error instanceof EvaluationError)) throw error;
      return new NotKnown(`${instance.address}: ${error.message}`);
    }
  }

  /** The provider fills in what is not written, also in nested blocks. */
  #written(given: Arguments, name: string, reference: string): Value {
    const { parameters } = this.#shared.providers.options;
    const objectOf = (block: Arguments, index: number | string): Deferred =>
      new Deferred(
        () => block.names(),
        (key) => {
          const inner = reference + stepTo(index) + stepTo(key);
          return parameters.get(inner) ?? this.#written(block, key, inner);
        },
      );
    const blocks = given.blocks?.(name);
    if (blocks?.[0]?.label !== undefined)
      return new Map(blocks.map((block) => [block.label ?? '', objectOf(block, block.label ?? '')]));
    return (
      blocks?.map(objectOf) ??
      given.get(name) ??
      deployedValue(reference, 'is known only to Terraform', parameters)
    );
  }

  #child(block: Block, { address, scope }: Repetition): Module {
    let child = this.#children.get(address);
    if (child !== undefined) return child;
    const source = this.#shared.sourceOf(block, this.source);
    this.#shared.budget.spend(INSTANCE_STEPS + source.blocks.size);
    child = new Module(source, this.#shared, { caller: this, block, scope, address });
    this.#children.set(address, child);
    return child;
  }

  #outputs(block: Block, repetition: Repetition): Deferred {
    const child = (): Module => this.#child(block, repetition);
    let followed: Module | NotKnown | undefined;
    const names = (): string[] =>
      [...child().source.blocks.values()].flatMap(({ type, labels }) => (type === 'output' ? labels : []));
    return new Deferred(names, (name) => {
      const reference = `${repetition.address}.${name}`;
      const { parameters } = this.#shared.providers.options;
      const given = parameters.get(reference);
      if (given !== undefined) return given;
      const module = (followed ??= orUnknown(child));
      if (module instanceof NotKnown)
        return deployedValue(reference, 'is an output of a module that is not followed', parameters);
      const output = module.source.blocks.get(`output.${name}`)?.attributes.get('value');
      if (output !== undefined)
        return this.#values.get(reference, () => this.#shared.evaluator.attribute(output, module.#scope));
      // A stand-in lacks some outputs of its module. In a real module it is an error, which `try` catches.
      if (module.source.standInVariables === undefined) fail(`${repetition.address} has no output ${name}`);
      return deployedValue(reference, "is not among the module's known outputs", parameters);
    });
  }
}

/** The text of a reference such as `aws.east`. */
function referenceIn(expression: Expression | undefined): string | undefined {
  if (expression?.kind === 'index') return `${referenceIn(expression.of)}.${referenceIn(expression.key)}`;
  if (expression?.kind === 'literal') return String(expression.value);
  return expression?.kind === 'name' ? expression.name : undefined;
}
