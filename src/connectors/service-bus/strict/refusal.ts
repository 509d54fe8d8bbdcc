import { ServiceBusError, type Condition } from '../errors.js';

/** Makes the error that strict mode throws. */
export function refusal(condition: Condition): (problem: string) => Error {
  return (problem) => new ServiceBusError(condition, problem);
}
