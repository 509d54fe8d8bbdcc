// `node scripts/check-cycles.js [FOLDER]`: fails if more than FILES_MAX files of the source import each other, imports of types included.
// dependency-cruiser forbids cycles at run time, but cannot limit their size.
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import ts from 'typescript';

const FILES_MAX = 12;

const root = process.argv[2] ?? 'src';
const files = readdirSync(root, { recursive: true })
  .filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts'))
  .map((name) => join(root, name));
const imports = new Map(files.map((file) => [file, importsOf(file)]));

function importsOf(file) {
  return ts
    .preProcessFile(readFileSync(file, 'utf8'))
    .importedFiles.filter(({ fileName }) => fileName.startsWith('.'))
    .map(({ fileName }) => join(dirname(file), fileName));
}

// Tarjan's algorithm for strongly connected components.
const order = new Map();
const stack = [];

/** Returns the lowest order of a file on the stack that this one reaches. */
function visit(file) {
  if (order.has(file)) return order.get(file);
  const own = order.size;
  order.set(file, own);
  const depth = stack.push(file) - 1;
  const lowest = Math.min(own, ...(imports.get(file) ?? []).map(visit));
  if (lowest < own) return lowest;
  const cycle = stack.splice(depth);
  for (const member of cycle) order.set(member, Infinity);
  if (cycle.length > FILES_MAX) {
    console.error(
      `These ${cycle.length} files import each other, and the limit is ${FILES_MAX}:\n  ${cycle.sort().join('\n  ')}`,
    );
    process.exitCode = 1;
  }
  return Infinity;
}

for (const file of files) visit(file);
