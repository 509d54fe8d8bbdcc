import { notKnown } from '../../../../connectors/kit/not-known.ts';
import { allStructural, asUniform, kindOf, withKind } from '../collection-kinds.ts';
import type { Evaluator } from '../evaluator.ts';
import { isList, listOf, type Value, type ValueMap } from '../values.ts';
import { COLLECTION_FUNCTIONS } from './collections.ts';
import { ENCODING_FUNCTIONS } from './encodings.ts';
import { SCALAR_FUNCTIONS } from './scalars.ts';

/** An argument can be NotKnown, and is undefined if it is missing. The conversions in `values.ts` throw for both. */
export type Functions = Readonly<Record<string, (values: readonly Value[], evaluator: Evaluator) => Value>>;

const FUNCTIONS = new Map(
  Object.entries({ ...COLLECTION_FUNCTIONS, ...SCALAR_FUNCTIONS, ...ENCODING_FUNCTIONS }),
);
/** Their work does not grow with the size of a collection. */
const CONSTANT_TIME = /^(lookup|element|length)$/;
const CHANGING = /^(timestamp|plantimestamp|uuid|bcrypt)$/;
/** These return a list or a map. */
const UNIFORM =
  /^(chunklist|compact|csvdecode|distinct|formatlist|list|map|matchkeys|range|regexall|sort|split|tolist|tomap|transpose)$/;
/** These return a tuple or an object if all their arguments are such. */
const KEEPING_KIND = /^(concat|keys|merge|reverse|slice|values)$/;

/** Notes whether a function's result is a list or a tuple, where that is certain. */
function typed(name: string, values: readonly Value[], result: Value, { budget }: Evaluator): Value {
  if (!Array.isArray(result) && !(result instanceof Map)) return result;
  const collection = result as readonly Value[] | ValueMap;
  if (UNIFORM.test(name)) return asUniform(collection, budget);
  if (/^(json|yaml)decode$/.test(name)) return allStructural(collection);
  if (name === 'flatten') return withKind('structural', collection);
  if (!KEEPING_KIND.test(name)) return collection;
  const kinds = new Set(values.filter((value) => typeof value === 'object').map(kindOf));
  if (kinds.size > 1)
    return name === 'concat' && kinds.has('structural') ? withKind('structural', collection) : collection;
  // Maps whose items have different types are merged into an object.
  if (kinds.has('uniform')) return name === 'merge' ? collection : asUniform(collection, budget);
  return withKind([...kinds][0], collection);
}

export function callFunction(name: string, values: readonly Value[], evaluator: Evaluator): Value {
  const call =
    FUNCTIONS.get(name.replace(/^core::/, '')) ??
    notKnown(
      CHANGING.test(name) ? `${name}() changes with every run` : `the function ${name} is not supported`,
    );
  const spendOn = (value: Value): void => {
    if (typeof value === 'string') evaluator.budget.spendChars(value.length);
    else if (!CONSTANT_TIME.test(name))
      evaluator.budget.spend(isList(value) ? listOf(value).length : value instanceof Map ? value.size : 1);
  };
  values.forEach(spendOn);
  const result = call(values, evaluator);
  spendOn(result);
  return typed(name, values, result, evaluator);
}
