// The libraries for Node.js. README.md describes what each client does.
import { EventBridge } from '@aws-sdk/client-eventbridge';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import { ServiceBusClient } from '@azure/service-bus';
import { AMQPSession } from '@cloudamqp/amqp-client';
import { PubSub } from '@google-cloud/pubsub';
import { Client as StompClient } from '@stomp/stompjs';
import amqplib from 'amqplib';
import { Kafka, logLevel } from 'kafkajs';
import kubemq from 'kubemq-js';
import mqtt from 'mqtt';
import { Connection } from 'rabbitmq-client';
import rhea from 'rhea';
import { Consumer } from 'sqs-consumer';
import { WebSocket } from 'ws';

const addressOf = (listener) => `127.0.0.1:${process.env[`PORT_${listener}`]}`;
const amqpUrl = (secret) => `amqp://app:${secret}@${addressOf('amqp')}`;
const awsOptions = (secretAccessKey) => ({
  endpoint: `http://${addressOf('aws')}`,
  region: 'us-east-1',
  credentials: { accessKeyId: 'app', secretAccessKey },
});

async function kafka({ name, received }, sasl) {
  const client = new Kafka({ brokers: [addressOf('kafka')], logLevel: logLevel.ERROR, sasl });
  const producer = client.producer();
  await producer.connect();
  const send = (value) => producer.send({ topic: name, messages: [{ value }] });
  await send('0');
  const consumer = client.consumer({ groupId: name });
  await consumer.subscribe({ topic: name, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => received(message.value) });
  return send;
}

/** Each declares and subscribes once, and returns the function that sends. */
const LIBRARIES = {
  kafkajs: (client) =>
    kafka(
      client,
      client.name.endsWith('token')
        ? { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: client.secret }) }
        : { mechanism: 'plain', username: 'app', password: client.secret },
    ),
  kafkajsscram: (client) =>
    kafka(client, { mechanism: 'scram-sha-256', username: 'app', password: client.secret }),
  async amqplib({ name, secret, received, failed }) {
    let channel;
    const setup = async (model) => {
      channel = (await model.createChannel()).on('error', failed);
      const { queue } = await channel.assertQueue('', { exclusive: true });
      await channel.bindQueue(queue, 'amq.direct', name);
      await channel.consume(queue, (message) => received(message?.content), { noAck: true });
    };
    (await amqplib.connect(amqpUrl(secret), { recovery: { setup } })).on('error', failed);
    return (body) => channel.publish('amq.direct', name, Buffer.from(body));
  },
  rabbitmqclient({ name, secret, received, failed }) {
    const connection = new Connection(amqpUrl(secret)).on('error', failed);
    const queueBindings = [{ exchange: 'amq.direct', routingKey: name }];
    connection
      .createConsumer({ queueOptions: { exclusive: true }, queueBindings }, ({ body }) => received(body))
      .on('error', failed);
    const publisher = connection.createPublisher({ confirm: true });
    return (body) => publisher.send({ exchange: 'amq.direct', routingKey: name }, body);
  },
  async cloudamqp({ name, secret, received }) {
    const queue = await (await AMQPSession.connect(amqpUrl(secret))).queue(name);
    await queue.subscribe((message) => received(message.bodyString()));
    return (body) => queue.publish(body);
  },
  rhea({ name, secret, received, failed }) {
    const connection = rhea
      .create_container()
      .on('message', ({ message }) => received(message.body))
      .on('disconnected', () => undefined)
      .on('error', failed)
      .connect({ host: '127.0.0.1', port: Number(process.env.PORT_amqp), username: 'app', password: secret });
    connection.open_receiver(`/queue/${name}`);
    const sender = connection.open_sender(`/queue/${name}`);
    return (body) => sender.sendable() && sender.send({ body });
  },
  stompjs({ name, secret, received, failed }) {
    const destination = `/topic/${name}`;
    const client = new StompClient({
      webSocketFactory: () => new WebSocket(`ws://${addressOf('stomp_websocket')}/ws`, 'v12.stomp'),
      connectHeaders: { login: 'app', passcode: secret },
      onConnect: () => client.subscribe(destination, ({ body }) => received(body)),
      onStompError: ({ body }) => failed(body),
    });
    client.activate();
    return (body) => client.publish({ destination, body });
  },
  async mqttjs({ name, secret, received, failed }) {
    const client = await mqtt.connectAsync(`mqtt://app:${secret}@${addressOf('mqtt')}`);
    client.on('error', failed).on('message', (_, body) => received(body));
    await client.subscribeAsync(name, { qos: 1 });
    return (body) => client.publishAsync(name, body, { qos: 1 });
  },
  async pubsubjs({ name, secret, received, failed }) {
    const authorization = `Bearer ${name.endsWith('token') ? '' : 'app~'}${secret}`;
    const client = new PubSub({
      apiEndpoint: addressOf('gcp'),
      projectId: 'polymq',
      // Without it, the library looks for the machine's own credentials.
      clientOptions: { universeDomain: 'googleapis.com' },
      // The library sends no credentials without TLS.
      'grpc.callInvocationTransformer': (call) => {
        call.metadata.set('authorization', authorization);
        return call;
      },
    });
    const [topic] = await client.createTopic(name);
    const [subscription] = await topic.createSubscription(name);
    subscription.on('error', failed).on('message', (message) => {
      message.ack();
      received(message.data);
    });
    return (body) => topic.publishMessage({ data: Buffer.from(body) });
  },
  async kubemqjs({ name, secret, received }) {
    const authToken = `${name.endsWith('token') ? '' : 'app~'}${secret}`;
    const client = new kubemq.EventsClient({ address: addressOf('native_grpc'), clientId: 'app', authToken });
    return async (body) =>
      (await client.send({ channel: name, body: Buffer.from(body) })).sent && received(body);
  },
  async sqsconsumer({ name, secret, received, failed }) {
    const sqs = new SQS({ ...awsOptions(secret), useQueueUrlAsEndpoint: false });
    const { QueueUrl } = await sqs.createQueue({ QueueName: name });
    const handleMessage = async (message) => {
      received(message.Body);
      return message;
    };
    Consumer.create({ sqs, queueUrl: QueueUrl, handleMessage }).on('error', failed).start();
    return (MessageBody) => sqs.sendMessage({ QueueUrl, MessageBody });
  },
  async snsjs({ name, secret, received }) {
    const sns = new SNS(awsOptions(secret));
    const { TopicArn } = await sns.createTopic({ Name: name });
    return (Message) => sns.publish({ TopicArn, Message }).then(() => received(Message));
  },
  async eventbridgejs({ name, secret, received }) {
    const events = new EventBridge(awsOptions(secret));
    await events.createEventBus({ Name: name });
    const Entries = [{ EventBusName: name, Source: 'app', DetailType: 'tick', Detail: '{}' }];
    return async (body) => (await events.putEvents({ Entries })).FailedEntryCount === 0 && received(body);
  },
  servicebusjs({ name, secret, received, failed }) {
    const login = `SharedAccessKeyName=app;SharedAccessKey=${secret}`;
    const client = new ServiceBusClient(
      `Endpoint=sb://${addressOf('service_bus')};${login};UseDevelopmentEmulator=true`,
    );
    client.createReceiver(name).subscribe({
      processMessage: async ({ body }) => received(body),
      processError: async ({ error }) => failed(error),
    });
    const sender = client.createSender(name);
    return (body) => sender.sendMessages({ body });
  },
};

for (const name of process.argv.slice(2)) {
  const [library, login] = name.split('-');
  const received = (body) => void console.log(`received ${name} ${body}`);
  const failed = (error) => void console.log(`${name}: ${error}`);
  const send = await LIBRARIES[library]({ name, secret: process.env[`SECRET_${login}`], received, failed });
  setInterval(() => Promise.resolve(String(Date.now())).then(send).catch(failed), 1_000);
}
