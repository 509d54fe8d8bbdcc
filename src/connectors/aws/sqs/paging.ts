import { invalidValue } from '../shared/errors.ts';
import { optionalInteger, optionalText, type Input } from '../shared/calls/input.ts';

const RESULTS_MAX = 1_000;

/** MaxResults (1–1000) and NextToken of a listing. */
export function readPaging(input: Input): {
  readonly token: string | undefined;
  readonly max: number;
  readonly asked: boolean;
} {
  const max = optionalInteger(input, 'MaxResults');
  if (max !== undefined && (max < 1 || max > RESULTS_MAX)) {
    throw invalidValue(String(max), 'MaxResults', `MaxResults must be >= 1 and <= ${RESULTS_MAX}.`);
  }
  return { token: optionalText(input, 'NextToken'), max: max ?? RESULTS_MAX, asked: max !== undefined };
}
