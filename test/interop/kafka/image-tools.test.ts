import { describe, expect, it } from 'vitest';
import { runTool } from '../../../src/connectors/kafka/tools/run-tool.js';
import { startDev } from '../../support/broker/dev.js';
import { freePort } from '../../support/harness/free-port.js';

/** The exit code, a colon and the output. */
async function run(command: string): Promise<string> {
  let output = '';
  const write = (text: string): void => void (output += text);
  const code = await runTool(command.split(' '), { out: write, error: write });
  return `${code}:${output}`;
}

async function serverOption(variables = {}): Promise<string> {
  return `--bootstrap-server=127.0.0.1:${(await startDev(variables)).running.address('kafka').port}`;
}

describe("the dev image's stand-ins for Kafka's commands", () => {
  it('create, list, alter, describe and delete topics', async () => {
    const server = await serverOption();
    const topics = (args: string): Promise<string> => run(`/opt/kafka/bin/kafka-topics.sh ${server} ${args}`);
    expect(
      await topics('--create --topic orders --partitions 2 --replication-factor 1 --config retention.ms=5'),
    ).toBe('0:Created topic orders.\n');
    expect(await topics('--create --topic orders')).toMatch(/^1:kafka-topics: TOPIC_ALREADY_EXISTS/);
    expect(await topics('--create --topic orders --if-not-exists')).toBe('0:');
    expect(await topics('--create --topic audit --config nonsense=1')).toMatch(/^1:.*INVALID_CONFIG/);
    await topics('--create --topic audit');
    expect(await topics('--list')).toBe('0:audit\norders\n');
    expect(await topics('--alter --topic orders --partitions 3')).toBe('0:');
    expect(await topics('--describe --topic ord.*')).toMatch(
      /^0:Topic: orders\tPartitionCount: 3\tReplicationFactor: 1\tConfigs: retention.ms=5\n(\tTopic: orders\tPartition: \d\tLeader: 1.*\n){3}$/,
    );
    expect(await topics('--delete --topic orders')).toBe('0:');
    expect(await topics('--describe --topic orders')).toBe("1:kafka-topics: Topic 'orders' does not exist\n");
    expect(await topics('--delete --topic orders --if-exists')).toBe('0:');
  });

  it('answer health checks from what the broker says', async () => {
    const server = await serverOption({ CONNECTORS_KAFKA_CLUSTER_ID: 'shop' });
    expect(await run(`kafka-broker-api-versions ${server}`)).toMatch(
      /^0:127.0.0.1:\d+ \(id: 1 [^]*Metadata\(3\): 0 to/,
    );
    expect(await run(`kafka-cluster.sh cluster-id ${server}`)).toBe('0:Cluster ID: shop\n');
    expect(await run(`cub kafka-ready ${server} 1 60`)).toBe('0:');
    expect(await run(`cub kafka-ready ${server} 3 60`)).toBe('1:cub: Expected 3 brokers, but found 1\n');
  });

  it('fail without a broker, and on a listener that needs a login', async () => {
    expect(await run(`cub kafka-ready -b 127.0.0.1:${await freePort()} 1 0`)).toMatch(/^1:cub: /);
    const server = await serverOption({ CONNECTORS_KAFKA_USERS: 'ann=secret' });
    expect(await run(`kafka-topics --list ${server}`)).toMatch(/^1:.*needs a listener without SASL or TLS/);
  });

  it.each([
    ['--list --zookeeper zk:2181', "does not support the option '--zookeeper'"],
    ['--list', 'Give the broker as --bootstrap-server'],
    ['--list --bootstrap-server kafka', 'must have the form host:port'],
    ['--list --create', 'exactly one of'],
    ['--alter --topic a --partitions 2 --config a=b', 'only with --create'],
  ])('refuse `kafka-topics %s`', async (args, text) => {
    expect(await run(`kafka-topics ${args}`)).toMatch(new RegExp(`^1:.*${text}`));
  });
});
