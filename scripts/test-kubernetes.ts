// `npm run test:kubernetes`: installs and changes the Helm chart on a real Kubernetes. See test/deploy/kubernetes/README.md.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { Command } from 'commander';
import { report } from './counts.ts';
import { buildForTests, runVitest } from './vitest.ts';

const command = new Command('npm run test:kubernetes --')
  .requiredOption('--kubeconfig <file>', 'a cluster made for tests, as the current context of this file')
  .requiredOption('--image <name:tag>', "this checkout's image, which that cluster has or can pull")
  .option('--nats-image <name:tag>', "NATS's image. Default: that of the chart")
  .option(
    '--previous-image <name:tag>',
    'the image of the current release. Without it, the upgrades are skipped',
  )
  .option(
    '--nats-chart <folder>',
    "NATS's own Helm chart. Without it, the tests with your own NATS are skipped",
  )
  .argument('[filters...]', 'parts of the names of test files')
  .showHelpAfterError()
  .parse();
const options = command.opts<{ kubeconfig: string; image: string; natsChart?: string }>();
if (!existsSync(options.kubeconfig)) command.error(`There is no file ${options.kubeconfig}`);

const target = {
  ...options,
  kubeconfig: resolve(options.kubeconfig),
  natsChart: options.natsChart === undefined ? undefined : resolve(options.natsChart),
};
buildForTests();
report([
  await runVitest(['--project=kubernetes:*', ...command.args], {
    env: { POLYMQ_TEST_KUBERNETES: JSON.stringify(target) },
  }),
]);
