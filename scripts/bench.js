// `npm run bench`: builds Polymq if dist/ is out of date, and runs the benchmark.
import { compile, isBuilt } from './compile.js';

const needsDist = !process.argv.some((argument) => /^--(agree|build|help|publish-from)(=|$)/.test(argument));
if (needsDist && !isBuilt() && !compile()) process.exit(1);

await import('../bench/run.ts');
