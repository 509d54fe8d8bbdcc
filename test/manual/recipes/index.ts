import { COMMANDS } from './commands.js';
import type { Recipes } from './common.js';
import { KITS } from './kits.js';
import { OPERATION } from './operation.js';
import { PROTOCOLS } from './protocols.js';
import { START } from './start.js';
import { TASKS } from './tasks.js';

/** What the pages assume. A page without a recipe gets `polymq dev`, and each block its language's default. */
export const RECIPES: Recipes = { ...START, ...TASKS, ...PROTOCOLS, ...KITS, ...COMMANDS, ...OPERATION };
