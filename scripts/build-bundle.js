// `node scripts/build-bundle.js [DIST] [SRC]`: bundles the source into dist/ (ADR-0045).
// Node takes longer to find, read and link hundreds of files than to run them.
import { chmodSync, existsSync, readdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join, normalize, relative, resolve, sep } from 'node:path';
import { build } from 'rolldown';
import { licenceNotices } from './licence-notices.js';

const dist = resolve(process.argv[2] ?? 'dist');
const src = realpathSync(process.argv[3] ?? join(import.meta.dirname, '../src'));

/** The files of dist/ that are started or imported by name, with their sources. */
const ENTRIES = {
  'app/main': 'app/main',
  'app/index': 'app/index',
  'app/testing/thread': 'app/testing/thread',
  // The images' scripts import these two.
  'app/health-check': 'app/health-check',
  'app/kafka-tool': 'connectors/kafka/tools/run-tool',
};

/** Each I/O thread has its own copy of what it loads, so its program shares no chunk with the broker. */
const IO_THREAD = 'transport/net/threads/thread';

/** The libraries that a start loads. All others are loaded from node_modules or dist/vendor when they are first used. */
const BUNDLED_LIBRARIES = /^(@bufbuild\/protobuf|commander|fastest-levenshtein|pino|valibot)(\/|$)/;

/** Each connector is loaded when it is first used, or by a start whose store needs it. */
const CONNECTORS = readdirSync(join(src, 'connectors'))
  .filter((name) => name !== 'kit' && existsSync(join(src, 'connectors', name, 'protocol.ts')))
  .sort();

/** What a start imports, step by step. The parts of one step can be loaded without each other. */
const START = [
  { main: ['base/clock', 'app/cli/terminal/standard-output', 'app/process/v8-settings'] },
  { program: ['app/cli/program'], settings: ['app/read-config'] },
  { serve: ['app/cli/broker/serve', 'app/start', 'app/process/run'], broker: ['app/single-node-root'] },
  { dev: ['ops/test-api/test-api', 'core/faults/faults'] },
  Object.fromEntries(CONNECTORS.map((name) => [name, [`connectors/${name}/protocol`]])),
];

/** What at least this many connectors import is small, and loads faster as one chunk than as one for each combination. */
const COMMON_FROM = 3;

/** These change V8's flags, or import what does. They share no chunk with code that a test broker might load into its host's process. */
const OWN_CHUNKS = {
  'app/process/compile-cache': 'v8-settings',
  'app/process/node-modules': 'v8-settings',
  'app/process/v8-settings': 'v8-settings',
  'app/cli/broker/serve': 'serve-command',
};

const fileOf = (name) => join(src, `${name}.ts`);
const isLibrary = (file) => !normalize(file).startsWith(src + sep);

/**
 * Gives each module of a start a chunk, named after the parts of the first step that import it. Left alone, the bundler
 * would cut these modules into over 100 chunks, one for each combination of commands and features that shares some.
 */
function startChunks(graph) {
  const chunks = new Map();
  for (const step of START) {
    const importers = new Map();
    for (const [part, names] of Object.entries(step)) {
      const files = new Set(names.map(fileOf));
      for (const file of files) {
        if (chunks.has(file)) continue;
        importers.set(file, [...(importers.get(file) ?? []), part]);
        for (const imported of graph.getModuleInfo(file)?.importedIds ?? []) files.add(imported);
      }
    }
    for (const [file, parts] of importers) chunks.set(file, chunkName(file, parts));
  }
  for (const [name, chunk] of Object.entries(OWN_CHUNKS)) chunks.set(fileOf(name), chunk);
  return chunks;
}

/** A connector's chunk holds only its own folder. Otherwise a feature that shares one function with it would load all of it. */
function chunkName(file, parts) {
  if (parts.length >= COMMON_FROM) return 'connectors-common';
  const name = parts.join('-');
  const isShared =
    CONNECTORS.includes(name) && !normalize(file).startsWith(join(src, 'connectors', name) + sep);
  return isShared ? `${name}-shared` : name;
}

/** Modules find the console, package.json and other files relative to themselves, so each gets the location in dist/ that it has in src/. */
const keepLocations = {
  name: 'keep-locations',
  transform: {
    filter: { code: /import\.meta\.(url|dirname)/ },
    handler(code, file) {
      // Every file with such a module is one folder below dist/.
      const path = `../${relative(src, file).replaceAll(sep, '/').replace(/\.ts$/, '.js')}`;
      return code.replace(/import\.meta\.(url|dirname)/g, (_, field) =>
        field === 'url'
          ? `new URL('${path}', import.meta.url).href`
          : `(import.meta.dirname + '/${dirname(path)}')`,
      );
    },
  },
};

/** Importing one of Node's modules also loads all its optional parts, such as the HTTP client behind `http.WebSocket`. */
const requireNodeModules = {
  name: 'require-node-modules',
  renderChunk(code) {
    const required = code.replace(
      /^import (?:(\w+),? )?(?:(\{[^}]*\}) )?from ("node:[\w/]+");$/gm,
      (_, whole, names, name) =>
        [whole, names?.replaceAll(' as ', ': ')]
          .filter(Boolean)
          .map((target) => `const ${target} = requireNode(${name});`)
          .join('\n'),
    );
    if (required === code) return undefined;
    return `import { Module as NodeModule } from "node:module";
      const requireNode = NodeModule.createRequire(import.meta.url);\n${required}`;
  },
};

const INPUT_OPTIONS = {
  cwd: src,
  tsconfig: false,
  transform: { typescript: { onlyRemoveTypeImports: true } },
  platform: 'node',
  plugins: [keepLocations, requireNodeModules],
};
const OUTPUT_OPTIONS = {
  keepNames: true,
  comments: false,
  // One character outside Latin-1 would make V8 keep two bytes for each character of the chunk.
  minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
};

let chunks;
const { output } = await build({
  ...INPUT_OPTIONS,
  input: Object.fromEntries(Object.entries(ENTRIES).map(([name, source]) => [name, fileOf(source)])),
  external: (name, importer) =>
    /^[@a-z][^:]*$/.test(name) && !isLibrary(importer) && !BUNDLED_LIBRARIES.test(name),
  preserveEntrySignatures: 'allow-extension',
  output: {
    ...OUTPUT_OPTIONS,
    dir: dist,
    chunkFileNames: 'bundle/[name].js',
    codeSplitting: {
      includeDependenciesRecursively: false,
      groups: [{ debugName: 'start', name: (file, graph) => (chunks ??= startChunks(graph)).get(file) }],
    },
  },
});

await build({
  ...INPUT_OPTIONS,
  input: fileOf(IO_THREAD),
  output: { ...OUTPUT_OPTIONS, file: join(dist, `${IO_THREAD}.js`) },
});

writeFileSync(
  join(dist, 'bundle/LICENSES.txt'),
  licenceNotices(output.flatMap(({ moduleIds }) => moduleIds).filter(isLibrary)).join('\n'),
);
chmodSync(join(dist, 'app/main.js'), 0o755);
