import { register } from 'prom-client';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { DurationHistogram } from '../../src/base/duration-histogram.ts';
import { nextTurn } from '../../src/base/turn.ts';
import { channelName, type ChannelName } from '../../src/core/channel-name.ts';
import type { QueueStats } from '../../src/core/queue-stats-types.ts';
import { DEFAULT_QUEUE_SETTINGS } from '../../src/core/queue-types.ts';
import { createMetrics, type Metrics } from '../../src/ops/metrics.ts';
import { QUEUES_WITH_GAUGES_MAX } from '../../src/ops/queue-metrics.ts';

function stats(channel: ChannelName, ready: number): QueueStats {
  return {
    channel,
    settings: DEFAULT_QUEUE_SETTINGS,
    ready,
    delayed: 1,
    inFlight: 2,
    bytes: 10,
    subChannels: 0,
    consumers: 1,
    waiters: 0,
    firstSequence: 1,
    lastSequence: 9,
    sent: 9,
    delivered: 4,
    acknowledged: 3,
    expired: 0,
    deadLettered: 1,
  };
}

describe('metrics', () => {
  const commitDurations = new DurationHistogram();
  for (const ms of [1, 5, 20_000]) commitDurations.observe(ms);
  const opened: Metrics[] = [];
  afterEach(() => {
    for (const metrics of opened.splice(0)) metrics.stop();
  });

  function metricsOf(depths: ReadonlyMap<string, number>): Metrics {
    const metrics = createMetrics({
      broker: {
        channelNames: (kind) => (kind === 'queue' ? [...depths.keys()].map(channelName) : []),
        queueStats: (channel) => stats(channel, depths.get(channel) ?? 0),
        logStats: () => undefined,
      },
      stats: () => ({
        queues: 1,
        subChannels: 2,
        logs: 3,
        messages: 4,
        outboxMessages: 0,
        memoryBytes: 5,
        liveBytes: 6,
        checkpoints: 7,
        cleanedBytes: 8,
        deletedQueueEvents: { sent: 100, delivered: 0, acknowledged: 0, expired: 0, deadLettered: 0 },
        resourceAlarm: 'the disk is nearly full',
      }),
      journal: {
        resourceAlarm: 'the disk is nearly full',
        space: () => ({ freeBytes: 5, usedBytes: 6 }),
        stats: () => ({
          entries: 1,
          bytes: 2,
          groups: 3,
          syncs: 4,
          commitMsMax: 5,
          commitDurations,
        }),
      },
      connectors: () => [
        {
          name: 'aws',
          status: () => ({
            connections: 2,
            counters: { requests: 8, errors_total: 1, open_streams: 2 },
            gauges: ['open_streams'],
            families: [
              {
                name: 'own_seconds',
                help: 'Seconds.',
                type: 'histogram',
                samples: [{ suffix: '_bucket', labels: { le: '1' }, value: 3 }],
              },
            ],
          }),
        },
      ],
      security: () => ({ tokensRefused: 6, refusals: [{ kind: 'queue', access: 'read', count: 7 }] }),
      version: '1.2.3',
      clock: { now: () => 0 },
    });
    opened.push(metrics);
    return metrics;
  }

  const valueOf = (text: string, series: string): number =>
    Number(
      text
        .split('\n')
        .find((line) => line.startsWith(`${series} `))
        ?.split(' ')
        .at(-1),
    );

  it('adds the queues up and shows each', async () => {
    const text = await metricsOf(
      new Map([
        ['sqs.a', 3],
        ['sqs.b', 4],
      ]),
    ).render();
    expect(valueOf(text, 'polymq_queues')).toBe(2);
    expect(valueOf(text, 'polymq_messages{state="ready"}')).toBe(7);
    expect(valueOf(text, 'polymq_messages{state="in_flight"}')).toBe(4);
    expect(valueOf(text, 'polymq_messages_bytes')).toBe(20);
    expect(valueOf(text, 'polymq_queue_messages{queue="sqs.b",state="ready"}')).toBe(4);
  });

  it('shows journal, space, connectors, process and build', async () => {
    const text = await metricsOf(new Map()).render();
    expect(valueOf(text, 'polymq_journal_syncs_total')).toBe(4);
    expect(valueOf(text, 'polymq_store_low')).toBe(1);
    expect(valueOf(text, 'polymq_store_referenced_bytes')).toBe(6);
    expect(valueOf(text, 'polymq_resource_alarm')).toBe(1);
    expect(valueOf(text, 'polymq_message_groups')).toBe(2);
    expect(valueOf(text, 'polymq_connector_connections{connector="aws"}')).toBe(2);
    expect(valueOf(text, 'polymq_access_refused_total{kind="queue",access="read"}')).toBe(7);
    expect(valueOf(text, 'polymq_tokens_refused_total')).toBe(6);
    expect(text).toContain('# TYPE own_seconds histogram');
    expect(valueOf(text, 'own_seconds_bucket{le="1"}')).toBe(3);
    expect(valueOf(text, 'polymq_process_memory_bytes{kind="rss"}')).toBeGreaterThan(1_000_000);
    expect(text).toContain('polymq_build_info{version="1.2.3",node="');
    expect(valueOf(text, 'polymq_event_loop_delay_seconds{quantile="1"}')).toBeGreaterThanOrEqual(0);
  });

  it('gives gauges of their own to the deepest queues only', async () => {
    const depths = new Map<string, number>();
    for (let i = 0; i < QUEUES_WITH_GAUGES_MAX + 5; i++) depths.set(`q.${i}`, i);
    const text = await metricsOf(depths).render();
    expect(text.match(/polymq_queue_messages\{.*state="ready"/g)).toHaveLength(QUEUES_WITH_GAUGES_MAX);
    expect(text).not.toContain('polymq_queue_messages{queue="q.4"');
    expect(text).toContain(`polymq_queue_messages{queue="q.${QUEUES_WITH_GAUGES_MAX + 4}"`);
  });

  it('has counters and histograms, and shows each value under one name', async () => {
    const text = await metricsOf(new Map([['sqs.a', 3]])).render();
    const types = [...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)];
    for (const [, name = '', type] of types) expect(type === 'counter', name).toBe(name.endsWith('_total'));
    expect(valueOf(text, 'polymq_journal_commits_total')).toBe(3);
    expect(valueOf(text, 'polymq_message_events_total{event="sent"}')).toBe(109);
    expect(text.match(/^polymq_connector_count.*/gm)).toEqual([
      'polymq_connector_count{connector="aws",counter="open_streams"} 2',
    ]);
    expect(text.match(/^polymq_connector_events_total.*/gm)).toEqual([
      'polymq_connector_events_total{connector="aws",event="requests"} 8',
      'polymq_connector_events_total{connector="aws",event="errors"} 1',
    ]);
    const commits = (series: string): number =>
      valueOf(text, `polymq_journal_commit_duration_seconds_${series}`);
    expect(['0.0005', '0.001', '0.005', '10', '+Inf'].map((le) => commits(`bucket{le="${le}"}`))).toEqual([
      0, 1, 2, 2, 3,
    ]);
    expect([commits('count'), commits('sum')]).toEqual([3, 20.006]);
  });

  it('never lowers a counter when queues move to another node', async () => {
    const depths = new Map([
      ['a', 1],
      ['b', 1],
    ]);
    const metrics = metricsOf(depths);
    const delivered = async (): Promise<number> =>
      valueOf(await metrics.render(), 'polymq_message_events_total{event="delivered"}');
    expect(await delivered()).toBe(8);
    depths.delete('b');
    expect(await delivered()).toBe(8);
    depths.set('c', 1);
    expect(await delivered()).toBe(12);
  });

  it('keeps the brokers of one process apart, and escapes label values', async () => {
    const [first, second] = await Promise.all(
      ['a"b', 'c\\d'].map((name) => metricsOf(new Map([[name, 1]])).render()),
    );
    const queuesIn = (text = ''): unknown => text.match(/(?<=queue=).*(?=,state="ready")/g);
    expect([queuesIn(first), queuesIn(second)]).toEqual([['"a\\"b"'], ['"c\\\\d"']]);
    expect(register.getMetricsAsArray()).toEqual([]);
  });

  it('runs one scrape at a time, and gives nobody values from before the request', async () => {
    const depths = new Map([['a', 1]]);
    const scans = vi.spyOn(depths, 'keys');
    const metrics = metricsOf(depths);
    const first = metrics.render();
    await nextTurn();
    depths.set('b', 1);
    const texts = await Promise.all([first, ...Array.from({ length: 20 }, () => metrics.render())]);
    expect(texts.map((text) => valueOf(text, 'polymq_queues'))).toEqual([1, ...Array<number>(20).fill(2)]);
    expect(scans).toHaveBeenCalledTimes(2);
  });

  it('scrapes again after a scrape has failed', async () => {
    const depths = new Map([['a', 1]]);
    vi.spyOn(depths, 'keys').mockImplementationOnce(() => {
      throw new Error('broken');
    });
    const metrics = metricsOf(depths);
    await expect(metrics.render()).rejects.toThrow('broken');
    expect(valueOf(await metrics.render(), 'polymq_queues')).toBe(1);
  });

  it('forgets a queue that went away', async () => {
    const depths = new Map([['sqs.a', 3]]);
    const metrics = metricsOf(depths);
    await metrics.render();
    depths.clear();
    expect(await metrics.render()).not.toContain('sqs.a');
  });
});
