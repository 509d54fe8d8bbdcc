import type { Case } from '../case.js';
import { CHURNS } from './churns.js';
import { COSTLY } from './costly/index.js';
import { HOARDS } from './hoards.js';
import { RECONNECTS } from './reconnects.js';

export const CASES: readonly Case[] = [RECONNECTS, CHURNS, COSTLY, HOARDS].flat();
