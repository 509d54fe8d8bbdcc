// Installing, the first steps, and moving from other tools.
import { codeOf } from '../blocks.ts';
import type { Step } from '../plan.ts';
import { IN_CLONE, NO_ENGINE, NPM_CI, SECURED, type Recipes } from './common.ts';

const SAMPLES = '"$CLONE"/test/clients/import/samples';
const COPY_EMULATOR_CONFIG = `cat > Config.json << 'EOF'\n${codeOf('docs/migrate/service-bus-emulator.md', 'UserConfig').join('')}EOF`;
const NEW_PROJECT = 'cd "$(mktemp -d)"\nnpm init --yes > /dev/null';
const RABBITMQ = ['"$CACHE/rabbitmq/lib/rabbitmq/sbin/rabbitmq-server"'];
/** The plan depends on RabbitMQ's count of publishes, which comes seconds later. */
const SAMPLE_ESTATE = `curl -fsS -u ops:secret -X PUT old:15672/api/queues/%2F/invoices -H content-type:application/json \\
  -d '{"durable": true, "arguments": {"x-queue-type": "quorum", "x-delivery-limit": 3, "x-dead-letter-exchange": "amq.direct"}}'
until curl -fsS -u ops:secret old:15672/api/queues/%2F/orders | grep -q '"publish":1'; do sleep 0.5; done`;

const inDevImage = (count: number): Step => ({
  count,
  testedBy: 'test/deploy/files/migration-pages.test.ts',
});
const migration = (files: number) => ({
  '## Change the image': inDevImage(1 + files),
  '## Check it': inDevImage(1),
});

export const START: Recipes = {
  'README.md': {
    setUp: IN_CLONE,
    blocks: {
      'npm ci && npm start': {
        replace: { ...NPM_CI, 'npm test': 'npm test -- src/base/bytes.test.ts' },
        prints: ' passed, 0 failed',
      },
      startTestBroker: { prints: 'pass 1' },
    },
  },
  'docs/first-message.md': { setUp: IN_CLONE, blocks: { 'npm ci': { replace: NPM_CI } } },
  'docs/tutorial.md': {
    setUp: '',
    blocks: { 'node --test': { count: 2, replace: { 'shop.test.mjs': 'shop.test.mjs || true' } } },
  },
  'docs/internals/first-change.md': {
    setUp: 'cd "$CLONE"',
    blocks: {
      'lists the tags': { run: 'npx --no vitest run tag-order || true', prints: '1 failed' },
      localeCompare: {
        file: 'src/connectors/aws/sqs/operations/list-queue-tags.ts',
        after: 'npx --no vitest run tag-order',
      },
      'npm run check': { notRun: "These are CI's own steps." },
    },
  },
  'docs/internals/core-change.md': {
    setUp: 'cd "$CLONE"',
    blocks: {
      'readonly delayMsMax': { file: 'src/core/queue-types.ts' },
      sentSince: { file: 'src/cluster/remote/fields/settings.ts' },
      'delayMsMax: 11': {
        file: 'test/support/cluster/crossing/samples/settings.ts',
        after: 'npx --no vitest run src/cluster/remote/fields',
      },
      'shortens a long delay': { run: 'npx --no vitest run delay-cap || true', prints: '3 failed' },
      askedMs: { file: 'src/core/queue/enqueue/arrival-terms.ts', after: 'npx --no vitest run delay-cap' },
      'DELAY_MS / 2': {
        file: 'test/property/core/admission/arrival.test.ts',
        after: 'npx --no -- vitest run admission/arrival -t delayMsMax',
      },
    },
  },
  'docs/internals/architecture.md': { blocks: { '──': { count: 2, notRun: 'It is a diagram.' } } },
  'docs/install.md': {
    setUp: `${IN_CLONE}\nmkdir -p /path/to\nnpm pack --silent --pack-destination /path/to`,
    blocks: {
      'npm start': { replace: NPM_CI },
      'tar xzf': {
        before: 'cd "$CLONE"\nnpm run release -- --node local archive\ncd release',
        after: 'stop_server',
      },
      '/path/to/polymq-': { before: NEW_PROJECT, after: 'npx --no polymq config' },
      'git+file': { testedBy: 'test/deploy/install/git.test.ts' },
    },
  },
  'docs/reference/packages.md': { setUp: '', blocks: { startPolymq: { prints: 'SQS and SNS are at' } } },
  'docs/dev.md': {
    setUp: '',
    blocks: {
      'dotnet test': {
        before: 'cp "$FIXTURES/shop.yaml" polymq.yaml',
        replace: { 'dotnet test': 'polymq resources get sqs-queue orders' },
      },
      INIT_SCRIPTS_PATH: { needs: ['aws'], after: 'polymq resources get sqs-queue orders' },
      'docker build': NO_ENGINE,
    },
  },
  'docs/configuration.md': {
    setUp: 'cp "$FIXTURES/shop.yaml" polymq.yaml\nexport SHOP_SECRET=secret',
    blocks: {
      // An earlier block has started a broker without TLS and logins.
      '--against-broker': { replace: { 'https://mq-1:8080 --token "$TOKEN"': 'http://127.0.0.1:8080' } },
    },
  },
  'docs/reference/compatibility.md': {
    setUp: `${NEW_PROJECT}\nnpm pkg set scripts.test='printenv POLYMQ_API'`,
  },
  'docs/import.md': {
    setUp: `cp ${SAMPLES}/{elasticmq.conf,template.yaml,serverless.yml} .`,
  },
  'docs/reference/import-terraform.md': {
    setUp: 'cp -r "$FIXTURES/infra" .',
    blocks: {
      // Terraform needs its providers to show a state, and cannot download them here.
      'terraform show': { replace: { 'terraform show -json': 'cat infra/state.json' }, prints: 'orders' },
    },
  },
  'docs/reference/import-azure.md': {
    setUp: `${COPY_EMULATOR_CONFIG}\ncp "$FIXTURES"/arm/* .`,
    blocks: {
      // The Bicep compiler is in none of our registries. The fixture is a template that it could have written.
      'az bicep': { replace: { 'az bicep build --file main.bicep && ': '' }, prints: 'invoices' },
    },
  },
  'docs/migrate/elasticmq.md': { blocks: migration(1) },
  'docs/migrate/localstack.md': { blocks: migration(1) },
  'docs/migrate/pubsub-emulator.md': { blocks: migration(0) },
  'docs/migrate/service-bus-emulator.md': {
    blocks: {
      'polymq:dev': inDevImage(1),
      UserConfig: inDevImage(1),
      '## Check it': inDevImage(1),
      'Endpoint=sb://': {
        before: 'polymq resources create servicebus-queue orders',
        run: 'SERVICEBUS_CONNECTION_STRING=$(cat "$FILE") node "$FIXTURES/shop.mjs" service-bus',
      },
    },
  },
  'docs/migrate/mosquitto.md': {
    blocks: {
      'polymq:dev': { needs: ['docker-compose'], run: 'docker-compose --file "$FILE" config' },
      'docker compose exec': { replace: { 'docker compose exec mqtt ': '' }, prints: 'sensors/kitchen' },
    },
  },
  'docs/migrate/kafka.md': {
    blocks: {
      ...migration(0),
      '## Move a running cluster': {
        count: 2,
        testedBy: 'test/system/other-languages/kafka/mirror-maker.test.ts',
      },
    },
  },
  'docs/migrate/kubemq.md': {
    setUp: '',
    blocks: {
      'polymq import': {
        before: `echo 'connectors: { grpc: { enable: true, port: "50001", subbuffsize: 100 } }' > config.yaml
          echo '{ kind: KubemqCluster, spec: { replicas: 3 } }' > kubemq-cluster.yaml`,
        after: 'grep 50001 polymq.yaml\ncat values.yaml\nrm polymq.yaml',
        prints: 'replicas: 3',
      },
      'polymq serve': { after: 'curl -fsS localhost:9090/openapi.json > /dev/null' },
    },
  },
  'docs/migrate/rabbitmq-back.md': {
    blocks: {
      '# Go back to RabbitMQ': { count: 4, testedBy: 'test/system/other-languages/amqp/going-back.test.ts' },
    },
  },
  'docs/migrate/rabbitmq.md': {
    setUp: '',
    blocks: {
      ...migration(2),
      'prints the plan': { needs: RABBITMQ, before: `start_rabbitmq\n${SECURED}\n${SAMPLE_ESTATE}` },
      'Will move from': { needs: RABBITMQ },
      '--apply --follow': {
        needs: RABBITMQ,
        // Without `--follow`, the command ends by itself.
        replace: { ' --follow': ' --except-queue invoices' },
        after: 'polymq peek amqp.default.orders',
        prints: 'from-rabbitmq',
      },
      'sleep 6': { testedBy: 'test/system/other-languages/amqp/migration/following.test.ts' },
    },
  },
};
