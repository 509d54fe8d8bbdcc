// Deploying, securing and running a broker or a cluster.
import type { Step } from '../plan.ts';
import { IN_CLONE, NO_ENGINE, NPM_CI, SECURED, type Recipes } from './common.ts';

const secured = (count: number): Step => ({ count, testedBy: 'test/deploy/files/secured.test.ts' });
const onKubernetes = (file: string): Step => ({ testedBy: `test/deploy/kubernetes/${file}.test.ts` });
const rendered = (prints: string): Step => ({ replace: { 'helm install': 'helm template' }, prints });
const chartValues = (prints: string): Step => ({
  run: 'helm template polymq deploy/helm/polymq --set image.repository=polymq --values "$FILE"',
  prints,
});

const NATS_URL = 'NATS_URL=nats-1:4222,nats-2:4222,nats-3:4222';
/** Fewer partitions start faster. */
const WITH_NATS = { needs: ['nats-server'], setUp: 'start_nats\nexport NATS_PARTITIONS=4' };
const DELETE_PARTITION_3 = `node --input-type=module << 'EOF'
  import { jetstreamManager } from '@nats-io/jetstream';
  import { connect } from '@nats-io/transport-node';
  const { streams } = await jetstreamManager(await connect({ servers: 'nats-1:4222' }));
  for (const kind of ['journal', 'checkpoint']) await streams.delete('polymq-' + kind + '-3');
  process.exit(0);\nEOF`;
const OWN_CERTIFICATE =
  'openssl req -x509 -newkey rsa:2048 -nodes -keyout server.key -out server.pem -subj /CN=localhost -addext subjectAltName=DNS:localhost';
const PROMTOOL: Step = {
  needs: ['promtool'],
  before: 'cp "$CLONE/deploy/monitoring/alerts.yaml" .',
  run: 'promtool check config "$FILE"',
};

export const OPERATION: Recipes = {
  'deploy/README.md': {
    setUp: IN_CLONE,
    blocks: {
      '## Docker': { ...NO_ENGINE, count: 2 },
      // Without an engine, Compose can only load the files.
      '## Docker Compose': {
        count: 2,
        needs: ['docker-compose'],
        replace: {
          'docker compose': 'docker-compose',
          'up --build --wait': 'config --quiet',
          'exec polymq-1 polymq cluster status': 'config polymq-1',
        },
      },
      '## systemd': {
        needs: ['systemd-analyze', 'useradd'],
        // No service manager runs, so the unit is verified, enabled, and its command is started.
        replace: {
          ...NPM_CI,
          'systemctl daemon-reload': 'systemd-analyze verify polymq.service',
          'enable --now': 'enable',
        },
        after: `set -a; . /etc/polymq/polymq.env; set +a\n"$(npm prefix --global)"/bin/polymq serve --all`,
      },
      '## A secured broker': secured(2),
    },
  },
  'docs/kubernetes.md': {
    setUp: IN_CLONE,
    needs: ['helm'],
    blocks: {
      'image.repository=registry.example.com/polymq\n': rendered('kind: StatefulSet'),
      '--set mode=cluster': rendered('name: polymq-nats'),
      'helm test': onKubernetes('cluster'),
      '## Configure': chartValues('priorityClassName: high-priority'),
      '## Connect': chartValues('name: polymq-kafka'),
      'secure:\n': chartValues('name: polymq-admin'),
      'users add shop': onKubernetes('secured'),
      'kubectl delete pods': onKubernetes('cluster'),
      'networkPolicy:': chartValues('kind: NetworkPolicy'),
      '## Scale': chartValues('kind: StatefulSet'),
      '## Upgrade': onKubernetes('cluster'),
      'kind: PersistentVolumeClaim': onKubernetes('cluster'),
      'backup: {': chartValues('kind: CronJob'),
      'restore.claim=': onKubernetes('cluster'),
      '## Monitor': chartValues('kind: PrometheusRule'),
      'helm install nats': onKubernetes('own-nats'),
      'nats-0.nats-headless': chartValues('kind: PodDisruptionBudget'),
      '### Keep users in a Secret': onKubernetes('secured'),
      '## Uninstall': onKubernetes('secured'),
    },
  },
  'docs/reference/helm-chart.md': {
    setUp: IN_CLONE,
    needs: ['helm'],
    blocks: {
      '### Use the files of `polymq secure`': secured(2),
    },
  },
  'docs/single-node.md': { setUp: '' },
  'docs/reference/upgrade-notes.md': { setUp: 'polymq serve' },
  'docs/backup-and-upgrade.md': {
    ...WITH_NATS,
    setUp: `${WITH_NATS.setUp}\npolymq serve\npolymq send orders kept`,
    blocks: {
      'store export': {
        before: `STORE_ENGINE=nats ${NATS_URL} polymq serve\nstop_server`,
      },
      './restored': {
        before: 'polymq secure etc',
        after: '(. etc/admin.env && polymq peek orders)\nstop_server',
        prints: 'kept',
      },
      'nats-1:4222 polymq store import': {
        before: 'export NATS_NAME=moved',
        after: `STORE_ENGINE=nats ${NATS_URL} polymq serve\npolymq peek orders`,
        prints: 'kept',
      },
    },
  },
  'docs/cluster.md': {
    ...WITH_NATS,
    blocks: {
      'can it lose a host': {
        before: `STORE_ENGINE=nats ${NATS_URL} polymq serve --all\npolymq resources create sqs-queue orders`,
      },
    },
  },
  'docs/troubleshooting.md': {
    blocks: {
      'sqs.ordres': {
        before: 'polymq resources create sqs-queue orders\npolymq send sqs.ordres stray',
        after: 'polymq peek sqs.orders',
        prints: 'stray',
      },
      'accept-loss': {
        needs: WITH_NATS.needs,
        before: `${WITH_NATS.setUp}
          STORE_ENGINE=nats ${NATS_URL} polymq serve
          stop_server
          ${DELETE_PARTITION_3}
          echo '{ store: { engine: nats }, nats: { url: "nats-1:4222" } }' > polymq.yaml`,
      },
    },
  },
  'docs/reference/own-nats.md': {
    ...WITH_NATS,
    blocks: {
      '## NATS settings': { count: 2, testedBy: 'test/deploy/files/nats-settings.test.ts' },
      'permissions {': { testedBy: 'test/system/nats/permissions.test.ts' },
    },
  },
  'docs/reference/cluster-health.md': {
    needs: ['nats-server'],
    // The trial on one machine that cluster-hosts.md describes.
    setUp: `polymq cluster init cluster --hosts 127.0.0.2,127.0.0.3,127.0.0.4 --storage 1GiB
      for host in cluster/127.*; do env -C $host GOGC=25 nats-server --config nats.conf & done
      for host in cluster/127.*; do env -C $host NATS_PARTITIONS=2 polymq serve --config polymq.yaml & done &
      . cluster/admin.env`,
  },
  'docs/cluster-hosts.md': {
    blocks: {
      "# A cluster's hosts": { count: 12, testedBy: 'test/cluster-faults/hosts/host-procedures.test.ts' },
    },
  },
  'docs/security.md': {
    setUp: '',
    blocks: {
      CONNECTORS_AWS_WEBHOOK_ALLOW: { after: 'polymq serve --config etc/polymq.yaml' },
      // The page's later commands run in another shell than the broker's, and this proxy does not exist.
      NODE_USE_ENV_PROXY: { after: 'unset NODE_USE_ENV_PROXY HTTPS_PROXY HTTP_PROXY' },
    },
  },
  'docs/logins.md': {
    setUp: 'export ADMIN_PASSWORD=admin-password BILLING_PASSWORD=billing-password',
    blocks: {
      SECURITY_CERT_FILENAME: {
        before: OWN_CERTIFICATE,
        after: 'polymq serve --all\ncurl -fsS --cacert server.pem https://localhost:8080/ready',
      },
      CONNECTORS_AWS_CREDENTIALS: { after: 'polymq serve --all' },
      CONNECTORS_KAFKA_USERS: { after: 'polymq serve --all' },
      BROWSER_ALLOWED_ORIGINS: {
        after: `polymq serve --all
          curl -fsS --cacert server.pem https://localhost:8080/api/v1/queues -H 'Origin: https://app.example.com' --oauth2-bearer "$token"`,
      },
    },
  },
  'docs/access-rules.md': {
    setUp: SECURED,
    blocks: {
      'users grant shop': {
        needs: ['jq'],
        after: `shop=$(polymq users rotate shop --json | jq -r .secret.token)
          polymq resources create sqs-queue shop-orders --token "$shop"
          if polymq resources create sqs-queue invoices --token "$shop"; then false; fi`,
      },
      ClientID: {
        file: 'policy.yaml',
        before: 'unset POLYMQ_API POLYMQ_TOKEN POLYMQ_CA',
        run: `STORE_PATH=other polymq serve --all > /dev/null &
          eventually curl -f localhost:8080/ready
          polymq send invoices hello --client-id billing
          ! polymq send invoices hello --client-id shop-1`,
      },
      AUTHORIZATION_FILE_PATH: { before: 'stop_server' },
    },
  },
  'docs/reference/owners.md': {
    setUp: `${SECURED}\npolymq users add billing`,
    blocks: { deliveries: { prints: '"deliveries":[]' } },
  },
  'docs/identity-providers.md': {
    // The provider does not answer, which the page allows for.
    setUp: 'polymq secure etc\n. etc/admin.env',
    blocks: {
      AUTHENTICATION_OIDC_ISSUER: { after: 'polymq serve --config etc/polymq.yaml' },
      'group:billing': {
        before: 'AUTHENTICATION_OIDC_GROUPS_CLAIM=groups polymq serve --config etc/polymq.yaml',
      },
      AUTHENTICATION_OIDC_TOKEN_FILENAME: {
        before: `account=/var/run/secrets/kubernetes.io/serviceaccount
          install -D etc/ca.pem $account/ca.crt
          echo token > $account/token`,
        after: 'polymq serve --config etc/polymq.yaml',
      },
    },
  },
  'docs/monitoring.md': {
    blocks: {
      'localhost:8080/metrics': { prints: 'polymq_messages' },
      "['localhost:8080']": PROMTOOL,
      'users add prometheus': secured(1),
      credentials_file: secured(1),
    },
  },
};
