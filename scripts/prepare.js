// npm runs this after `npm ci`, before `npm pack`, and when it installs the package from a git URL or a folder.
import { relative } from 'node:path';
import { addDeclarations, compile, hasBuildTools, isBuilt, root } from './compile.js';

const { env } = process;
const isPacking = ['pack', 'publish'].includes(env.npm_command);

/** Whether npm prepares this clone for its own use. In every other case, a project may compile against the result. */
const isForThisClone =
  ['ci', 'install', 'exec'].includes(env.npm_command) &&
  relative(root, env.npm_config_local_prefix ?? '/') === '' &&
  // For a git dependency, npm and the other package managers run `npm install` in a temporary clone.
  env._PACOTE_NO_PREPARE_ === undefined &&
  env.npm_config_user_agent?.startsWith('npm/');

// `npm ci --omit=dev` beside an existing build needs no compiler, but a package without dist/ would be useless.
if (hasBuildTools() || isPacking)
  process.exitCode = (isBuilt() || compile()) && (isForThisClone || addDeclarations()) ? 0 : 1;
