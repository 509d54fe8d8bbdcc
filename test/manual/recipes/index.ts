import { COMMANDS } from './commands.ts';
import type { Recipes } from './common.ts';
import { KITS } from './kits.ts';
import { OPERATION } from './operation.ts';
import { PROTOCOLS } from './protocols.ts';
import { START } from './start.ts';
import { TASKS } from './tasks.ts';

/** What the pages assume. A page without a recipe gets `polymq dev`, and each block its language's default. */
export const RECIPES: Recipes = { ...START, ...TASKS, ...PROTOCOLS, ...KITS, ...COMMANDS, ...OPERATION };
