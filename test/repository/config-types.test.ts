import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { CONFIG_TYPES_FILE, configTypes } from '../../scripts/config-types.ts';

it("the test kit's config type is in step with the settings; if not, run `npm run generate -- settings`", async () => {
  expect(readFileSync(CONFIG_TYPES_FILE, 'utf8')).toBe(await configTypes());
});
