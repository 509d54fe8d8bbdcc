import { callFunction } from './functions/index.ts';
import { render } from './functions/encodings.ts';
import type { Instance } from './block.ts';
import type { Evaluator } from './evaluator.ts';
import { isList, listOf, mapOf, convertToString, type Value } from './values.ts';

type Attribute = (argument: (name: string) => Value, evaluator: Evaluator, address: string) => Value;

/** The attributes that Terraform's utility providers compute from their arguments and from local files. */
const ATTRIBUTES: ReadonlyMap<string, Attribute> = new Map(
  Object.entries<Attribute>({
    'data.template_file.rendered': (argument, evaluator, address) => {
      const variables = argument('vars') ?? [];
      // Terraform 0.11 wrote a map as a block. The provider makes every value a string.
      const entries = (isList(variables) ? listOf(variables) : [variables])
        .flatMap((one) => [...mapOf(one)])
        .map(([name, value]) => [name, callFunction('tostring', [value], evaluator)] as const);
      return convertToString(
        render(address, convertToString(argument('template')), new Map(entries), evaluator),
      );
    },
    'data.local_file.content': (argument, evaluator) =>
      callFunction('file', [argument('filename')], evaluator),
    'data.null_data_source.outputs': (argument) => argument('inputs'),
    'terraform_data.output': (argument) => argument('input'),
  }),
);

/** Null if it is no such attribute. Throws NotKnown or EvaluationError. */
export function localData(
  { type, address, arguments: given }: Instance,
  name: string,
  evaluator: Evaluator,
): Value {
  return ATTRIBUTES.get(`${type}.${name}`)?.((argument) => given.get(argument), evaluator, address) ?? null;
}
