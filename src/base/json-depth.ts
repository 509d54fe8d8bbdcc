import { tryParseObject } from './json.ts';

/** Levels of nesting in a JSON document from a client. Recursive code, such as `JSON.stringify`, is safe within it. */
export const JSON_DEPTH_MAX = 256;

/** Whether JSON text nests arrays and objects deeper than `JSON_DEPTH_MAX`. One pass, without parsing. */
export function isJsonTooDeep(text: string): boolean {
  let depth = 0;
  let inString = false;
  for (let i = 0; i < text.length; i++) {
    const char = text[i];
    if (char === '"') inString = !inString;
    else if (inString) i += char === '\\' ? 1 : 0;
    else if (char === ']' || char === '}') depth--;
    else if ((char === '[' || char === '{') && ++depth > JSON_DEPTH_MAX) return true;
  }
  return false;
}

/** Like `tryParseObject`, but also undefined when the text is nested too deeply. */
export function tryParseBoundedObject(text: string): Record<string, unknown> | undefined {
  return isJsonTooDeep(text) ? undefined : tryParseObject(text);
}
