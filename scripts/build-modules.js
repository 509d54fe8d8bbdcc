// `node scripts/build-modules.js DIST SRC`: compiles each source file of an earlier release to one module, so that tests can import its codecs.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { minifySync, transformSync } from 'rolldown/utils';

const [dist, src] = process.argv.slice(2);

const WITHOUT_TYPES = {
  tsconfig: false,
  target: 'esnext',
  typescript: { onlyRemoveTypeImports: true, rewriteImportExtensions: 'rewrite' },
};
/** V8 keeps the source of all that is loaded, so comments would cost memory. */
const WITHOUT_COMMENTS = {
  module: true,
  compress: false,
  mangle: false,
  codegen: { removeWhitespace: false },
};

function codeOf({ code, errors }) {
  for (const { message } of errors) process.stderr.write(`${message}\n`);
  if (errors.length > 0) process.exitCode = 1;
  return code;
}

for (const name of readdirSync(src, { recursive: true, encoding: 'utf8' })) {
  if (!name.endsWith('.ts') || name.endsWith('.test.ts')) continue;
  const source = join(src, name);
  const output = join(dist, name.replace(/ts$/, 'js'));
  const code = codeOf(transformSync(source, readFileSync(source, 'utf8'), WITHOUT_TYPES));
  mkdirSync(dirname(output), { recursive: true });
  writeFileSync(output, codeOf(minifySync(output, code, WITHOUT_COMMENTS)));
}
