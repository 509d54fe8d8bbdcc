import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

export interface BrokerRequest {
  /** Stops the broker if it runs, and starts it on the store in this folder. */
  readonly open?: string;
  readonly isTraced?: boolean;
}

export type Ports = Readonly<
  Record<'api' | 'aws' | 'gcp' | 'amqp' | 'schemaRegistry' | 'serviceBus', number>
>;

export interface BrokerReport {
  /** CPU time of the broker's process so far. */
  readonly cpuMs: number;
  readonly ports: Ports;
  /** The port of every listener, by its name. */
  readonly listeners: Readonly<Record<string, number>>;
}

/** Starts and controls `broker.ts`. */
export class BrokerProcess {
  readonly #child = fork(fileURLToPath(new URL('./broker.ts', import.meta.url)));
  readonly #exited = once(this.#child, 'exit');

  async ask(request: BrokerRequest = {}): Promise<BrokerReport> {
    this.#child.send(request);
    const [report]: unknown[] = await Promise.race([
      once(this.#child, 'message'),
      this.#exited.then(() => []),
    ]);
    if (report === undefined) throw new Error('The broker exited during the benchmark; see its output above');
    return report as BrokerReport;
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }
}
