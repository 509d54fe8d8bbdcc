// KafkaJS with its default settings: it works through one partition's fetch before the next, and commits at the end of each.
import { Kafka, logLevel } from 'kafkajs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { metricsOf } from '../../../support/broker/server.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { expectHarmless, PATIENTLY, type Order } from './applications.ts';
import { useScenes, type Problem } from './scene.ts';

const newScene = useScenes();
const SAMPLE_MS = 10_001;

/** The handler finishes only as many records as `work` has allowed, so the test decides its pace in the broker's time. */
async function openApplication(partitions: number) {
  const scene = newScene();
  const { name } = scene;
  const producer = await scene.connect(kafka);
  await producer.create(name, { partitions });
  const consumer = new Kafka({
    brokers: [`127.0.0.1:${scene.port('kafka')}`],
    logLevel: logLevel.NOTHING,
  }).consumer({
    groupId: name,
  });
  const counts = { allowed: 0, begun: 0, sent: 0, failed: 0 };
  let gate: PromiseWithResolvers<void> = Promise.withResolvers();
  const allow = (count: number): void => {
    counts.allowed += count;
    gate.resolve();
    gate = Promise.withResolvers();
  };
  onTestFinished(() => {
    allow(Infinity);
    // A fetch of KafkaJS waits for 5 seconds, and so would this.
    void consumer.disconnect();
  });
  return {
    scene,
    counts,
    allow,
    async send(count: number, partition = 0, body: Order = 'ok') {
      counts.sent += count;
      await producer.send(
        name,
        Array.from({ length: count }, () => ({ body, record: { partition } })),
      );
    },
    async start() {
      await consumer.subscribe({ topic: name, fromBeginning: true });
      await consumer.run({
        async eachMessage({ message }) {
          if (String(message.value) === 'fail') throw new Error(`Failure ${++counts.failed}`);
          for (counts.begun++; counts.begun > counts.allowed;) await gate.promise;
        },
      });
    },
    /** Resolves when the handler has begun the record after these, or the group has committed all. */
    async work(count: number) {
      allow(Math.min(count, counts.sent - counts.allowed));
      if (counts.allowed < counts.sent)
        await expect.poll(() => counts.begun, PATIENTLY).toBe(counts.allowed + 1);
      else
        await expect
          .poll(() => scene.api.get('kafka-group', name), PATIENTLY)
          .toMatchObject({ stats: { lag: 0 } });
    },
  };
}

type Application = Awaited<ReturnType<typeof openApplication>>;

/** The problems of each sample. */
async function run(
  app: Application,
  samples: number,
  { sent, finished }: { sent: number; finished: number },
) {
  const seen: (readonly Problem[])[] = [];
  for (let i = 0; i < samples; i++) {
    if (sent > 0) await app.send(sent);
    await app.work(finished);
    seen.push(await app.scene.step(SAMPLE_MS));
  }
  return seen;
}

async function startCommitted(): Promise<Application> {
  const app = await openApplication(1);
  await app.send(1);
  await app.start();
  await app.work(1);
  await app.scene.step(SAMPLE_MS);
  return app;
}

describe('a healthy application', () => {
  it('takes a second for each record of one burst', async () => {
    const app = await startCommitted();
    await app.send(200);
    expect((await run(app, 21, { sent: 0, finished: 10 })).flat()).toEqual([]);
  });

  it('catches up in one partition after the other', async () => {
    const app = await openApplication(3);
    for (const partition of [0, 1, 2]) await app.send(300, partition);
    await app.start();
    expect((await run(app, 46, { sent: 0, finished: 20 })).flat()).toEqual([]);
  });

  it('catches up on a burst while more arrives', async () => {
    const app = await startCommitted();
    await app.send(2_000);
    expect((await run(app, 35, { sent: 20, finished: 100 })).flat()).toEqual([]);
  });
});

describe('an application that is too slow', () => {
  const SLOW = { sent: 200, finished: 50 };
  const BEHIND = [{ code: 'falling-behind', consumer: 'kafkajs', address: '127.0.0.1' }];

  it('falls behind within two minutes, and stays so while its batches grow', async () => {
    const seen = await run(await startCommitted(), 60, SLOW);
    for (const problems of seen.slice(12)) expect(problems).toMatchObject(BEHIND);
    expectHarmless(seen.flat());
  });

  it('has an unknown lag before its first commit, and falls behind once more has arrived than it has fetched', async () => {
    const app = await openApplication(1);
    const { api, name, server } = app.scene;
    await app.send(2_000);
    await app.start();
    await app.work(1);
    const early = await run(app, 13, SLOW);
    expect((await api.get('kafka-group', name))['stats']).not.toHaveProperty('lag');
    expect(await metricsOf(server)).not.toContain(`polymq_kafka_group_lag{group="${name}"}`);
    for (const problems of [early.at(-1), ...(await run(app, 40, SLOW))])
      expect(problems).toMatchObject(BEHIND);
  });
});

it('an application that fails on the first record of two partitions is one problem', async () => {
  const app = await openApplication(2);
  for (const partition of [0, 1]) await app.send(80, partition, 'fail');
  await app.start();
  const seen: Problem[] = [];
  for (let i = 0; i < 4; i++) {
    const failed = app.counts.failed;
    await expect.poll(() => app.counts.failed, PATIENTLY).toBeGreaterThan(failed);
    seen.push(...(await app.scene.step()));
  }
  expect(seen).toMatchObject([
    {
      code: 'partition-blocked',
      waiting: 160,
      message: expect.stringMatching(/offset 0 .* has fetched it \d+ times.* 1 more partition/),
    },
  ]);
  expectHarmless(seen);
});

it.each([
  ['has not committed either', 0],
  ['has committed', 1],
])(
  'a member that never commits is not blamed for a stuck group with its client id that %s',
  async (_, finished) => {
    const app = await openApplication(1);
    const { scene } = app;
    await app.send(1);
    await app.start();
    await app.work(finished);
    await app.send(1);
    await app.work(0);
    const working = new Kafka({
      brokers: [`127.0.0.1:${scene.port('kafka')}`],
      logLevel: logLevel.NOTHING,
    }).consumer({
      groupId: `${scene.name}-working`,
    });
    onTestFinished(() => void working.disconnect());
    let seen = 0;
    await working.subscribe({ topic: scene.name, fromBeginning: true });
    await working.run({
      autoCommit: false,
      eachMessage: () =>
        Promise.resolve().then(() => {
          seen++;
        }),
    });
    const problems = await scene.steps(6, async () => {
      await app.send(1);
      await expect.poll(() => seen, PATIENTLY).toBe(app.counts.sent);
    });
    expect(problems.filter(({ resource }) => resource.name !== scene.name)).toEqual([]);
    if (finished > 0) expect(problems.at(-1)).toMatchObject({ code: 'partition-blocked' });
  },
);
