import { isTable, type Table } from '../../../../input/schemas/read.js';

const ESCAPED_PLACEHOLDER = /\\u003c[\w.-]+\\u003e/;

/**
 * Terraform's `jsonencode` escapes `<`, `>` and `&`. This restores them in patterns, inputs and input templates, where people read them.
 * AWS never fills an escaped placeholder, so `keepsPlaceholder` decides whether a text with one stays as it is.
 */
export function unescaped(properties: Table, keepsPlaceholder: () => boolean): Table {
  const entries = Object.entries(properties).map(([key, value]) => {
    if (isTable(value) && /^(Target|InputTransformer)$/.test(key))
      return [key, unescaped(value, keepsPlaceholder)];
    if (typeof value !== 'string' || !/^(EventPattern|Input|InputTemplate)$/.test(key)) return [key, value];
    const mayHavePlaceholder =
      key === 'InputTemplate' || (key === 'Input' && value.includes('aws.scheduler.'));
    if (mayHavePlaceholder && ESCAPED_PLACEHOLDER.test(value) && keepsPlaceholder()) return [key, value];
    const restored = value.replace(/\\(?:u00(3c|3e|26)|.)/g, (found, code?: string) =>
      code === undefined ? found : String.fromCharCode(Number.parseInt(code, 16)),
    );
    return [key, restored];
  });
  return Object.fromEntries(entries) as Table;
}
