import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { startForwarded } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { program } from '../../support/harness/foreign.ts';
import {
  byQueue,
  DASHBOARD_QUERIES,
  RULES,
  RULES_FILE,
  seriesOf,
} from '../../support/deploy-files/monitoring.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { callDocumented } from '../../support/protocol-helpers/openapi.ts';
import { urlOf } from '../../support/broker/server.ts';

const promtool = program('promtool');

/** One sample a minute for half an hour, by series without its `job` and `instance` labels. */
type Samples = Readonly<Record<string, string>>;

const HEALTHY: Samples = {
  'polymq_queue_oldest_message_age_seconds{queue="sqs.orders"}': '2+0x30',
  'polymq_queue_idle_seconds{queue="sqs.orders"}': '0+0x30',
  'polymq_queue_dead_letters_total{queue="sqs.orders"}': '7+0x30',
  // Neither an unused empty queue nor a dead-letter queue is a backlog.
  'polymq_queue_oldest_message_age_seconds{queue="sqs.unused"}': '0+0x30',
  'polymq_queue_idle_seconds{queue="sqs.unused"}': '0+60x30',
  'polymq_queue_oldest_message_age_seconds{queue="sqs.orders-DLQ"}': '0+60x30',
  'polymq_queue_idle_seconds{queue="sqs.orders-DLQ"}': '0+60x30',
  'polymq_store_free_bytes{}': '9000000000+0x30',
  'polymq_storage_quota_used_bytes{quota="shop"}': '80+0x30',
  'polymq_storage_quota_limit_bytes{quota="shop"}': '100+0x30',
  'polymq_disk_alarm{}': '0+0x30',
  'polymq_memory_alarm{}': '0+0x30',
  'polymq_store_unavailable{}': '0+0x30',
  'polymq_damaged_messages_total{}': '0+0x30',
  'polymq_journal_commit_duration_seconds_bucket{le="0.1"}': '0+100x30',
  'polymq_journal_commit_duration_seconds_bucket{le="1"}': '0+100x30',
  'polymq_journal_commit_duration_seconds_bucket{le="+Inf"}': '0+100x30',
  'polymq_partitions_without_leader{}': '0+0x30',
  'polymq_cluster_controller_leader{}': '1+0x30',
  'polymq_event_loop_delay_seconds{quantile="0.99"}': '0.01+0x30',
  'polymq_problems{code="group-blocked"}': '0+0x30',
  'up{}': '1+0x30',
};

/** The one alert that fires after half an hour, and how the samples differ from the healthy ones. */
const CASES: readonly (readonly [string | undefined, Samples])[] = [
  [undefined, {}],
  [undefined, { 'polymq_queue_dead_letters_total{queue="sqs.orders"}': '7+0x25 0+0x4' }],
  ['PolymqBacklogOld', { 'polymq_queue_oldest_message_age_seconds{queue="sqs.orders"}': '0+60x30' }],
  [
    'PolymqBacklogWithoutConsumers',
    { 'polymq_queue_oldest_message_age_seconds{queue="sqs.unused"}': '0+0x15 60+60x14' },
  ],
  ['PolymqQueuePaused', { 'polymq_queue_paused{queue="sqs.orders"}': '1+0x30' }],
  ['PolymqGroupPaused', { 'polymq_queue_paused{group="billing"}': '1+0x30' }],
  [undefined, { 'polymq_queue_paused{queue="sqs.orders"}': '_x25 1+0x4' }],
  ['PolymqDeadLetters', { 'polymq_queue_dead_letters_total{queue="sqs.orders"}': '0+0x25 1+0x4' }],
  ['PolymqConsumerProblem', { 'polymq_problems{code="group-blocked"}': '0+0x20 1+0x9' }],
  ['PolymqMessagesUnrouted', { 'polymq_messages_dropped_total{reason="unrouted"}': '0+1x30' }],
  ['PolymqRestartNeeded', { 'polymq_restart_needed{}': '1+0x30' }],
  [undefined, { 'polymq_restart_needed{}': '0+0x25 1+0x4' }],
  ['PolymqDiskFillingUp', { 'polymq_store_free_bytes{}': '1000000000+0x30' }],
  ['PolymqStorageQuotaNearlyFull', { 'polymq_storage_quota_used_bytes{quota="shop"}': '95+0x30' }],
  ['PolymqDiskAlarm', { 'polymq_disk_alarm{}': '1+0x30' }],
  ['PolymqMemoryAlarm', { 'polymq_memory_alarm{}': '1+0x30' }],
  ['PolymqMemoryLimitReached', { 'polymq_memory_actions_total{action="closed"}': '0+1x30' }],
  [undefined, { 'polymq_memory_actions_total{action="paused"}': '0+1x30' }],
  ['PolymqSlowCommits', { 'polymq_journal_commit_duration_seconds_bucket{le="0.1"}': '0+90x30' }],
  ['PolymqStoreFailure', { 'polymq_store_unavailable{}': '1+0x30' }],
  ['PolymqRouteBacklog', { 'polymq_route_backlog_messages{route="r"}': '2000000+0x30' }],
  ['PolymqMessagesDropped', { 'polymq_messages_dropped_total{reason="target-missing"}': '0+1x30' }],
  ['PolymqMessagesDropped', { 'polymq_messages_dropped_total{reason="queue-full"}': '0+1x30' }],
  ['PolymqDamagedMessages', { 'polymq_damaged_messages_total{}': '1+0x30' }],
  ['PolymqClusterWithoutLeader', { 'polymq_partitions_without_leader{}': '1+0x30' }],
  ['PolymqClusterWithoutLeader', { 'polymq_cluster_controller_leader{}': '0+0x30' }],
  [undefined, { 'polymq_kafka_group_lag{group="billing"}': '9000-100x30' }],
  ['PolymqConsumerLag', { 'polymq_kafka_group_lag{group="billing"}': '0+100x30' }],
  [undefined, { 'polymq_cluster_can_lose_host{answer="yes"}': '1+0x30' }],
  [undefined, { 'polymq_cluster_can_lose_host{answer="no"}': '0+0x27 1+0x2' }],
  ['PolymqClusterCannotLoseHost', { 'polymq_cluster_can_lose_host{answer="no"}': '1+0x30' }],
  ['PolymqClusterHealthUnknown', { 'polymq_cluster_can_lose_host{answer="unknown"}': '1+0x30' }],
  [
    'PolymqDeclarationSkipped',
    { 'polymq_cluster_declaration_skipped{declaration="routes[0] (a)"}': '1+0x30' },
  ],
  ['PolymqOverloaded', { 'polymq_event_loop_delay_seconds{quantile="0.99"}': '0.5+0x30' }],
  [undefined, { 'polymq_certificate_expiry_timestamp_seconds{certificate="server"}': `${22 * 86_400}+0x30` }],
  [
    'PolymqCertificateExpiring',
    { 'polymq_certificate_expiry_timestamp_seconds{certificate="server"}': `${20 * 86_400}+0x30` },
  ],
  ['PolymqDown', { 'up{}': '0+0x30' }],
];

const inputOf = (samples: Samples) =>
  Object.entries({ ...HEALTHY, ...samples }).map(([series, values]) => ({
    series: series.replace('{', '{job="polymq",instance="node-1",'),
    values,
  }));

describe.skipIf(promtool === undefined)('promtool', () => {
  const folder = temporaryFolder();
  afterAll(() => folder.remove());

  function expectSuccess(...args: string[]): void {
    const { status, stdout, stderr } = spawnSync(promtool ?? '', args, { encoding: 'utf8' });
    expect(status, stdout + stderr).toBe(0);
  }

  function fileWith(name: string, content: object): string {
    const path = join(folder.path, name);
    writeFileSync(path, JSON.stringify(content));
    return path;
  }

  it('accepts the alert rules', () => expectSuccess('check', 'rules', RULES_FILE));

  it('fires each alert for its cause and for no other', () => {
    expect(new Set(CASES.flatMap(([alert]) => alert ?? []))).toEqual(
      new Set(RULES.map(({ alert }) => alert)),
    );
    const tests = CASES.map(([alert, samples]) => ({
      interval: '1m',
      input_series: inputOf(samples),
      promql_expr_test: [
        {
          expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
          eval_time: '30m',
          exp_samples: alert === undefined ? [] : [{ labels: `{alertname="${alert}"}`, value: 1 }],
        },
      ],
    }));
    expectSuccess('test', 'rules', fileWith('tests.yaml', { rule_files: [RULES_FILE], tests }));
  });

  it('names the queue in an alert about one, and fires no second alert without the name', () => {
    const ofProblem = {
      'polymq_problems{code="redelivery-loop"}': '1+0x30',
      'polymq_resource_problems{code="redelivery-loop",queue="a"}': '1+0x30',
    };
    const ofFirstDrop = {
      'polymq_messages_dropped_total{reason="queue-full"}': '5+0x25 6+0x4',
      'polymq_queue_dropped_total{queue="a",reason="queue-full"}': '_x26 1+0x4',
      'polymq_queue_dropped_total{queue="earlier",reason="queue-full"}': '5+0x30',
      'polymq_queue_dropped_total{queue="chosen",reason="purged"}': '0+1x30',
    };
    const tests = [ofProblem, ofFirstDrop].map((samples) => ({
      interval: '1m',
      input_series: inputOf(samples),
      promql_expr_test: [
        {
          expr: 'count by (queue) (ALERTS{alertstate="firing"})',
          eval_time: '30m',
          exp_samples: [{ labels: '{queue="a"}', value: 1 }],
        },
      ],
    }));
    expectSuccess('test', 'rules', fileWith('names.yaml', { rule_files: [RULES_FILE], tests }));
  });

  it("parses the dashboard's queries", () => {
    const rules = DASHBOARD_QUERIES.map(({ expr }, i) => ({ record: `query:${i}`, expr }));
    expectSuccess('check', 'rules', fileWith('queries.yaml', { groups: [{ name: 'dashboard', rules }] }));
  });
});

describe.skipIf(natsMissing !== undefined)('a cluster', () => {
  it('reports the age of each queue on one node, the metrics of the rules, and its documented status', async () => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    const config = { host: '127.0.0.1', api: { port: 0 }, grpc: { enable: false }, rest: { enable: false } };
    const cluster = await startForwarded(
      { config: { ...config, nats: { partitions: 3, replicas: 1 } } },
      'metrics',
      nats.url,
    );
    onTestFinished(() => cluster.stop(0));
    const names = ['a', 'b', 'c', 'd', 'e', 'f'];
    const messages = names.map((name) => ({ channel: channelName(name), body: Buffer.from('x') }));
    await cluster.leader.broker.send(messages, { form: 'send', createMissing: true });

    let texts: string[] = [];
    const queuesWithAge = async (): Promise<string[]> => {
      texts = await Promise.all(
        cluster.nodes.map(async (node) => (await fetch(`${urlOf(node, 'api')}/metrics`)).text()),
      );
      return texts
        .flatMap((text) => Object.entries(byQueue(text, 'queue_oldest_message_age_seconds')))
        .flatMap(([queue, age]) => (age > 0 ? [queue] : []))
        .sort();
    };
    await expect.poll(queuesWithAge, { timeout: 30_000 }).toEqual(names);
    const exported = seriesOf(texts.join('')).map(({ name }) => name);
    const used = RULES.flatMap(({ expr }) => expr.match(/polymq_\w+/g) ?? []);
    // This cluster has no Kafka, routes, TLS, quotas, declarations, problems, pauses or drops.
    expect(
      used.filter(
        (name) =>
          !exported.includes(name) &&
          !/_(kafka|route|certificate|quota|declaration|resource|queue_dropped|queue_paused)(_|$)/.test(name),
      ),
    ).toEqual([]);
    for (const node of cluster.nodes) {
      const page = await fetch(`${urlOf(node, 'api')}/api/v1/queues/a`);
      expect(await page.json()).toMatchObject({ sent: 1, returned: 0 });
    }
    await callDocumented(urlOf(cluster.leader, 'api'), 'GET /api/v1/cluster', 200, {
      query: { channel: 'a' },
    });
  });
});
