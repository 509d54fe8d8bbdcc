import { readFileSync } from 'node:fs';
import { format, type FormatConfig } from 'oxfmt';

const STYLE = JSON.parse(readFileSync(new URL('../.oxfmtrc.json', import.meta.url), 'utf8')) as FormatConfig;

/** The text as `npm run format` would leave it in this file. */
export async function formatted(file: string, text: string): Promise<string> {
  const { code, errors } = await format(file, text, STYLE);
  if (errors.length > 0)
    throw new Error(`Cannot format ${file}: ${errors.map((one) => one.message).join('; ')}`);
  return code;
}
