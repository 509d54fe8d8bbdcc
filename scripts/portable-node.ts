import { join } from 'node:path';
import { TOOLS } from '../test/support/harness/foreign.ts';

/** The tests of the kits and archives package the running Node.js with its licence. This one stands in if the machine's cannot be packaged. */
export const PORTABLE_NODE = {
  version: '26.15.1',
  path: join(TOOLS, 'portable-node/package/bin/node'),
} as const;
