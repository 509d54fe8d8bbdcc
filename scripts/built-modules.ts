import { existsSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve, sep } from 'node:path';
import { normalizePath, type Plugin } from 'vite';

const src = resolve(import.meta.dirname, '../src') + sep;
const dist = resolve(import.meta.dirname, '../dist') + sep;

/**
 * Gives tests the module in dist/ for each import from src/. Node then loads the product itself. Vitest would transform
 * every module, and turn each use of an import into a call.
 */
export const builtModules: Plugin = {
  name: 'built-modules',
  enforce: 'pre',
  config: () => {
    const folder = normalizePath(dist).replace(/[^\w/]/g, '\\$&');
    return { test: { server: { deps: { external: [new RegExp(folder)] } } } };
  },
  resolveId(name, importer = '') {
    if (!name.startsWith('.') && !isAbsolute(name)) return undefined;
    // An import with a computed name arrives as a path from the root of the repository.
    const source = name.startsWith('/src/') ? join(src, '..', name) : resolve(dirname(importer), name);
    const built = join(dist, source.slice(src.length).replace(/\.ts$/, '.js'));
    return source.startsWith(src) && existsSync(built) ? normalizePath(built) : undefined;
  },
};
