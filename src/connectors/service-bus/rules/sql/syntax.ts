/** The syntax trees of filters and actions. */
import type { LikePattern } from '../../../../base/like.ts';
import type { Arithmetic, Comparison } from './operators.ts';
import type { Value } from './values.ts';

export interface Property {
  readonly kind: 'property';
  readonly isSystem: boolean;
  readonly name: string;
  /** The name in lower case. */
  readonly key: string;
}

export type Scalar =
  | Property
  | { readonly kind: 'constant'; readonly value: Value }
  | { readonly kind: 'newid' }
  | { readonly kind: 'lookup'; readonly name: Scalar }
  | { readonly kind: 'sign'; readonly operator: '+' | '-'; readonly operand: Scalar }
  | {
      readonly kind: 'arithmetic';
      readonly operator: Arithmetic;
      readonly left: Scalar;
      readonly right: Scalar;
    };

export type Test =
  | { readonly kind: 'compare'; readonly operator: Comparison; readonly left: Scalar; readonly right: Scalar }
  | { readonly kind: 'in'; readonly left: Scalar; readonly items: readonly Scalar[] }
  | {
      readonly kind: 'like';
      readonly left: Scalar;
      readonly pattern: Scalar;
      readonly escape: Scalar;
      /** Present if the pattern and the escape character are constants. */
      readonly compiled: LikePattern | undefined;
    }
  | { readonly kind: 'null' | 'exists'; readonly left: Property }
  | { readonly kind: 'not'; readonly operand: Predicate }
  | { readonly kind: 'and' | 'or'; readonly operands: readonly Predicate[] };

/** `source` is the predicate as the rule's author wrote it. */
export type Predicate = Test & { readonly source: string };

export type Statement =
  | { readonly kind: 'set'; readonly target: Property; readonly value: Scalar }
  | { readonly kind: 'remove'; readonly target: Property };
