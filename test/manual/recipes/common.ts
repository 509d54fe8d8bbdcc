// What several pages' recipes share.
import { codeOf } from '../blocks.ts';
import type { Recipe, Step } from '../plan.ts';

export type Recipes = Readonly<Record<string, Recipe>>;

export const NO_ENGINE: Step = {
  notRun: 'It needs a container engine and a base image. `npm run test:image` builds and runs both images.',
};

/** For the pages that use the function `awsl`. */
export const WITH_AWSL = {
  needs: ['aws'],
  setUp: `polymq dev\n${codeOf('docs/protocols/aws.md', 'awsl() {').join('').replace('awsl sqs list-queues', '')}`,
} as const;

/** Starts `polymq dev` with these declarations, given as YAML on one line. */
export function devWith(declarations: string): string {
  return `echo '${declarations}' > declared.yaml\npolymq dev --config declared.yaml`;
}

/** Kafka's scripts only start these classes. */
export const WITH_KAFKA_TOOLS: Step = {
  needs: ['java', '"$CACHE/sdks/kafka"'],
  before: `kafka-configs.sh() { java -cp "$CACHE/sdks/kafka/*" org.apache.kafka.tools.ConfigCommand "$@"; }
    kafka-console-share-consumer.sh() { java -cp "$CACHE/sdks/kafka/*" org.apache.kafka.tools.consumer.ConsoleShareConsumer "$@"; }`,
};

export const SECURED = 'polymq secure etc\npolymq serve --config etc/polymq.yaml\n. etc/admin.env';

/** Goes to the clone, whose build is up to date, and keeps its scripts from building again. */
export const IN_CLONE = 'cd "$CLONE"\n: > scripts/build.js\n: > scripts/prepare.js';
/** CI begins with the real command. This checks the lock file. */
export const NPM_CI = { 'npm ci': 'npm ci --dry-run --silent' };

/** A fragment that uses `mq`. `given` can use `shop`, `sqs` and `QueueUrl`, and `then` what the fragment declares. */
export function withKit(given = '', then = ''): Step {
  return {
    within: `
      import assert from 'node:assert/strict';
      import { execFileSync } from 'node:child_process';
      import { SQS } from '@aws-sdk/client-sqs';
      import { startTestBroker } from 'polymq/testing';
      const { FIXTURES } = process.env;
      const mq = await startTestBroker({ strict: true, config: FIXTURES + '/shop.yaml' });
      Object.assign(process.env, mq.env);
      const shop = (...tasks) => execFileSync('node', [FIXTURES + '/shop.mjs', ...tasks]);
      const sqs = new SQS();
      const { QueueUrl } = await sqs.getQueueUrl({ QueueName: 'orders' });
      ${given}
      BLOCK
      ${then}
      process.exit(0);`,
  };
}
