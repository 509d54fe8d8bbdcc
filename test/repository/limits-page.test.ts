import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { fillTemplate, LIMITS_PAGE_FILE, limitsPage } from '../../scripts/limits/page.ts';

const SOURCES = new Map([
  [
    'src/shop/deep/limits.ts',
    'const MIB = 1 << 20;\nconst LIMITS = { body: { bytesMax: 8 * MIB } } as const;',
  ],
  ['src/shop/orders.ts', 'export const WAIT_MS = 60_000;\nconst ITEMS_MAX = 1_500;'],
  ['src/shop/shares.ts', 'const SHARE_BYTES_MAX = 2048;\nconst BODY_SHARE_MAX = 1 / 8;'],
  ['src/shop/carts.ts', 'const ITEMS_MAX = 20;\nconst IDLE_MS = 1.5 * WAIT_MS;'],
]);

it('gives the limits as they are in the source (`npm run generate -- limits`)', async () => {
  expect(readFileSync(LIMITS_PAGE_FILE, 'utf8')).toBe(await limitsPage());
}, 120_000);

it.each([
  ['{{shop:LIMITS.body.bytesMax}}', '8 MiB'],
  ['{{shop:WAIT_MS}}', '1 minute'],
  ['{{shop:SHARE_BYTES_MAX}}', '2 KiB'],
  ['{{shop:BODY_SHARE_MAX}}', '1/8'],
  ['{{shop:IDLE_MS}}', '90 s'],
  ['{{shop/orders:ITEMS_MAX}}', '1,500'],
  ['{{shop/orders:ITEMS_MAX as bytes}}', '1,500 bytes'],
])('writes %s as %s', (placeholder, text) => {
  expect(fillTemplate(placeholder, SOURCES)).toBe(text);
});

it.each([
  ['{{shop:GONE_MAX}}', '0 files in shop declare GONE_MAX'],
  ['{{shop:ITEMS_MAX}}', '2 files in shop declare ITEMS_MAX'],
  ['{{shop:LIMITS.body.gone}}', 'has no LIMITS.body.gone'],
  ['{{setting:GONE}}', 'no such number'],
  ['{{sqs:DelaySeconds.gone}}', 'no such number'],
])('refuses %s', (placeholder, problem) => {
  expect(() => fillTemplate(placeholder, SOURCES)).toThrow(problem);
});
