import { describeError } from '../../core/errors.ts';

/**
 * One declaration of the configuration, ready to be applied. Its owner only lists it. The host decides whether it is applied to the store or
 * to a copy, and whether a failure stops the start or is skipped (ADR-0102).
 */
export interface DeclarationStep {
  /** Where it is written, for error messages: `connectors.aws.queues[0] (orders)`. */
  readonly place: string;
  /** The file that `apply` reads. */
  readonly file?: string | undefined;
  /** It is applied once the connector's ports are open and its background work has begun. */
  readonly needsPorts?: true;
  /** Rejects with the reason. It may be called again after a failure, and after later steps. */
  apply(): Promise<unknown>;
}

/** Applies the steps in order, and decides what a failure does. */
export type ApplyDeclarations = (steps: readonly DeclarationStep[]) => Promise<void>;

/** Rejects with an Error that names the place of the first declaration that fails. */
export const applyOrFail: ApplyDeclarations = async (steps) => {
  for (const step of steps) {
    try {
      await step.apply();
    } catch (error) {
      throw new Error(`${step.place}: ${describeError(error)}`, { cause: error });
    }
  }
};
