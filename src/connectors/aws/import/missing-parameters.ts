import { asText } from '../../../input/files/scalars.js';
import { callOf, listOf, tableOf, Unresolved } from './intrinsics.js';
import type { Stack } from './stack.js';

/** The parameters without a value that parts of a template need. Computing a value stops at the first of them. */
export function missingParameters({ intrinsics, source }: Stack, parts: readonly unknown[]): string[] {
  const names = new Set<string>();
  /** A set, so that each condition, and each value that YAML's aliases repeat, is visited once. */
  const waiting = new Set(parts);
  const attempt = <T>(compute: () => T): T | undefined => {
    try {
      return compute();
    } catch (error) {
      if (!(error instanceof Unresolved)) throw error;
      if (error.parameter !== undefined) names.add(error.parameter);
      return undefined;
    }
  };
  const partsOf = (written: unknown): readonly unknown[] => {
    const [name, argument] = callOf(written) ?? [];
    const [first, yes, no] = listOf(argument);
    const { Condition = name === 'If' || name === 'Condition' ? first : undefined } = tableOf(written);
    const condition = tableOf(source.template['Conditions'])[asText(Condition) ?? ''];
    const isTrue = condition === undefined ? undefined : attempt(() => intrinsics.condition(Condition));
    if (name === 'If') return isTrue === undefined ? [condition, yes, no] : [isTrue ? yes : no];
    // A resource that is not created needs nothing.
    if (isTrue === false) return [];
    if (name === 'Ref' || name === 'ImportValue') attempt(() => intrinsics.value(written));
    const variables = name === 'Sub' ? (asText(first)?.match(/(?<=\$\{)\w+(?=\})/g) ?? []) : [];
    return [
      condition,
      ...variables.filter((one) => !Object.hasOwn(tableOf(yes), one)).map((Ref) => ({ Ref })),
      ...(Array.isArray(written) ? listOf(written) : Object.values(tableOf(written))),
    ];
  };
  for (const written of waiting) for (const part of partsOf(written)) waiting.add(part);
  return [...names];
}
