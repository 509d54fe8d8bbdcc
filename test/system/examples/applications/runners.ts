// How each language's tests are built and started. They use the kits' sources, because test/system/kits covers the packages.
import { copyFileSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { ROOT } from '../../../../scripts/release/stage.ts';
import { runTool } from '../../../../scripts/release/step.ts';
import { BUILD_ENVIRONMENT } from '../../../support/deploy-files/testing-examples.ts';
import { goWithModulesOf, javaWith, pythonWithSdk } from '../../../support/harness/foreign.ts';
import { EXAMPLE_JARS, GO_PROGRAMS, PYTHON_SDKS } from '../../../support/harness/sdks.ts';

export interface Runner {
  isInstalled(): boolean;
  /**
   * Builds the copy of an example in `folder`, and returns the command for its tests.
   * That command reads the variables ROUNDS and SEED, and prints `RESULT passed NAME` or `RESULT failed NAME` after each test.
   */
  prepare(folder: string): readonly string[];
}

function addRounds(folder: string, ...files: readonly string[]): void {
  for (const file of files) copyFileSync(join(import.meta.dirname, 'rounds', file), join(folder, file));
}

function javaSources(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.java'))
    .map((name) => join(folder, name));
}

export const pytest: Runner = {
  isInstalled: () => pythonWithSdk(PYTHON_SDKS.examples) !== undefined,
  prepare(folder) {
    addRounds(folder, 'rounds.py');
    symlinkSync(join(ROOT, 'kits/python/polymq'), join(folder, 'polymq'));
    return [PYTHON_SDKS.examples.python, '-B', '-m', 'pytest', '-p', 'polymq.plugin', '-p', 'rounds'];
  },
};

export const junit: Runner = {
  isInstalled: () => javaWith(EXAMPLE_JARS) !== undefined,
  prepare(folder) {
    addRounds(folder, 'Rounds.java');
    const projects = [folder, join(ROOT, 'kits/java')];
    const resources = projects.map((project) => join(project, 'src/main/resources'));
    const classPath = ['-cp', ['classes', ...resources, join(EXAMPLE_JARS.jars, '*')].join(delimiter)];
    const javac = ['javac', '-encoding', 'UTF-8', '-proc:none', '-parameters', '-d', 'classes'];
    runTool(folder, [...javac, ...classPath, ...projects.flatMap(javaSources)], BUILD_ENVIRONMENT);
    return ['java', ...classPath, 'Rounds', 'shipping.ShippingTest'];
  },
};

export const goTest: Runner = {
  isInstalled: () => goWithModulesOf(GO_PROGRAMS.example) !== undefined,
  prepare(folder) {
    addRounds(folder, 'rounds_test.go');
    const names = readFileSync(join(folder, 'orders_test.go'), 'utf8').match(/Test\w+(?=\(t )/g) ?? [];
    const entries = names.map((name) => `{"${name}", ${name}}`).join(', ');
    writeFileSync(join(folder, 'all_test.go'), `package orders\nvar allTests = []namedTest{${entries}}\n`);
    const env = { ...BUILD_ENVIRONMENT, GOPROXY: 'off' };
    runTool(folder, ['go', 'mod', 'edit', `-replace=polymq.invalid/polymq=${join(ROOT, 'kits/go')}`], env);
    runTool(folder, ['go', 'test', '-c', '-vet=off', '-ldflags=-s -w', '-o', 'tests'], env);
    return ['./tests', '-test.run=TestRounds'];
  },
};

export const vitest: Runner = {
  isInstalled: () => true,
  prepare(folder) {
    addRounds(folder, 'rounds.mjs', 'rounds.config.mjs');
    const modules = join(folder, 'node_modules');
    mkdirSync(modules);
    symlinkSync(ROOT, join(modules, 'polymq'));
    for (const name of ['@google-cloud', 'vitest'])
      symlinkSync(join(ROOT, 'node_modules', name), join(modules, name));
    return [process.execPath, 'node_modules/vitest/vitest.mjs', 'run', '--config=rounds.config.mjs'];
  },
};
