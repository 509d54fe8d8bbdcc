import { formatBytes, NO_BODY } from '../../connectors/kit/portable/message.js';

const PLACEHOLDER = /\{key(-dots|-slashes)?\}/g;

export function usesKey(template: string): boolean {
  return template.search(PLACEHOLDER) >= 0;
}

/** Replaces `{key}` with the key. `{key-dots}` also turns its slashes into dots, and `{key-slashes}` its dots into slashes. */
export function fillKey(template: string, key: Uint8Array | undefined): string {
  return template.replace(PLACEHOLDER, (_all, form: string | undefined) => {
    const text = formatBytes(key ?? NO_BODY);
    if (form === undefined) return text;
    return form === '-dots' ? text.replaceAll('/', '.') : text.replaceAll('.', '/');
  });
}
