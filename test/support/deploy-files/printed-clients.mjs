// Reads the output of `polymq users add` from standard input, and gives each line, unedited, to a real client.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import tls, { connect as connectTls } from 'node:tls';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import { ServiceBusAdministrationClient, ServiceBusClient } from '@azure/service-bus';
import { v1 } from '@google-cloud/pubsub';
import { credentials } from '@grpc/grpc-js';
import { Client as StompClient } from '@stomp/stompjs';
import amqplib from 'amqplib';
import { Kafka } from 'kafkajs';
import kubemq from 'kubemq-js';
import mqtt from 'mqtt';
import rhea from 'rhea';

// grpc-js and rhea send every host as the TLS server name, which Node.js refuses for an IP address. The certificate is still checked.
const { connect } = tls;
tls.connect = (...args) => {
  for (const options of args) if (isIP(options?.servername ?? '') !== 0) delete options.servername;
  return connect(...args);
};

const NAME = 'printed';
const PATIENCE_MS = 60_000;
const pairsOf = (line) =>
  Object.fromEntries([...line.matchAll(/(\S+?)=(\S+)/g)].map((match) => match.slice(1)));

async function call(url, options) {
  const response = await fetch(url, options);
  const text = await response.text();
  assert.ok(response.ok, `${url}: ${text}`);
  return text;
}

const CLIENTS = {
  async AWS(line) {
    Object.assign(process.env, pairsOf(line));
    const sqs = new SQS();
    const sns = new SNS();
    const { QueueUrl } = await sqs.createQueue({ QueueName: NAME });
    const { TopicArn } = await sns.createTopic({ Name: NAME });
    const { Attributes } = await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['QueueArn'] });
    // If the broker declares this subscription, no request has shown it a host for the links.
    if ((await sns.listSubscriptionsByTopic({ TopicArn })).Subscriptions.length === 0)
      await sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: Attributes.QueueArn });
    await sns.publish({ TopicArn, Message: 'hello' });
    const { Messages } = await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 20 });
    const { UnsubscribeURL, SigningCertURL } = JSON.parse(Messages[0].Body);
    for (const url of [QueueUrl, UnsubscribeURL, ...(SigningCertURL ? [SigningCertURL] : [])])
      assert.equal(new URL(url).origin, process.env.AWS_ENDPOINT_URL);
  },
  async 'Pub/Sub'(line) {
    const [address, authorization] = line.split(' Authorization: ');
    const [servicePath, port] = address.split(':');
    const client = new v1.PublisherClient({
      servicePath,
      port: Number(port),
      sslCreds: credentials.createSsl(),
      projectId: 'p',
    });
    await client.createTopic(
      { name: `projects/p/topics/${NAME}` },
      { otherArgs: { headers: { authorization } } },
    );
  },
  async AMQP(url) {
    await (await (await amqplib.connect(url)).createChannel()).assertQueue(NAME);
  },
  async STOMP(line) {
    const { hostname, port } = new URL(line.split(' ')[0]);
    const socket = connectTls(Number(port), hostname);
    await once(socket, 'secureConnect');
    const wire = { readyState: 1, send: (data) => socket.write(data), close: () => socket.end() };
    socket.on('data', (data) => wire.onmessage({ data: String(data) }));
    await new Promise((onConnect, onStompError) => {
      new StompClient({
        webSocketFactory: () => wire,
        connectHeaders: pairsOf(line),
        onConnect,
        onStompError,
      }).activate();
    });
  },
  async Kafka(line) {
    const settings = pairsOf(line);
    const kafka = new Kafka({
      brokers: [settings['bootstrap.servers']],
      ssl: settings['security.protocol'] === 'SASL_SSL',
      sasl: {
        mechanism: settings['sasl.mechanism'],
        username: settings['sasl.username'],
        password: settings['sasl.password'],
      },
      connectionTimeout: PATIENCE_MS,
      authenticationTimeout: PATIENCE_MS,
      logLevel: 0,
    });
    const producer = kafka.producer();
    await producer.connect();
    await producer.send({ topic: NAME, messages: [{ value: 'hello' }] });
    const consumer = kafka.consumer({ groupId: settings['group.id'] });
    await consumer.subscribe({ topic: NAME, fromBeginning: true });
    await new Promise((eachMessage, reject) => consumer.run({ eachMessage }).catch(reject));
  },
  async 'Schema registry'(line) {
    const authorization = `Basic ${btoa(pairsOf(line)['basic.auth.user.info'])}`;
    await call(`${line.split(' ')[0]}/subjects`, { headers: { authorization } });
  },
  async 'Service Bus'(connectionString) {
    await new ServiceBusAdministrationClient(connectionString).createQueue(NAME);
    await new ServiceBusClient(connectionString).createSender(NAME).sendMessages({ body: 'hello' });
  },
  async MQTT(url) {
    await (await mqtt.connectAsync(url, {}, false)).publishAsync(NAME, 'hello', { qos: 1 });
  },
  async 'Native gRPC'(line) {
    const [address, authToken] = line.split(' Authorization: Bearer ');
    const client = new kubemq.QueuesClient({ address, authToken, clientId: 'shop', credentials: {} });
    assert.equal((await client.send({ channel: NAME, body: Buffer.from('hello') })).isError, false);
  },
  async 'Native REST'(line) {
    const [url, authorization] = line.split(' Authorization: ');
    const body = JSON.stringify({ ClientID: 'shop', Channel: NAME, Body: btoa('hello') });
    const headers = { authorization, 'content-type': 'application/json' };
    assert.doesNotMatch(await call(`${url}/queue/send`, { method: 'POST', headers, body }), /error": ?true/i);
  },
  async 'Native AMQP 1.0'(url) {
    const { hostname: host, port, username, password } = new URL(url);
    const sender = rhea
      .connect({ transport: 'tls', host, port, username, password, reconnect: false })
      .open_sender(`queues/${NAME}`);
    await once(sender, 'sendable');
    sender.send({ body: 'hello' });
    await once(sender, 'accepted');
  },
};

const lines = readFileSync(0, 'utf8')
  .split(/^Signing key .*\n|\nTLS /m)[1]
  .split('\n');
assert.ok(lines.length >= 8, 'Too few protocols are printed');
for (const [label, line] of lines.map((one) => one.split(/ {2,}/)))
  await CLIENTS[label](line).catch((error) => {
    process.stderr.write(`${label}: ${error.stack}\n`);
    process.exitCode = 1;
  });
process.exit();
