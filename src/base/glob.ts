import { textFinder } from './text-search.ts';

/** Compiles a pattern in which `*` stands for any text, dots included. Matching never backtracks. */
export function globMatcher(pattern: string): (text: string) => boolean {
  const [first = '', ...middle] = pattern.split('*');
  const last = middle.pop();
  if (last === undefined) return (text) => text === first;
  const parts = middle.map((part) => ({ find: textFinder(part), length: part.length }));
  return (text) => {
    if (!text.startsWith(first)) return false;
    let at = first.length;
    for (const part of parts) {
      const found = part.find(text, at);
      if (found < 0) return false;
      at = found + part.length;
    }
    return text.length - last.length >= at && text.endsWith(last);
  };
}
