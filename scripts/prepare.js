// npm runs this after `npm ci`, before `npm pack`, and when it installs the package from a git URL or a folder.
import { compile, hasBuildTools, isBuilt } from './compile.js';

const isPacking = ['pack', 'publish'].includes(process.env.npm_command);

// `npm ci --omit=dev` beside an existing build needs no compiler, but a package without dist/ would be useless.
if (hasBuildTools() || isPacking) process.exitCode = isBuilt() || compile() ? 0 : 1;
