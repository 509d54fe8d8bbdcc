import { ServiceBusError, type Condition } from '../errors.ts';

/** Makes the error that strict mode throws. */
export function refusal(condition: Condition): (problem: string) => Error {
  return (problem) => new ServiceBusError(condition, problem);
}
