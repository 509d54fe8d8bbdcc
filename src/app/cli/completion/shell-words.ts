import type { Terminal } from '../terminal/output.ts';

type Quote = '' | "'" | '"';

/** A command line up to the cursor, without its quoting. */
interface TypedLine {
  /** The finished words, the command's name included. */
  readonly words: readonly string[];
  /** The word at the cursor, which may be empty. */
  readonly current: string;
  /** The quote that is open at the cursor. */
  readonly quote: Quote;
}

const VARIABLE = /^\$(?:([A-Za-z_]\w*)|\{([A-Za-z_]\w*)\})/;

/**
 * Splits a line as the shell would, but runs nothing: only exported variables and `~/` are expanded, so that `--token "$TOKEN"` works.
 * Fish differs from the others in that it has escapes inside single quotes.
 */
export function splitLine(line: string, environment: Terminal['environment'], isFish = false): TypedLine {
  const words: string[] = [];
  let word: string | undefined;
  let quote: Quote = '';
  const add = (text: string): void => void (word = (word ?? '') + text);
  for (let at = 0; at < line.length; at++) {
    const character = line.charAt(at);
    const next = line.charAt(at + 1);
    const variable = character === '$' && quote !== "'" ? VARIABLE.exec(line.slice(at)) : null;
    if (character === '\\' && isEscaped(next, quote, isFish)) {
      if (next !== '\n') add(next);
      at++;
    } else if (variable !== null) {
      add(environment[variable[1] ?? variable[2] ?? ''] ?? '');
      at += variable[0].length - 1;
    } else if (quote !== '') {
      if (character === quote) quote = '';
      else add(character);
    } else if (character === "'" || character === '"') {
      quote = character;
      add('');
    } else if (/[ \t\n]/.test(character)) {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else
      add(word === undefined && character === '~' && next === '/' ? (environment['HOME'] ?? '~') : character);
  }
  return { words, current: word ?? '', quote };
}

/** Whether a backslash before this character is an escape. At the end of the line it is the start of one. */
function isEscaped(character: string, quote: Quote, isFish: boolean): boolean {
  if (quote === "'") return isFish && "'\\".includes(character);
  return quote === '' || '"\\$`\n'.includes(character);
}

/** Bash inserts a completion as it is, so this writes `text` for the place where it goes: bare, or after an opening quote. */
export function quoteForBash(text: string, quote: Quote): string {
  if (quote === '') return text.replace(/[^\w.,/:=@%+\-\P{ASCII}]/gu, '\\$&');
  const inner =
    quote === "'" ? text.replaceAll("'", "'\\''") : text.replace(/["\\$`]/g, '\\$&').replaceAll('!', '"\\!"');
  // Readline takes a quote at the start for the opening one, and does not add the closing one after a quote.
  return `${inner.startsWith(quote) ? quote : ''}${inner}${inner.endsWith(quote) ? quote : ''}`;
}
