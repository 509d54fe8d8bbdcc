// `npm run generate -- limits` writes docs/limits.md from limits/page.template. A test fails when the page is stale.
import { writeFileSync } from 'node:fs';
import { LIMITS_PAGE_FILE, limitsPage } from './limits/page.ts';

writeFileSync(LIMITS_PAGE_FILE, await limitsPage());
