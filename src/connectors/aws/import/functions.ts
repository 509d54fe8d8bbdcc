import { asNumber, asText } from '../../../input/files/scalars.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { CONCURRENCY_MAX, TIMEOUT_SECONDS_MAX } from '../config/triggers-schema.ts';
import { listOf, tableOf, Unresolved, type Intrinsics } from './intrinsics.ts';
import type { FunctionDefinition } from './planned-functions.ts';

export const SAM_FUNCTION = 'AWS::Serverless::Function';
export const LAMBDA_FUNCTION = 'AWS::Lambda::Function';

/** The timeout of a function that names none, in CloudFormation and in SAM. */
const DEFAULT_TIMEOUT_SECONDS = 3;
/** Properties that say what happens after an asynchronous invocation, such as one from SNS, has failed. */
const ASYNC_PROPERTIES = ['DeadLetterQueue', 'DeadLetterConfig', 'EventInvokeConfig'];

/** Reads the settings of a template's function that affect deliveries. SAM's `Globals` apply to SAM's functions only. */
export function readFunction(
  id: string,
  resource: Table,
  template: Table,
  intrinsics: Intrinsics,
): FunctionDefinition {
  const skipped: [place: string, reason: string][] = [];
  const attempt = (property: string, compute: () => unknown): unknown => {
    try {
      return compute();
    } catch (error) {
      if (!(error instanceof Unresolved)) throw error;
      skipped.push([`${id}.${property}`, error.message]);
      return null;
    }
  };
  const own = tableOf(attempt('Properties', () => intrinsics.branch(resource['Properties'])));
  const properties = { ...globalsOf(resource, template), ...own };
  const whole = (property: string, min: number, max: number, fallback?: number): number | undefined => {
    const value = attempt(property, () => intrinsics.value(properties[property] ?? undefined));
    if (value === undefined || value === null) return value === undefined ? fallback : undefined;
    const number = asNumber(value) ?? NaN;
    if (Number.isInteger(number) && number >= min && number <= max) return number;
    skipped.push([`${id}.${property}`, `it must be a whole number from ${min} to ${max}`]);
    return undefined;
  };
  const timeout = whole('Timeout', 1, TIMEOUT_SECONDS_MAX, DEFAULT_TIMEOUT_SECONDS);
  const concurrency = whole('ReservedConcurrentExecutions', 0, CONCURRENCY_MAX);
  const asyncPlaces = ASYNC_PROPERTIES.filter((key) => intrinsics.mayBeSet(properties[key])).map(
    (key) => `${id}.${key}`,
  );
  return { timeout, concurrency, skipped, asyncPlaces };
}

function globalsOf({ Type, IgnoreGlobals }: Table, { Globals }: Table): Table {
  const ignored = listOf(IgnoreGlobals).map(asText);
  if (asText(Type) !== SAM_FUNCTION || ignored.includes('*')) return {};
  const globals = Object.entries(tableOf(tableOf(Globals)['Function']));
  return Object.fromEntries(globals.filter(([key]) => !ignored.includes(key)));
}
