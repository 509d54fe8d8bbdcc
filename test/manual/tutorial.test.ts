// The one page that CI runs. pages.test.ts runs them all.
import { RECIPES } from './recipes/index.js';
import { describePages } from './runner.js';

describePages(['docs/tutorial.md'], RECIPES);
