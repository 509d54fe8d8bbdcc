import type { Case } from '../case.ts';
import { CHURNS } from './churns.ts';
import { COSTLY } from './costly/index.ts';
import { HOARDS } from './hoards.ts';
import { RECONNECTS } from './reconnects.ts';

export const CASES: readonly Case[] = [RECONNECTS, CHURNS, COSTLY, HOARDS].flat();
