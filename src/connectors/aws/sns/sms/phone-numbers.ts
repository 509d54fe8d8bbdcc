import { invalidSnsParameter } from '../../shared/errors.ts';
import { optionalText, type Input } from '../../shared/calls/input.ts';
import { NO_REGION } from '../../config/namespace-schema.ts';
import { keyOf } from '../../shared/namespaces.ts';
import type { AwsContext } from '../../shared/context.ts';

/** A phone number that has opted out, keyed by `phoneKey`. */
export const OPT_OUT_KIND = 'aws.sms-opt-out';

type Services = Pick<AwsContext, 'broker' | 'config'>;

/** Whether the text is in the E.164 format. */
export function isPhoneNumber(text: string): boolean {
  return /^\+?[1-9]\d{1,14}$/.test(text);
}

/** A subscription's number may have one `-`, `.` or `/` between digits. */
export function withoutSeparators(number: string): string {
  return number.replace(/(?<=\d)[-./](?=\d)/g, '');
}

/** Throws InvalidParameter. */
export function phoneNumberOf(input: Input, name: string): string {
  const number = optionalText(input, name) ?? '';
  if (!isPhoneNumber(number)) throw invalidSnsParameter('PhoneNumber Reason: input incorrectly formatted');
  return number;
}

/** The registry key of a number, which is the same for all its spellings and in all regions of an account. */
export function phoneKey({ config }: Services, number: string): string {
  return keyOf(config, `+${withoutSeparators(number).replace('+', '')}`, { region: NO_REGION });
}

export function isOptedOut(services: Services, number: string): boolean {
  return services.broker.registry.get(OPT_OUT_KIND, phoneKey(services, number)) !== undefined;
}
