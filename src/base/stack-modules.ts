// Finds the source modules on an error's stack, also where the build has joined them into chunks.
import { readFileSync, statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { SystemClock } from './clock.ts';

type ModuleStart = readonly [line: number, module: string];

/** The comment that the bundler puts in front of each module. */
const MODULE_COMMENT = /^\/\/ (\S+)\.[cm]?[jt]s$/;
const chunks = new Map<string, readonly ModuleStart[]>();

/** Not the start of the process, which `npm start` may have followed with a build. */
const LOADED_AT = new SystemClock().now();
/** The folder of Polymq's modules: `src/` or `dist/`. */
export const ROOT = new URL('..', import.meta.url);
const FILE_AND_LINE = /^(.+)\.[jt]s:(\d+):\d+\)?$/;

/** Stands for the frames that V8 has left out, and for a frame in a chunk that cannot be read. */
export const UNKNOWN_MODULE = '?';

/** The names of Polymq's modules on the stack, such as `core/errors`, the innermost first. Frames of Node and of libraries are left out. */
export function modulesOnStack({ stack = '', message }: Error): string[] {
  // The message may have lines that look like frames.
  const frames = stack
    .replace(message, '')
    .split('\n')
    .filter((line) => /^\s+at /.test(line));
  const modules = frames.flatMap((frame) => moduleOf(frame.replaceAll('\\', '/')) ?? []);
  return frames.length < Error.stackTraceLimit ? modules : [...modules, UNKNOWN_MODULE];
}

function moduleOf(frame: string): string | undefined {
  const root = [ROOT.href, fileURLToPath(ROOT).replaceAll('\\', '/')].find((one) => frame.includes(one));
  if (root === undefined || frame.includes(`${root}vendor/`)) return undefined;
  const [, file, line] = FILE_AND_LINE.exec(frame.slice(frame.indexOf(root) + root.length)) ?? [];
  if (file === undefined) return UNKNOWN_MODULE;
  if (!file.startsWith('bundle/')) return file;
  const starts = chunks.get(file) ?? readModuleStarts(file);
  chunks.set(file, starts);
  const module = starts.findLast(([first]) => first <= Number(line))?.[1] ?? UNKNOWN_MODULE;
  return module.includes('node_modules/') ? undefined : module;
}

function readModuleStarts(chunk: string): readonly ModuleStart[] {
  const file = new URL(`${chunk}.js`, ROOT);
  try {
    // An installation has replaced the code that is running.
    if (statSync(file).ctimeMs > LOADED_AT) return [];
    return readFileSync(file, 'latin1')
      .split('\n')
      .flatMap((text, index) => {
        const module = MODULE_COMMENT.exec(text)?.[1];
        return module === undefined ? [] : [[index + 1, module.replaceAll('\\', '/')] as const];
      });
  } catch {
    return [];
  }
}
