import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runTool } from '../../../src/connectors/kafka/tools/run-tool.ts';
import { folderWith, startDev } from '../../support/broker/dev.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { connected, kafkaOf } from './kafka-server.ts';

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

function loginOption(mechanism: string, name: string, password: string, protocol = 'SASL_PLAINTEXT'): string {
  const text = `# A comment\nsecurity.protocol=${protocol}\nsasl.mechanism = ${mechanism}\nsasl.jaas.config=a.LoginModule required \\\n  username="${name}" \\\n  password="${password}";\n`;
  return `--command-config ${join(folderWith({ properties: text }), 'properties')}`;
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

  it('run an init script that adds a user, its ACLs and a quota', async () => {
    const { running } = await startDev({
      CONNECTORS_KAFKA_AUTHORIZER: 'true',
      CONNECTORS_KAFKA_USERS: 'admin=secret',
      CONNECTORS_KAFKA_TOPICS: '["orders", "order-secrets", "other"]',
    });
    const server = `--bootstrap-server=127.0.0.1:${running.address('kafka').port}`;
    const admin = `${server} ${loginOption('PLAIN', 'admin', 'secret')}`;
    const acls = (args: string): Promise<string> => run(`kafka-acls.sh ${admin} ${args}`);
    const configs = (args: string): Promise<string> => run(`kafka-configs ${admin} ${args}`);
    expect(
      await configs(
        '--alter --entity-type users --entity-name shop --add-config SCRAM-SHA-256=[iterations=8192,password=a=b],SCRAM-SHA-512=[password=a=b],producer_byte_rate=100000',
      ),
    ).toBe('0:Completed updating config for user shop.\n');
    await configs(
      '--alter --entity-type clients --entity-default --entity-type users --entity-name shop --add-config consumer_byte_rate=5000',
    );
    expect(await configs('--describe --user shop')).toBe(
      "0:Quota configs for user-principal 'shop' are producer_byte_rate=100000\n" +
        "SCRAM credential configs for user-principal 'shop' are SCRAM-SHA-256=iterations=8192, SCRAM-SHA-512=iterations=4096\n",
    );
    expect(await configs('--describe --user shop --client-defaults')).toBe(
      "0:Quota configs for user-principal 'shop', the default client-id are consumer_byte_rate=5000\n",
    );
    expect(
      await acls(
        '--add --allow-principal User:shop --producer --consumer --topic order --group shop --resource-pattern-type PREFIXED',
      ),
    ).toMatch(/^0:Adding ACLs/);
    await acls('--add --deny-principal User:shop --topic order-secrets');
    expect(await acls('--list --topic order-secrets')).toBe(
      '0:Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=order-secrets, patternType=LITERAL)`:\n' +
        '\t(principal=User:shop, host=*, operation=ALL, permissionType=DENY)\n\n',
    );
    expect((await acls('--list')).match(/operation=\w+/g)).toHaveLength(6);

    const sasl = { mechanism: 'scram-sha-512', username: 'shop', password: 'a=b' } as const;
    await (
      await connected(kafkaOf(running, { sasl }).producer())
    ).send({ topic: 'orders', messages: [{ value: 'a' }] });
    const shop = `${server} ${loginOption('SCRAM-SHA-256', 'shop', 'a=b')}`;
    expect(await run(`kafka-topics --list ${shop}`)).toBe('0:orders\n');
    expect(await run(`kafka-acls --add --allow-principal User:shop --cluster kafka-cluster ${shop}`)).toMatch(
      /^1:.*CLUSTER_AUTHORIZATION_FAILED/,
    );
    expect(await acls('--remove --force --deny-principal User:shop --topic order-secrets')).toMatch(/^0:/);
    expect(await run(`kafka-topics --list ${shop}`)).toBe('0:order-secrets\norders\n');
    await configs('--alter --user shop --delete-config SCRAM-SHA-256,producer_byte_rate');
    expect(await run(`kafka-topics --list ${shop}`)).toMatch(/^1:.*SASL_AUTHENTICATION_FAILED/);
    expect(await configs('--describe --user shop')).toMatch(
      /^0:SCRAM .* are SCRAM-SHA-512=iterations=4096\n$/,
    );
  });

  it('change the settings of topics and groups, and report what the broker refuses', async () => {
    const server = await serverOption({ CONNECTORS_KAFKA_TOPICS: '["orders"]' });
    const configs = (args: string): Promise<string> => run(`kafka-configs ${server} ${args}`);
    await configs('--alter --topic orders --add-config cleanup.policy=[compact,delete],retention.ms=5');
    await configs('--alter --entity-type topics --entity-name orders --delete-config retention.ms');
    expect(await configs('--describe --topic orders')).toBe(
      '0:Dynamic configs for topic orders are:\n  cleanup.policy=compact,delete\n',
    );
    await configs('--alter --group workers --add-config share.auto.offset.reset=earliest');
    expect(await configs('--describe --group workers')).toMatch(/:\n {2}share.auto.offset.reset=earliest\n$/);
    expect(await configs('--alter --user shop --add-config producer_byte_rate=1')).toMatch(
      /^1:.*no administrator/,
    );
    expect(await run(`kafka-acls ${server} --add --allow-principal User:a --topic a`)).toMatch(
      /^1:.*SECURITY_DISABLED/,
    );
    expect(await run(`kafka-acls ${server} --list ${loginOption('PLAIN', 'a', 'b', 'SASL_SSL')}`)).toMatch(
      /^1:.*speaks only/,
    );
  });

  it.each([
    ['kafka-acls --authorizer-properties zookeeper.connect=zk:2181 --list', 'has no ZooKeeper'],
    ['kafka-acls --add --topic a', 'needs a resource, and --allow-principal'],
    ['kafka-acls --add --topic a --allow-principal User:a --operation Eat', "none of Kafka's operations"],
    ['kafka-acls --add --topic a --allow-principal User:a --consumer', 'needs --topic and --group'],
    ['kafka-acls --remove --topic a --allow-principal User:a', 'needs --force'],
    ['kafka-configs --alter --entity-type brokers --entity-name 1 --add-config a=b', 'supports a topic'],
    ['kafka-configs --alter --entity-type users --add-config a=b', 'needs --entity-name'],
    ['kafka-configs --alter --user a --add-config a', 'must have the form'],
  ])('refuse `%s`', async (command, text) => {
    expect(await run(command)).toMatch(new RegExp(`^1:.*${text}`));
  });

  it.each([
    ['--list --zookeeper zk:2181', "does not support the option '--zookeeper'"],
    ['--list', 'Give the broker as --bootstrap-server'],
    ['--list --bootstrap-server kafka', 'must have the form host:port'],
    ['--create --topic a --topic b', '--topic is given twice'],
    ['--list --create', 'exactly one of'],
    ['--alter --topic a --partitions 2 --config a=b', 'only with --create'],
  ])('refuse `kafka-topics %s`', async (args, text) => {
    expect(await run(`kafka-topics ${args}`)).toMatch(new RegExp(`^1:.*${text}`));
  });
});
