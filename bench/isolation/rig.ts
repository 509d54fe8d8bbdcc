import { mkdtempSync, rmSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { setPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { PRODUCT_FLAGS, productMain, REPOSITORY } from '../harness/paths.js';
import { reserveCoreForEventLoop } from '../harness/process.js';
import {
  KAFKA_SETTINGS,
  LOOPBACK_SETTINGS,
  parseReadyLine,
  READY_LINE,
  SERVE_ALL,
} from '../server/polymq.js';
import type { Ports } from '../server/server.js';
import type { BystanderOptions, BystanderReport } from './bystander.js';
import type { Protocol } from './case.js';
import { AnsweringChild } from './child.js';
import { MIB, RSS_BYTES_MAX } from './limits.js';

const POLL_MS = 20;
const BYSTANDER_NICENESS = -10;

export interface RigOptions {
  readonly bystanders: readonly Protocol[];
  /** Runs the cases at the size of the test. */
  readonly isSmall: boolean;
  readonly isProfiled?: boolean;
  /** A built checkout to run instead of this one. */
  readonly build?: string | undefined;
}

/** What `probe.js` says about the longest turn since it was last asked. */
export interface ProbeReport {
  readonly cpuMs: number;
  readonly wallMs: number;
  readonly fromMicros: number;
  readonly toMicros: number;
  readonly peakRssBytes: number;
  readonly profile?: Profiler.Profile;
}

/** A broker with a disk store, and the bystander that uses it, each in a process of its own. */
export class Rig {
  readonly options: RigOptions;
  readonly broker: AnsweringChild;
  readonly #folder = mkdtempSync(join(tmpdir(), 'polymq-isolation-'));
  #ports: Ports = {};
  #bystander: AnsweringChild | undefined;

  constructor(options: RigOptions) {
    this.options = options;
    this.broker = new AnsweringChild('broker', productMain(options.build), SERVE_ALL, {
      cwd: this.#folder,
      // In a container, Node.js gives its heap half of the limit.
      execArgv: [
        ...PRODUCT_FLAGS,
        `--max-old-space-size=${RSS_BYTES_MAX / MIB / 2}`,
        '--import',
        new URL('probe.js', import.meta.url).href,
      ],
      env: {
        ...LOOPBACK_SETTINGS,
        ...KAFKA_SETTINGS,
        CONNECTORS_AMQP_MANAGEMENT_ENABLE: 'true',
        CONNECTORS_PUB_SUB_KEEP_ACKED: 'false',
        PROBE_CONTAINER_BYTES: String(RSS_BYTES_MAX),
      },
    });
  }

  /** Resolves when the bystander's first messages have arrived. */
  async start(): Promise<void> {
    let line;
    while ((line = READY_LINE.exec(this.broker.output)) === null)
      await this.broker.whileAlive(sleep(POLL_MS));
    this.#ports = parseReadyLine(line[0]);
    const { bystanders, isSmall } = this.options;
    const options: BystanderOptions = {
      ports: this.#ports,
      protocols: bystanders,
      rate: isSmall ? 0.1 : 0.5,
    };
    const module = fileURLToPath(new URL('bystander.ts', import.meta.url));
    this.#bystander = new AnsweringChild('bystander', module, [JSON.stringify(options)], {
      cwd: REPOSITORY,
      execArgv: ['--import', 'tsx'],
    });
    const { errors } = await this.askBystander();
    if (errors.length > 0) throw new Error(`The bystander fails on its own: ${errors.join('; ')}`);
    if (isSmall) return;
    reserveCoreForEventLoop(this.broker.pid, [process.pid, this.#bystander.pid]);
    // A real bystander does not share a core with the misbehaving clients.
    if (process.getuid?.() === 0) setPriority(this.#bystander.pid, BYSTANDER_NICENESS);
  }

  port(listener: string): number {
    const port = this.#ports[listener];
    if (port === undefined)
      throw new Error(`The broker has no ${listener} port: ${JSON.stringify(this.#ports)}`);
    return port;
  }

  askBystander(): Promise<BystanderReport> {
    if (this.#bystander === undefined) throw new Error('The rig has not been started');
    return this.#bystander.ask({});
  }

  askProbe(): Promise<ProbeReport> {
    return this.broker.ask({ isProfiled: this.options.isProfiled });
  }

  async metric(name: string): Promise<number> {
    const text = await (await fetch(`http://127.0.0.1:${this.port('api')}/metrics`)).text();
    const series = text
      .split('\n')
      .filter((line) => [' ', '{'].some((end) => line.startsWith(`polymq_${name}${end}`)));
    if (series.length === 0) throw new Error(`The broker has no metric polymq_${name}`);
    return series.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' '))), 0);
  }

  async stop(): Promise<void> {
    await this.#bystander?.stop();
    await this.broker.stop();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
