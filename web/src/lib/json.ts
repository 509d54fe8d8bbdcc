export interface JsonToken {
  readonly text: string;
  readonly type?: 'key' | 'string' | 'literal';
}

/** Longer texts are shown as they are, because each token becomes an element. */
const CHARACTERS_MAX = 256 * 1024;
/** Deeper levels are not indented further. */
const INDENT_LEVELS_MAX = 32;
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g;

function isJsonStructure(text: string): boolean {
  try {
    return typeof JSON.parse(text) === 'object';
  } catch {
    return false;
  }
}

/**
 * Indents a JSON object or array, and returns any other text as one token. Only white space changes: parsing and printing
 * would round large numbers, reorder keys and drop repeated ones.
 */
export function jsonTokens(text: string): readonly JsonToken[] {
  if (text.length > CHARACTERS_MAX || !isJsonStructure(text)) return [{ text }];
  const parts = text.match(TOKEN) ?? [];
  let depth = 0;
  const newLine = (): string => `\n${'  '.repeat(Math.min(depth, INDENT_LEVELS_MAX))}`;
  return parts.map((part, index): JsonToken => {
    if (part === '{' || part === '[') depth++;
    if (part === '}' || part === ']') depth--;
    if (part === '{' || part === '[' || part === ',') return { text: part + newLine() };
    if (part === '}' || part === ']') return { text: newLine() + part };
    if (part === ':') return { text: ': ' };
    if (part.startsWith('"')) return { text: part, type: parts[index + 1] === ':' ? 'key' : 'string' };
    return /^[[{]/.test(part) ? { text: part.replace(/\s/g, '') } : { text: part, type: 'literal' };
  });
}

/** Parses JSON for a request, so that `JSON.stringify` writes each number as it was typed. */
export function parseKeepingNumbers(text: string): unknown {
  return JSON.parse(text, (_key, value: unknown, { source }: { source?: string }) =>
    typeof value === 'number' && source !== undefined && source !== String(value)
      ? JSON.rawJSON(source)
      : value,
  );
}

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** A setting's value as text. */
export function formatValue(value: unknown): string {
  if (value === undefined || value === null) return '';
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/** The value at a path whose keys are separated by dots. */
export function valueAt(root: unknown, path: string): unknown {
  return path.split('.').reduce((outer, key) => (isRecord(outer) ? outer[key] : undefined), root);
}
