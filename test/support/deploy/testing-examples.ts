import { join } from 'node:path';

export const TESTING_EXAMPLES = join(import.meta.dirname, '../../../examples/testing');

/** Maven's downloads for the JUnit example. Not in .cache/tools, which conda must find missing or empty. */
export const MAVEN_REPOSITORY = join(import.meta.dirname, '../../../.cache/maven');

/** `npm run test:setup` and the test must build with the same options, or the test would miss the caches. */
export const BUILD_ENVIRONMENT = {
  CGO_ENABLED: '0',
  // Without the optimising compiler, a short-lived JVM needs half the CPU time.
  JAVA_TOOL_OPTIONS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC',
} as const;

export const GO_TEST = ['test', '-vet=off', '-count=1'] as const;

/** The goals of `mvn test`, without the resources plugin, which the example does not need. */
export const MAVEN_TEST = [
  '--batch-mode',
  `-Dmaven.repo.local=${MAVEN_REPOSITORY}`,
  'compiler:compile',
  'compiler:testCompile',
  'surefire:test',
] as const;
