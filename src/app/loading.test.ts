import { isAbsolute, join, relative, sep } from 'node:path';
import { build, type ModuleInfo } from 'rolldown';
import { beforeAll, describe, expect, it } from 'vitest';
import { CONNECTORS } from './connector-list.ts';

const root = join(import.meta.dirname, '../..');

/** What `polymq serve` imports when it runs, besides the connectors: the store is on disk. */
const SERVE = [
  'src/app/main.ts',
  'src/app/cli/program.ts',
  'src/app/cli/broker/serve.ts',
  'src/app/start.ts',
  'src/app/process/run.ts',
  'src/journal/disk/index.ts',
] as const;

/** The file through which each connector's code is loaded. */
const ENTRIES = CONNECTORS.map(({ name }) => ({
  name,
  entry: `src/connectors/${name}/protocol.ts`,
}));

/** What each file of the program imports at once, by paths from the root. Node's own modules are left out. */
const imports = new Map<string, readonly string[]>();
beforeAll(async () => {
  const pathOf = (id: string): string => relative(root, id).replaceAll(sep, '/');
  const moduleParsed = ({ id, importedIds }: ModuleInfo): void =>
    void imports.set(pathOf(id), importedIds.filter(isAbsolute).map(pathOf));
  await build({
    cwd: root,
    input: 'src/app/main.ts',
    platform: 'node',
    write: false,
    logLevel: 'silent',
    plugins: [{ name: 'imports', moduleParsed }],
  });
});

/** All files that are loaded with these: what they import, without what they would import later. */
function loadedWith(entries: readonly string[]): ReadonlySet<string> {
  const loaded = new Set<string>();
  const waiting = [...entries];
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    if (loaded.has(path)) continue;
    const imported = imports.get(path);
    if (imported === undefined) throw new Error(`${path} is no part of the program`);
    loaded.add(path);
    waiting.push(...imported);
  }
  return loaded;
}

function packagesOf(files: ReadonlySet<string>): ReadonlySet<string> {
  return new Set([...files].flatMap((file) => /node_modules\/((?:@[^/]+\/)?[^/]+)\//.exec(file)?.[1] ?? []));
}

/** The connectors whose code is among the files. Descriptors, settings and the tables behind them are always loaded. */
function connectorsIn(files: ReadonlySet<string>): readonly string[] {
  const own = [...files].filter(
    (file) =>
      !/\/(descriptor|config|schema|aws\/config\/[a-z-]+|rabbitmq-versions|header-types|(topics|entities)\/names|topics\/rights|entities\/definitions|presentation|network\/listeners)\.ts$/.test(
        file,
      ),
  );
  return [...new Set(own.flatMap((file) => /^src\/connectors\/([^/]+)\//.exec(file)?.[1] ?? []))].sort();
}

describe('a broker loads what is on', () => {
  it('and with AMQP alone no other connector, and no package but those of the start', () => {
    const files = loadedWith([...SERVE, 'src/connectors/amqp/protocol.ts']);
    expect(connectorsIn(files)).toEqual(['amqp', 'kit']);
    const packages = packagesOf(files);
    expect(packages).toContain('commander');
    for (const name of [
      'fastify',
      'prom-client',
      'ws',
      'jose',
      'yaml',
      'avsc',
      'protobufjs',
      '@bufbuild/protobuf',
      '@nats-io/nats-core',
      '@nats-io/jetstream',
      '@nats-io/transport-node',
    ])
      expect(packages, name).not.toContain(name);
    const optional = [...files].filter((file) =>
      /amqp\/(management|web-socket|declared\/topology)|src\/ops\/api\/admin|src\/journal\/(jetstream|memory)/.test(
        file,
      ),
    );
    expect(optional).toEqual([]);
  });

  it('and the MCP SDK only when `polymq mcp` runs', () => {
    const sdk = '@modelcontextprotocol/server';
    expect(packagesOf(loadedWith([...SERVE, 'src/app/cli/mcp/command.ts']))).not.toContain(sdk);
    expect(packagesOf(loadedWith(['src/app/cli/mcp/server.ts']))).toContain(sdk);
  });

  it('and on a single node no cluster code', () => {
    expect([...loadedWith(SERVE)].filter((file) => /^src\/(app\/)?cluster\//.test(file))).toEqual([]);
  });

  it.each(ENTRIES)('and with $name none of the other connectors', ({ name, entry }) => {
    expect(connectorsIn(loadedWith([...SERVE, entry]))).toEqual(['kit', name].sort());
  });

  it('and with every connector no package that only schemas, transforms, push tokens or WebSockets need', () => {
    const all = ENTRIES.map(({ entry }) => entry);
    const packages = packagesOf(loadedWith([...SERVE, ...all]));
    expect(
      ['avsc', 'protobufjs', 'jose', 'ws', 'quickjs-emscripten-core'].filter((name) => packages.has(name)),
    ).toEqual([]);
  });

  it('and before the configuration is read no connector at all', () => {
    // The command line knows how a TLS socket is told from a plain one; that is in the kit.
    expect(
      connectorsIn(loadedWith(['src/app/main.ts', 'src/app/cli/program.ts', 'src/app/cli/broker/serve.ts'])),
    ).toEqual(['kit']);
  });
});
