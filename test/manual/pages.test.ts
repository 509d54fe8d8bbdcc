// Runs the manual. `npm run test:extended -- manual docs/routes.md` runs one page.
import { manualPages } from './blocks.js';
import { RECIPES } from './recipes/index.js';
import { describePages } from './runner.js';

describePages(process.env['POLYMQ_TEST_PAGES']?.match(/\S+/g) ?? manualPages(), RECIPES);
