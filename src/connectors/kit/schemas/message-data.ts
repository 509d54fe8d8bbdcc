import { isUtf8 } from 'node:buffer';
import { parseBodyJson, TooComplex } from '../../../base/body-json.ts';
import { StepBudget } from '../../../base/step-budget.ts';
import { SCHEMA_LIMITS } from './limits.ts';
import { problemOf, SchemaError } from './schema-error.ts';

/** The budget for validating this many bytes of messages against all candidate revisions. */
export function validationBudget(bytes: number): StepBudget {
  return new StepBudget(SCHEMA_LIMITS.validationSteps + bytes * SCHEMA_LIMITS.validationStepsPerByte);
}

/** The data of one message during validation. Its JSON is parsed once, however many revisions are tried. */
export class MessageData {
  readonly bytes: Uint8Array;
  readonly budget: StepBudget;
  #json: { readonly text: string; readonly value: unknown } | SchemaError | undefined;

  constructor(bytes: Uint8Array, budget = validationBudget(bytes.length)) {
    this.bytes = bytes;
    this.budget = budget;
  }

  /** Throws `SchemaError` if the data is not JSON. */
  json(): { readonly text: string; readonly value: unknown } {
    this.#json ??= parse(this.bytes);
    if (this.#json instanceof SchemaError) throw this.#json;
    return this.#json;
  }
}

function parse(bytes: Uint8Array): { readonly text: string; readonly value: unknown } | SchemaError {
  if (!isUtf8(bytes)) return new SchemaError('the data is not valid UTF-8');
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString();
  try {
    const value = parseBodyJson(text);
    return value instanceof TooComplex ? new SchemaError(`the data ${value.reason}`) : { text, value };
  } catch (error) {
    return new SchemaError(`the data is not valid JSON: ${problemOf(error)}`);
  }
}
