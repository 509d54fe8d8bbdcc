/** What the stand-ins for Kafka's commands share. */
import { parseArgs, type ParseArgsConfig } from 'node:util';
import { errorName } from '../wire/errors.ts';
import type { ToolClient } from './client.ts';

export const TEXT = { type: 'string' } as const;
export const TEXTS = { type: 'string', multiple: true } as const;
export const FLAG = { type: 'boolean' } as const;
export const CONNECTION = { 'bootstrap-server': { ...TEXT, short: 'b' }, 'command-config': TEXT } as const;

export interface ToolContext {
  readonly connect: (
    options: { readonly [Name in keyof typeof CONNECTION]?: string | undefined },
    waitMs?: number,
  ) => Promise<ToolClient>;
  readonly print: (line: string) => void;
}

/** Like `parseArgs`, which keeps only the last value of an option. Kafka's tools refuse a second value, and so does this function. */
export function parseOptions<Config extends ParseArgsConfig>(
  config: Config,
): ReturnType<typeof parseArgs<Config>> {
  const { args = [], options = {}, allowPositionals = false } = config;
  const given = new Map<string, string | undefined>();
  for (const token of parseArgs({ args, options, allowPositionals, tokens: true }).tokens) {
    if (token.kind !== 'option' || options[token.name]?.multiple === true) continue;
    if (given.getOrInsert(token.name, token.value) !== token.value)
      throw new Error(`--${token.name} is given twice with different values. Keep one of them`);
  }
  return parseArgs(config);
}

export function actionOf<Action extends string>(
  options: { readonly [Name in Action]?: boolean | undefined },
  actions: readonly Action[],
): Action {
  const [action, ...others] = actions.filter((one) => options[one]);
  if (action === undefined || others.length > 0)
    throw new Error(`Give exactly one of --${actions.join(', --')}`);
  return action;
}

/** Throws the first error among the results of a request. */
export function check(
  results: readonly { readonly errorCode: number; readonly errorMessage?: string | null }[],
): void {
  const failed = results.find(({ errorCode }) => errorCode !== 0);
  if (failed !== undefined) throw new Error(`${errorName(failed.errorCode)}: ${failed.errorMessage ?? ''}`);
}
