// The one page that CI runs. pages.test.ts runs them all.
import { readBlocks } from './blocks.ts';
import { RECIPES } from './recipes/index.ts';
import { describePages } from './runner.ts';

describePages(['docs/tutorial.md'], RECIPES, readBlocks);
