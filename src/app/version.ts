import { readFileSync } from 'node:fs';

/** The file lies two folders up from here, in `src` and in `dist`. */
const manifest = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as {
  version: string;
  engines: { node: string };
};

/** The package's version. */
export const VERSION = manifest.version;

/**
 * Undefined if Polymq runs on this version of Node.js. npm only warns about `engines`, and a missing function would otherwise show only
 * when a connector's code is loaded for its first client.
 */
export function nodeVersionProblem(version: string): string | undefined {
  const oldest = manifest.engines.node.replace('>=', '');
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const [majorMin = 0, minorMin = 0] = oldest.split('.').map(Number);
  if (major > majorMin || (major === majorMin && minor >= minorMin)) return undefined;
  return `Polymq needs Node.js ${oldest} or later, and this is ${version}. Install a newer Node.js`;
}

/** For a broker that starts inside another program. */
export function requireNodeVersion(): void {
  const tooOld = nodeVersionProblem(process.versions.node);
  if (tooOld !== undefined) throw new Error(tooOld);
}
