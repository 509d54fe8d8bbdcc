import { checkNesting, type ExpansionBudget } from '../../../../input/files/expansion.ts';
import { isTable, type Table } from '../../../../input/schemas/read.ts';
import { NotKnown, notKnown, orUnknown } from '../../../kit/not-known.ts';
import { INDEX, parseExpression, type Expression } from './expression.ts';
import { FUNCTIONS } from './functions.ts';
import { EitherObject, field, flagOf, listOf, numberOf, convertToString } from './values.ts';

/** ARM's own limit. */
const COPIES_MAX = 800;
const FROM_AZURE =
  /^(uniquestring|guid|newguid|utcnow|resourcegroup|subscription|tenant|environment|deployment|deployer|references?|list\w*)$/;

/** The indexes of the enclosing `copy` loops and the variables of lambdas, by name in lower case. A resource's own loop also has the empty name. */
export type Bindings = ReadonlyMap<string, unknown>;

/** The parameters and variables of one template. Values are computed when they are used, and an unknown one is NotKnown. */
export class Scope {
  readonly template: Table;
  readonly budget: ExpansionBudget;
  readonly #given: (name: string, declaration: unknown) => unknown;
  readonly #values = new Map<string, unknown>();
  /** Shared with nested templates, whose parameters are computed in this one. */
  readonly #nesting: { depth: number };

  /** `given` returns the value of a parameter, or undefined. */
  constructor(
    template: Table,
    given: (name: string, declaration: unknown) => unknown,
    outer: Scope | ExpansionBudget,
  ) {
    this.template = template;
    this.#given = given;
    this.budget = outer instanceof Scope ? outer.budget : outer;
    this.#nesting = outer instanceof Scope ? outer.#nesting : { depth: 0 };
  }

  /** Computes the expressions and `copy` loops in a part of the template. */
  value(written: unknown, bindings: Bindings): unknown {
    return this.#nested(() => {
      if (Array.isArray(written)) return written.map((item) => this.value(item, bindings));
      if (isTable(written))
        return Object.fromEntries(
          Object.entries(written).flatMap(([key, item]): [string, unknown][] =>
            key.toLowerCase() === 'copy' && Array.isArray(item)
              ? item.map((loop) => [convertToString(field(loop, 'name')), this.#loop(loop, bindings)])
              : [[convertToString(this.value(key, bindings)), this.value(item, bindings)]],
          ),
        );
      if (typeof written !== 'string' || !/^\[.*\]$/s.test(written)) return written;
      this.budget.spendChars(written.length);
      return written.startsWith('[[')
        ? written.slice(1)
        : this.#evaluate(parseExpression(written.slice(1, -1)), bindings);
    });
  }

  /** The bindings of each turn of a `copy` loop. Throws NotKnown. */
  turns(loop: unknown, bindings: Bindings, ...otherNames: readonly string[]): Bindings[] {
    const length = numberOf(this.value(field(loop, 'count'), bindings));
    if (length > COPIES_MAX) notKnown(`a copy loop has more than ${COPIES_MAX} turns`);
    const names = [convertToString(field(loop, 'name')).toLowerCase(), ...otherNames];
    this.budget.spend(Math.max(0, length) * (bindings.size + 1));
    return Array.from(
      { length },
      (_, index) => new Map([...bindings, ...names.map((name) => [`copy ${name}`, index] as const)]),
    );
  }

  #loop(loop: unknown, bindings: Bindings): unknown {
    return orUnknown(() => this.turns(loop, bindings).map((turn) => this.value(field(loop, 'input'), turn)));
  }

  #nested(compute: () => unknown): unknown {
    this.budget.spend(1);
    try {
      checkNesting(++this.#nesting.depth);
      return orUnknown(compute);
    } finally {
      this.#nesting.depth--;
    }
  }

  #evaluate(expression: Expression, bindings: Bindings): unknown {
    if (typeof expression !== 'object') return expression;
    return this.#nested(() => {
      const { name, items } = expression;
      const argument = (at: number): unknown =>
        items[at] === undefined ? undefined : this.#evaluate(items[at], bindings);
      if (name === 'if') return choose(argument);
      const referenced = name === 'reference' ? this.#written(argument(0), argument(2)) : undefined;
      if (referenced !== undefined) return referenced;
      if (name === 'parameters' || name === 'variables')
        return this.#named(name, convertToString(argument(0)));
      if (name === 'lambdavariables')
        return bindings.get(`lambda ${convertToString(argument(0)).toLowerCase()}`);
      if (/^(map|filter|toobject)$/.test(name))
        return this.#withLambdas(name, listOf(argument(0)), items.slice(1), bindings);
      const values = items.map((_, at) => argument(at));
      if (name === 'copyindex') {
        const loop = typeof values[0] === 'string' ? convertToString(values.shift()).toLowerCase() : '';
        return (
          numberOf(bindings.get(`copy ${loop}`) ?? notKnown('copyIndex() is outside its loop')) +
          numberOf(values[0] ?? 0)
        );
      }
      const call =
        FUNCTIONS.get(name) ??
        notKnown(
          FROM_AZURE.test(name)
            ? `the result of ${name}() is known only in Azure`
            : `the function ${name} is not supported`,
        );
      if (!/^(tryget|length|empty)$/.test(name) && name !== INDEX) this.budget.spendOn(values);
      const result = call(values, this.budget);
      if (name === 'range') this.budget.spendOn(result);
      return result;
    });
  }

  /** What `reference(NAME, VERSION, 'full')` returns for a resource that the template creates, as far as it is written there. */
  #written(symbolicName: unknown, form: unknown): Table | undefined {
    if (typeof symbolicName !== 'string' || typeof form !== 'string' || !/^full$/i.test(form))
      return undefined;
    const resource = field(field(this.template, 'resources'), symbolicName);
    if (!isTable(resource) || field(resource, 'existing') === true || field(resource, 'copy') !== undefined)
      return undefined;
    const fromAzure = new NotKnown('the result of reference() is known only in Azure');
    const written = ['sku', 'location', 'tags', 'kind'].map(
      (key) => [key, this.value(field(resource, key), new Map()) ?? fromAzure] as const,
    );
    return { ...Object.fromEntries(written), properties: fromAzure, identity: fromAzure };
  }

  #withLambdas(
    name: string,
    list: readonly unknown[],
    [first, second]: readonly Expression[],
    bindings: Bindings,
  ): unknown {
    const apply = (lambda: Expression | undefined, ...values: readonly unknown[]): unknown => {
      if (typeof lambda !== 'object' || lambda.name !== 'lambda') notKnown(`${name}() needs a lambda`);
      const own = lambda.items
        .slice(0, -1)
        .map((variable, at) => [`lambda ${convertToString(variable).toLowerCase()}`, values[at]] as const);
      this.budget.spend(bindings.size + 1);
      return this.#evaluate(lambda.items.at(-1) ?? '', new Map([...bindings, ...own]));
    };
    if (name === 'map') return list.map((item, at) => apply(first, item, at));
    if (name === 'filter') return list.filter((item, at) => flagOf(apply(first, item, at)));
    return Object.fromEntries(
      list.map((item) => [
        convertToString(apply(first, item)),
        second === undefined ? item : apply(second, item),
      ]),
    );
  }

  #named(section: 'parameters' | 'variables', name: string): unknown {
    const key = `${section} ${name.toLowerCase()}`;
    if (!this.#values.has(key)) {
      this.#values.set(key, new NotKnown(`${name} refers to itself`));
      this.#values.set(
        key,
        orUnknown(() => (section === 'parameters' ? this.#parameter(name) : this.#variable(name))),
      );
    }
    return this.#values.get(key);
  }

  #parameter(name: string): unknown {
    const declaration =
      field(field(this.template, 'parameters'), name) ?? notKnown(`the parameter ${name} is not declared`);
    const value = this.#given(name, declaration) ?? this.value(field(declaration, 'defaultValue'), new Map());
    if (value !== undefined || field(declaration, 'nullable') === true) return value ?? null;
    notKnown(
      `the parameter ${name} has no value. Give it with --parameter ${name}=VALUE or in a parameters file`,
    );
  }

  #variable(name: string): unknown {
    const variables = field(this.template, 'variables');
    const loops = field(variables, 'copy');
    const loop: unknown = Array.isArray(loops)
      ? loops.find((one) => convertToString(field(one, 'name')).toLowerCase() === name.toLowerCase())
      : undefined;
    const value =
      loop === undefined ? this.value(field(variables, name), new Map()) : this.#loop(loop, new Map());
    return value === undefined ? notKnown(`the variable ${name} is not declared`) : value;
  }
}

/** The function `if`. */
function choose(argument: (at: number) => unknown): unknown {
  const flag = orUnknown(() => flagOf(argument(0)));
  if (!(flag instanceof NotKnown)) return argument(flag ? 1 : 2);
  const results = [argument(1), argument(2)];
  const objects = results.filter((one): one is Table => isTable(one) && !(one instanceof NotKnown));
  return objects.length === results.length ? new EitherObject(flag, objects) : flag;
}
