// The one page that CI runs. pages.test.ts runs them all.
import { RECIPES } from './recipes/index.ts';
import { describePages } from './runner.ts';

describePages(['docs/tutorial.md'], RECIPES);
