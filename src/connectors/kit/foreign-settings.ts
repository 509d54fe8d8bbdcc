import type { Environment } from '../../input/files/variables.ts';

/** A setting's value that comes from the variables of another product. */
export interface ForeignValue {
  /** The setting's key. */
  readonly key: string;
  /** The variable that it comes from. */
  readonly variable: string;
  /** In any form that a configuration file may have. If the setting refuses it, it is left out with a warning. */
  readonly value: unknown;
}

export interface ForeignSettings {
  readonly values: readonly ForeignValue[];
  /** One line for each variable that would change the other product's behaviour and has no effect here. */
  readonly warnings: readonly string[];
}

/** `given` returns the text that the user has set for a key of Polymq's own, or ''. A reader never throws for a bad value. */
export type ForeignReader = (environment: Environment, given: (key: string) => string) => ForeignSettings;
