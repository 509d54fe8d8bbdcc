// `node scripts/build-vendor.js [DIST]`: bundles the largest libraries into dist/vendor/, and points the built code at them (ADR-0069).
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { build } from 'rolldown';
import { licenceNotices } from './licence-notices.js';
import { COMMON_JS, ES_MODULES, VENDORED } from './vendored-libraries.js';

const dist = resolve(process.argv[2] ?? 'dist');

/** Fastify loads these only for options that FASTIFY_OPTIONS turns off. */
const NEVER_LOADED = ['@fastify/ajv-compiler', '@fastify/fast-json-stringify-compiler'];
const SPECIFIER = /(?<=\bfrom |(?:\bimport|\brequire[$\d]*|\))\()"([^"\n]+)"/g;

const stemOf = (name) => name.replace(/^@|\.js$/g, '').replaceAll('/', '-');
const fileOf = (name) => `${stemOf(name)}.${COMMON_JS.includes(name) ? 'cjs' : 'js'}`;

/** Returns the files that went into the bundle. */
async function bundle(names, format, resolution) {
  const extension = format === 'cjs' ? 'cjs' : 'js';
  const { output } = await build({
    input: Object.fromEntries(names.map((name) => [stemOf(name), name])),
    cwd: join(import.meta.dirname, '..'),
    platform: 'node',
    tsconfig: false,
    external: [...NEVER_LOADED, 'pino'],
    resolve: resolution,
    output: {
      dir: join(dist, 'vendor'),
      format,
      entryFileNames: `[name].${extension}`,
      chunkFileNames: `shared-[name].${extension}`,
      keepNames: true,
      comments: false,
      minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
    },
  });
  return output.flatMap(({ moduleIds }) => moduleIds);
}

// `imports` in package.json resolves `#vendor/`, so the name is the same in every folder.
for (const path of readdirSync(dist, { recursive: true, encoding: 'utf8' })) {
  if (!path.endsWith('.js')) continue;
  const code = readFileSync(join(dist, path), 'utf8');
  if (!VENDORED.some((name) => code.includes(`"${name}"`))) continue;
  writeFileSync(
    join(dist, path),
    code.replace(SPECIFIER, (text, name) => (VENDORED.includes(name) ? `"#vendor/${fileOf(name)}"` : text)),
  );
}

const files = await Promise.all([
  // Only OpenTelemetry's `module` builds have named exports.
  bundle(ES_MODULES, 'esm', { mainFields: ['module', 'main'], conditionNames: ['module', 'node', 'import'] }),
  ...COMMON_JS.map((name) => bundle([name], 'cjs', {})),
]);
writeFileSync(join(dist, 'vendor/LICENSES.txt'), licenceNotices(files.flat()).join('\n'));
