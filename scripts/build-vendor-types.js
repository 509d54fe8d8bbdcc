// Copies the declarations of the vendored libraries that our own declarations refer to into dist/vendor/types/ (ADR-0069).
import { mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, relative, sep } from 'node:path';
import ts from 'typescript';
import { licenceNotices } from './licence-notices.js';
import { VENDORED } from './vendored-libraries.js';

const root = join(import.meta.dirname, '..');
const dist = join(root, 'dist');
const types = join(dist, 'vendor/types');
const packages = realpathSync(join(root, 'node_modules'));
const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

const OPTIONS = { module: ts.ModuleKind.NodeNext, moduleResolution: ts.ModuleResolutionKind.NodeNext };
const formatOf = (file) => ts.getImpliedNodeFormatForFile(file, undefined, ts.sys, OPTIONS);

/** The libraries' files that are referred to. It grows while they are copied. */
const needed = new Set();

/** The copy's extension gives its format, because it has no package.json of its own. npm packs no folder named node_modules. */
function copyOf(file) {
  const extension = formatOf(file) === ts.ModuleKind.ESNext ? '.d.mts' : '.d.cts';
  const path = relative(packages, file).replaceAll('node_modules', 'nested');
  return join(types, path.replace(/\.d\.ts$/, extension));
}

/** The module names in a declaration file. `ts.preProcessFile` would miss `export * as name from`. */
function importsOf(node, found = []) {
  const name = node.moduleSpecifier ?? node.argument?.literal ?? node.moduleReference?.expression;
  if (name !== undefined) found.push({ fileName: name.text, pos: name.end - name.text.length - 1 });
  ts.forEachChild(node, (child) => void importsOf(child, found));
  return found;
}

/** Writes `source` to `target`, with the imports that `isCopied` selects pointing at their copies. */
function redirect(source, target, isCopied) {
  let text = readFileSync(source, 'utf8');
  const syntax = ts.createSourceFile(source, text, ts.ScriptTarget.Latest);
  const imports = importsOf(syntax).filter(({ fileName }) => isCopied(fileName));
  for (const { fileName, pos } of imports.sort((a, b) => b.pos - a.pos)) {
    const found = ts.resolveModuleName(
      fileName,
      source,
      OPTIONS,
      ts.sys,
      undefined,
      undefined,
      formatOf(source),
    );
    const file = found.resolvedModule?.resolvedFileName ?? '';
    if (!/\.d\.[cm]?ts$/.test(file)) throw new Error(`Cannot find the types of ${fileName} for ${source}`);
    needed.add(file);
    const path = relative(dirname(target), copyOf(file)).replaceAll(sep, '/');
    const name = path.replace(/^(?!\.)/, './').replace(/\.d\.([cm])ts$/, '.$1js');
    text = text.slice(0, pos) + text.slice(pos).replace(fileName, name);
  }
  mkdirSync(dirname(target), { recursive: true });
  if (imports.length > 0 || source !== target) writeFileSync(target, text);
}

for (const path of readdirSync(dist, { recursive: true, encoding: 'utf8' })) {
  if (path.endsWith('.d.ts')) redirect(join(dist, path), join(dist, path), (name) => VENDORED.includes(name));
}
for (const file of needed)
  redirect(file, copyOf(file), (name) => !isBuiltin(name) && !(name in dependencies));
writeFileSync(join(types, 'LICENSES.txt'), licenceNotices([...needed]).join('\n'));
