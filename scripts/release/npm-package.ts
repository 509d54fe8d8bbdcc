import { ROOT } from './stage.js';
import { runTool, type PackageStep } from './step.js';

export const npmPackage: PackageStep = {
  name: 'npm',
  missing: () => undefined,
  build({ output }) {
    runTool(ROOT, ['npm', 'pack', '--pack-destination', output]);
  },
};
