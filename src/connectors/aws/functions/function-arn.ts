import type { AwsConfig } from '../config/config.ts';

/** The SNS subscription protocol that invokes a function. */
export const LAMBDA = 'lambda';

const FUNCTION_ARN = /^arn:[^:]+:lambda:[^:]*:[^:]*:function:([\w-]{1,140})(?::[\w$-]{1,128})?$/;

export function functionArn({ region, accountId }: AwsConfig, name: string): string {
  return `arn:aws:lambda:${region}:${accountId}:function:${name}`;
}

/** The function that an ARN names, in whatever region, account, version or alias. Undefined for other text. */
export function functionNameOfArn(arn: string): string | undefined {
  return FUNCTION_ARN.exec(arn)?.[1];
}
