/** @type {import('knip').KnipConfig} */
export default {
  entry: [
    'src/app/main.ts',
    'src/app/index.ts',
    'src/app/testing/{index,thread}.ts',
    'src/transport/net/threads/thread.ts',
    // The images' scripts import these from dist/.
    'src/app/health-check.ts',
    'src/connectors/kafka/tools/run-tool.ts',
    'scripts/*.{ts,js}',
    'bench/**/*.ts',
    'examples/**/*.ts',
    'test/**/*.test.ts',
    'test/**/*.contract.ts',
    'test/{clients,cluster-faults/hosts,crash,deploy/image,fuzz,upgrade}/**/*.ts',
    'test/compare/*/suite.ts',
    'test/simulation/{run,search}.ts',
    'test/connector-rules/support/record-modules.ts',
    'test/connector-rules/support/track-pooled-buffers.ts',
    'test/support/harness/*.setup.ts',
    'test/system/other-languages/service-bus/vendor/*.ts',
    'web/src/main.tsx',
    'web/vite.config.ts',
  ],
  project: [
    'src/**/*.ts',
    'test/**/*.ts',
    'bench/**/*.ts',
    'scripts/**/*.{ts,js}',
    'examples/**/*.ts',
    'web/**/*.{ts,tsx}',
  ],
  ignore: ['**/gen/**'],
  // Called by name from scripts, not imported.
  // The font is named in a style sheet.
  ignoreDependencies: ['@fontsource-variable/inter', 'dependency-cruiser', 'jest', '@typescript/native'],
  // Programs of the machine, looked for before they are used.
  ignoreBinaries: [
    'apt-get',
    'podman',
    'taskset',
    'epmd',
    'mount',
    'umount',
    'unshare',
    'ip',
    'systemd-analyze',
    'tc',
    'wineserver',
    'rabbitmqctl',
    'rabbitmq-diagnostics',
  ],
  // Contracts and types may stand ready for the next implementation.
  ignoreExportsUsedInFile: true,
  rules: { types: 'off', enumMembers: 'off' },
};
