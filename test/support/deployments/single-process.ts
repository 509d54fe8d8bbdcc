import { loopbackEnvironment } from '../../support/broker/process.ts';
import { BrokerNode, Deployment, serveCommand, type DeploymentOptions } from './deployment.ts';
import type { Environment } from './program.ts';

/** One process with a disk store. It listens on other ports after each start. */
export class SingleProcess extends Deployment {
  readonly node: BrokerNode;
  readonly nodes: readonly BrokerNode[];
  readonly servers = [];
  #readyPid = 0;

  constructor({ program, environment }: DeploymentOptions = {}) {
    super();
    const settings = {
      ...loopbackEnvironment(this.folder.path),
      CONNECTORS_KAFKA_ADVERTISED_HOST: '127.0.0.1',
      ...environment,
    };
    this.node = new BrokerNode('broker', '127.0.0.1', serveCommand(program), settings);
    this.nodes = [this.node];
    this.node.on('line', (line) => {
      if (!line.includes('"message":"ready"')) return;
      const { addresses } = JSON.parse(line) as { addresses: Record<string, string> };
      for (const [name, address] of Object.entries(addresses))
        this.node.ports.set(name, Number(address.split(':').at(-1)));
      this.#readyPid = this.node.pid ?? 0;
    });
  }

  async store(): Promise<Environment> {
    return { STORE_PATH: this.folder.path };
  }

  async settled(): Promise<void> {
    await this.until('the broker to start', () => this.node.pid === this.#readyPid);
  }

  async leader(): Promise<BrokerNode> {
    return this.node;
  }
}
