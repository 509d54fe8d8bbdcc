// A healthy and a broken application of each library, with its default settings. The test moves the broker's clock.
import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  countOf,
  expectFailingOnAll,
  expectHarmless,
  expectHealthy,
  orders,
  PATIENTLY,
  type Order,
} from '../../../clients/cross-protocol/problems/applications.ts';
import { useScenes, type Scene } from '../../../clients/cross-protocol/problems/scene.ts';
import { javaWith, pythonWithSdk } from '../../../support/harness/foreign.ts';
import { KAFKA_JARS, KIT_JARS, PYTHON_SDKS } from '../../../support/harness/sdks.ts';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';

const newScene = useScenes();
const SLOWLY = { timeout: 180_000 };

type Command = readonly [string, ...string[]] | undefined;

function java(libraries: typeof KAFKA_JARS, file: string): Command {
  const found = javaWith(libraries);
  return found === undefined
    ? undefined
    : [found, '--class-path', join(libraries.jars, '*'), join(import.meta.dirname, file)];
}

function python(sdk: typeof PYTHON_SDKS.kafka, file: string): Command {
  const found = pythonWithSdk(sdk);
  return found === undefined ? undefined : [found, join(import.meta.dirname, file)];
}

/** The program gets a process group of its own, so that its workers end with it. */
function start(scene: Scene, command: Command, listener: string, ...more: string[]): void {
  const [file, ...args] = command!;
  const child = spawn(file, [...args, String(scene.port(listener)), scene.name, ...more], {
    stdio: 'ignore',
    detached: true,
  });
  onTestFinished(() => void process.kill(-child.pid!, 'SIGKILL'));
}

const KAFKA_CLIENTS = [java(KAFKA_JARS, 'Kafka.java'), python(PYTHON_SDKS.kafka, 'librdkafka.py')];

describe.skipIf(KAFKA_CLIENTS.includes(undefined))("Kafka's Java client and librdkafka", SLOWLY, () => {
  async function open(command: Command, partitions: number, count: number) {
    const scene = newScene();
    const producer = await scene.connect(kafka);
    await producer.create(scene.name, { partitions });
    for (let partition = 0; partition < partitions; partition++)
      await producer.send(
        scene.name,
        orders('ok', count).map((one) => ({ ...one, record: { partition } })),
      );
    start(scene, command, 'kafka');
    const lag = () =>
      scene.api.get('kafka-group', scene.name).then(
        (group) => (group['stats'] as { lag?: number }).lag,
        () => undefined,
      );
    let last: number | undefined;
    return {
      scene,
      /** An application that has finished all its records commits no more. */
      async nextCommit() {
        if (last !== 0) await expect.poll(lag, PATIENTLY).not.toBe(last);
        last = await lag();
      },
      async hang() {
        await expect.poll(lag, PATIENTLY).toBe(0);
        await producer.send(scene.name, orders('hang', 5));
      },
    };
  }

  // These clients commit every 5 seconds of real time, so all four applications run side by side.
  it('are no problem while they catch up in one partition after the other, and one when they hang', async () => {
    const healthy = await Promise.all(KAFKA_CLIENTS.map((command) => open(command, 3, 2_000)));
    const hanging = await Promise.all(KAFKA_CLIENTS.map((command) => open(command, 1, 1)));
    await Promise.all(hanging.map((app) => app.hang()));
    const clock = newScene();
    // Each commit is 100 seconds for the broker, so the last partition waits for longer than max.poll.interval.ms.
    for (let commits = 0; commits < 5; commits++) {
      await Promise.all(healthy.map((app) => app.nextCommit()));
      await clock.step(100_000);
      for (const { scene } of healthy) expect(await scene.problems()).toEqual([]);
    }
    for (const { scene } of hanging) {
      // librdkafka commits a record that it has handed over, so its standstill begins later.
      await expect.poll(async () => (await scene.step(60_000)).length, PATIENTLY).toBe(1);
      const problems = await scene.problems();
      expect(problems).toMatchObject([{ code: 'partition-blocked', address: '127.0.0.1' }]);
      expectHarmless(problems);
    }
  });
});

const spring = java(KIT_JARS.springBoot, 'Spring.java');

it.skipIf(spring === undefined)(
  'Spring AMQP is no problem while it works, and one when it fails on every message',
  SLOWLY,
  async () => {
    const scene = newScene();
    const sender = await scene.connect(amqp);
    await sender.create(scene.name);
    start(scene, spring, 'amqp');
    const queue = { scene, sender, channel: amqp.channelOf(scene.name) };
    await expectHealthy(queue);
    await expectFailingOnAll(queue);
  },
);

const celery = python(PYTHON_SDKS.examples, 'celery_app.py');

describe.skipIf(celery === undefined)('Celery', SLOWLY, () => {
  function open() {
    const scene = newScene();
    const [file, ...args] = celery!;
    const queue = { scene, channel: amqp.channelOf(scene.name) };
    start(scene, celery, 'amqp', 'work');
    return {
      scene,
      send: (order: Order, count: number, countdown = 0) =>
        promisify(execFile)(file, [
          ...args,
          ...[scene.port('amqp'), scene.name, order, count, countdown].map(String),
        ]),
      reach: (event: string, count: number) =>
        expect.poll(() => countOf(queue, event), PATIENTLY).toBe(count),
    };
  }

  it('is no problem while it keeps tasks with a countdown, before or after others', async () => {
    const { scene, send, reach } = open();
    await send('ok', 2, 7_200);
    await send('ok', 99);
    await reach('acknowledged', 99);
    expect(await scene.steps(5)).toEqual([]);
    await send('ok', 2, 7_200);
    await reach('inFlight', 4);
    expect(await scene.steps(5)).toEqual([]);
  });

  it('is one problem when its workers hang', async () => {
    const { scene, send, reach } = open();
    await send('hang', 20);
    await reach('delivered', 10);
    const problems = await scene.steps(4);
    expect(problems).toMatchObject([{ code: 'consumer-stalled', waiting: 10 }]);
    expectHarmless(problems);
  });
});
