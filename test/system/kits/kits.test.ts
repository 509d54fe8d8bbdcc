import { chmodSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { buildArchive } from '../../../scripts/release/archive.ts';
import { buildGoModule } from '../../../scripts/release/kits/go.ts';
import { buildWheel } from '../../../scripts/release/kits/python.ts';
import { localRuntime } from '../../../scripts/release/node-runtimes.ts';
import { ROOT, VERSION } from '../../../scripts/release/stage.ts';
import { goWithModulesOf, javaWith, pythonWithSdk } from '../../support/harness/foreign.ts';
import { GO_PROGRAMS, KIT_JARS, PYTHON_SDKS } from '../../support/harness/sdks.ts';
import { installJar } from './java.ts';
import { testKit } from './scenarios.ts';
import { CAN_RUN, RUN_MS_MAX, useWorkspace } from './workspace.ts';

const createProject = useWorkspace();

it.runIf(CAN_RUN)('the staged broker has only names that Windows and macOS can unpack', () => {
  const names = readdirSync(createProject('shared').payload.folder, { recursive: true, encoding: 'utf8' });
  expect(new Set(names.map((name) => name.toLowerCase())).size).toBe(names.length);
  // The rest of Windows's 260 characters is for the folder that it is unpacked into.
  const unfit = /^.{140}|[<>:"\\|?*]|[. ]$|\.node$|(^|\/)(con|prn|aux|nul|com\d|lpt\d)(\.|$)/i;
  expect(names.filter((name) => unfit.test(name))).toEqual([]);
});

describe.runIf(CAN_RUN && pythonWithSdk(PYTHON_SDKS.kit))('the Python kit', () => {
  const tools = PYTHON_SDKS.kit.python;
  const kit = testKit(
    async () => {
      const project = createProject('python');
      const wheel = buildWheel(project.folders.output, project.payload);
      const python = join(project.path, '.venv/bin/python');
      const packagesOf = async (interpreter: string) =>
        (await project.build([interpreter, '-c', 'import site; print(site.getsitepackages()[0])'])).trim();
      await project.build([tools, '-m', 'venv', '--without-pip', '.venv']);
      // The new environment borrows the wheel's dependencies and the clients, which have been downloaded.
      writeFileSync(join(await packagesOf(python), 'tools.pth'), await packagesOf(tools));
      await project.build([python, '-m', 'pip', 'install', '--no-index', wheel]);
      const pytest = [python, '-m', 'pytest'];
      return {
        project,
        pytest,
        runAll: (env) => project.run([...pytest, '-n2', 'test_scenarios.py'], env),
        startKept: (env) => {
          const options = ['config=own-host.yaml', 'protocols=sqs', 'standard_ports=true'];
          return project.start([...pytest, ...options.map((one) => `-opolymq_${one}`), 'test_kept.py'], env);
        },
        runKilled: (env) =>
          project.run(
            [
              ...pytest,
              '-s',
              '-o',
              'polymq_autostart=true',
              '-o',
              `polymq_config=${project.killedConfig}`,
              'test_killed.py',
            ],
            env,
          ),
      };
    },
    {
      fixtures: { title: 'is ready before the fixtures that a test lists first' },
      aio: { title: 'lets an asyncio application run during a wait, and warns of a blocking one' },
      decoded: { title: 'returns the JSON of a decoded body' },
      marker: { title: 'gives a marked test a broker of its own' },
    },
  );

  it('reports the failure when Ctrl-C ends the wait after it', async () => {
    const { project, pytest } = kit();
    const output = await project.run([...pytest, 'test_interrupted.py'], { POLYMQ_KEEP_OPEN_SECONDS: '600' });
    expect(output).toMatch(/on purpose[^]*= 1 failed/);
  });

  it.each([false, true])(
    'sets the variables only for its own tests, with autostart %s',
    async (autostart) => {
      const { project, pytest } = kit();
      const options = ['-o', 'polymq_env_scope=test', '-o', `polymq_autostart=${autostart}`];
      expect(await project.run([...pytest, ...options, 'test_env_scope.py'])).toContain('= 4 passed');
    },
  );

  it('passes Ruff and mypy', { timeout: RUN_MS_MAX }, async () => {
    const { project } = kit();
    const source = join(ROOT, 'kits/python');
    const files = ['--no-cache', '--config', join(source, 'ruff.toml'), source, '.'];
    await project.build([tools, '-m', 'ruff', 'check', ...files]);
    await project.build([tools, '-m', 'ruff', 'format', '--diff', ...files]);
    await project.build([tools, '-m', 'mypy', '--strict', '--python-version=3.15', source]);
  });
});

describe.runIf(CAN_RUN && javaWith(KIT_JARS.build, KIT_JARS.scenarios))('the Java kit', () => {
  const kit = testKit(async () => {
    const project = createProject('java');
    const java = await installJar(project, KIT_JARS.scenarios.jars);
    return {
      project,
      java,
      runAll: (env) => project.run([...java, 'RunTests', 'Scenarios'], env),
      startKept: (env) => project.start([...java, 'RunTests', 'Kept'], env),
      runKilled: (env) => project.run([...java, 'Killed'], env),
    };
  });

  it('leaves one copy in the cache when two processes unpack', () => {
    expect(readdirSync(kit().project.cache)).toEqual([expect.stringContaining(VERSION)]);
  });

  it.runIf(process.platform === 'linux').each([
    ['Mac OS X', 'darwin-arm64', 'node'],
    ['Windows 11', 'win32-x64', 'node.exe'],
  ])('unpacks the Node.js for %s on arm64', async (system, platform, node) => {
    const { project, java } = kit();
    const cache = join(project.folders.scratch, platform);
    await project.run([...java, `-Dos.name=${system}`, '-Dos.arch=aarch64', 'Killed'], {
      POLYMQ_KIT_CACHE: cache,
    });
    expect(readFileSync(join(cache, readdirSync(cache)[0]!, 'runtime', node), 'utf8')).toBe(platform);
  });

  it('explains a jar for another platform, and a cache that cannot be written', async () => {
    const { project, java } = kit();
    expect(await project.run([...java, '-Dos.arch=sparc', 'Killed'])).toMatch(
      /no Node.js for \w+-sparc, only for .*darwin-arm64/,
    );
    expect(await kit().runKilled({ POLYMQ_KIT_CACHE: 'polymq.yaml' })).toContain('Set POLYMQ_KIT_CACHE');
  });
});

describe.runIf(CAN_RUN && goWithModulesOf(GO_PROGRAMS.kit))('the Go kit', () => {
  const module = 'polymq.invalid/polymq';
  const offline = { GOPROXY: 'off' };
  const kit = testKit(async () => {
    const project = createProject('go');
    await project.build(['tar', 'xzf', buildGoModule(project.folders.output)]);
    const runtime = localRuntime();
    const archive = buildArchive(project.folders.output, project.payload, runtime);
    await project.build(['tar', 'xzf', archive, '-C', project.folders.scratch]);
    await project.build([
      'go',
      'mod',
      'edit',
      `-require=${module}@v${VERSION}`,
      `-replace=${module}=./polymq-go`,
    ]);
    await project.build(['go', 'test', '-c', '-vet=off', '-ldflags=-s -w', '-o', 'tests'], offline);
    const PATH = join(project.folders.scratch, `polymq-${VERSION}-${runtime.platform}/bin`);
    const run = (flag: string, env?: object) => project.run(['./tests', '-test.v', flag], { PATH, ...env });
    return {
      project,
      runAll: (env) => run('-test.skip=Killed|Kept', env),
      parse: parseGoResults,
      startKept: (env) => project.start(['./tests', '-test.run=Kept'], { PATH, ...env }),
      runKilled: (env) => run('-test.run=Killed', env),
    };
  });

  it('says how to get the command', async () => {
    expect(await kit().runKilled({ PATH: '' })).toMatch(/not found.*self-contained archive/);
  });

  it("runs the Windows archive's Node.js without its batch file", async () => {
    const { project } = kit();
    const { output, scratch } = project.folders;
    const binary = Buffer.from('#!/bin/sh\necho "node.exe ran $1"\n');
    const payload = { folder: join(ROOT, 'kits/go'), compression: 'store' };
    const archive = buildArchive(output, payload, { ...localRuntime(), platform: 'win32-x64', binary });
    await project.build(['python3', '-m', 'zipfile', '--extract', archive, scratch]);
    const root = join(scratch, `polymq-${VERSION}-win32-x64`);
    for (const file of ['bin/polymq.cmd', 'runtime/node.exe']) chmodSync(join(root, file), 0o755);
    expect(await kit().runKilled({ POLYMQ_KIT_COMMAND: join(root, 'bin/polymq.cmd') })).toContain(
      `node.exe ran ${join(root, 'dist/app/main.js')}`,
    );
  });

  it('passes go vet and gofmt', { timeout: RUN_MS_MAX }, async () => {
    const { project } = kit();
    await project.build(['go', 'vet', module], offline);
    const goRoot = (await project.build(['go', 'env', 'GOROOT'])).trim();
    expect(await project.build([join(goRoot, 'bin/gofmt'), '-l', '.'])).toBe('');
  });
});

/** In verbose output, a line such as `=== CONT  TestClock` says whose output follows. */
function parseGoResults(text: string) {
  const blocks = text.split(/^=== \w+ +Test/m);
  const outcomes = [...text.matchAll(/^--- (PASS|FAIL): Test(\w+)/gm)];
  expect(outcomes.length, text).toBeGreaterThan(0);
  return new Map(
    outcomes.map(([, outcome, name]) => [
      name!.toLowerCase(),
      {
        passed: outcome === 'PASS',
        output: blocks.filter((block) => block.startsWith(`${name}\n`)).join(''),
      },
    ]),
  );
}
