import { ROOT } from './stage.ts';
import { runTool, type PackageStep } from './step.ts';

export const npmPackage: PackageStep = {
  name: 'npm',
  missing: () => undefined,
  build({ output }) {
    runTool(ROOT, ['npm', 'pack', '--pack-destination', output]);
  },
};
