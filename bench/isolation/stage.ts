import type { Profiler } from 'node:inspector';
import { setPriority } from 'node:os';
import { fileURLToPath } from 'node:url';
import type { BrokerNode } from '../../test/support/deployments/deployment.ts';
import { Program } from '../../test/support/deployments/program.ts';
import { SingleProcess } from '../../test/support/deployments/single-process.ts';
import { PRODUCT_FLAGS, productMain } from '../harness/paths.ts';
import { reserveCoreForEventLoop } from '../harness/process.ts';
import type { BystanderOptions, BystanderReport } from './bystander.ts';
import type { Protocol } from './case.ts';
import { MIB, RSS_BYTES_MAX } from './limits.ts';

const BYSTANDER_NICENESS = -10;

export interface StageOptions {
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
export class Stage {
  readonly options: StageOptions;
  readonly broker: BrokerNode;
  readonly #deployment: SingleProcess;
  #bystander: Program | undefined;

  constructor(options: StageOptions) {
    this.options = options;
    this.#deployment = new SingleProcess({
      // In a container, Node.js gives its heap half of the limit.
      program: [
        ...PRODUCT_FLAGS,
        `--max-old-space-size=${RSS_BYTES_MAX / MIB / 2}`,
        '--import',
        new URL('probe.js', import.meta.url).href,
        productMain(options.build),
      ],
      environment: {
        STORE_SYNC: 'always',
        CONNECTORS_AMQP_MANAGEMENT_ENABLE: 'true',
        CONNECTORS_AMQP_MANAGEMENT_PORT: '0',
        CONNECTORS_PUB_SUB_KEEP_ACKED: 'false',
        PROBE_CONTAINER_BYTES: String(RSS_BYTES_MAX),
      },
    });
    this.broker = this.#deployment.node;
    this.broker.hasChannel = true;
  }

  /** Resolves when the bystander's first messages have arrived. */
  async start(): Promise<void> {
    await this.#deployment.start();
    const { bystanders, isSmall } = this.options;
    const options: BystanderOptions = {
      ports: Object.fromEntries(this.broker.ports),
      protocols: bystanders,
      rate: isSmall ? 0.05 : 0.5,
    };
    const module = fileURLToPath(new URL('bystander.ts', import.meta.url));
    const command = [process.execPath, module, JSON.stringify(options)];
    this.#bystander = new Program('bystander', command);
    this.#bystander.hasChannel = true;
    this.#bystander.start();
    const { errors } = await this.askBystander();
    if (errors.length > 0) throw new Error(`The bystander fails on its own: ${errors.join('; ')}`);
    if (isSmall) return;
    reserveCoreForEventLoop(this.broker.pid!, [process.pid, this.#bystander.pid!]);
    // A real bystander does not share a core with the misbehaving clients.
    if (process.getuid?.() === 0) setPriority(this.#bystander.pid!, BYSTANDER_NICENESS);
  }

  askBystander(): Promise<BystanderReport> {
    if (this.#bystander === undefined) throw new Error('The stage has not been started');
    return this.#bystander.ask({});
  }

  askProbe(): Promise<ProbeReport> {
    return this.broker.ask({ isProfiled: this.options.isProfiled });
  }

  async metric(name: string): Promise<number> {
    const text = await (await fetch(`${this.broker.apiUrl}/metrics`)).text();
    const series = text
      .split('\n')
      .filter((line) => [' ', '{'].some((end) => line.startsWith(`polymq_${name}${end}`)));
    if (series.length === 0) throw new Error(`The broker has no metric polymq_${name}`);
    return series.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' '))), 0);
  }

  async stop(): Promise<void> {
    await this.#bystander?.end();
    await this.#deployment.close();
  }
}
