// Runs the manual. `npm run test:extended -- manual docs/routes.md` runs one page.
import { manualPages, readBlocks } from './blocks.ts';
import { RECIPES } from './recipes/index.ts';
import { describePages } from './runner.ts';

describePages(process.env['POLYMQ_TEST_PAGES']?.match(/\S+/g) ?? manualPages(), RECIPES, readBlocks);
