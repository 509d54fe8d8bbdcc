import { once } from 'node:events';
import { Kafka, logLevel, type KafkaJSError, type SASLOptions } from 'kafkajs';
import mqtt from 'mqtt';
import rhea from 'rhea';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { BrokerError } from '../../../src/core/errors.ts';
import { Directory } from '../../../src/ops/security/users/directory.ts';
import { startDev } from '../../support/broker/dev.ts';
import { mockProvider } from '../../support/broker/mock-provider.ts';
import { LinkClient, plainLogin } from '../../support/protocol-helpers/amqp10-links.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { answerTo, ENTRANCES } from './entrances.ts';

const ANN = { name: 'ann', password: 'ann-secret', signingKey: 'ann-secret', token: 'ann~ann-secret' };
const RETRYABLE =
  /HTTP 503|unavailable|RESOURCE_ERROR|CONNECTION_FORCED|RestError: Not now|closed (the )?connection|socket closed|without a frame 'saslOutcome'/i;
const REFUSED = /SASL .* authentication failed|Connection refused: /;
/** An AWS request waits for the catalog as a whole, before its signature is checked. */
const WAITING_IN_LOGIN = ENTRANCES.filter(({ listeners }) => !listeners.includes('aws'));

async function start(variables: Record<string, string> = {}) {
  return startDev({
    CONNECTORS_AMQP_WEB_SOCKET_ENABLE: 'true',
    CONNECTORS_AMQP_WEB_SOCKET_PORT: '0',
    CONNECTORS_AMQP10_PORT: String(await freePort()),
    AUTHENTICATION_ENABLE: 'true',
    AUTHENTICATION_USERS: JSON.stringify([{ name: ANN.name, password: ANN.password, admin: true }]),
    ...variables,
  });
}

async function beginAmqpLogin(port: number): Promise<RawAmqp> {
  const raw = await RawAmqp.dial(port);
  onTestFinished(() => void raw.socket.destroy());
  raw.write(Buffer.from('AMQP\x00\x00\x09\x01', 'latin1'));
  await raw.answer();
  raw.login({ capabilities: new Map(), response: Buffer.from(`\0${ANN.name}\0${ANN.password}`) });
  return raw;
}

async function expectEndAtOpen(raw: RawAmqp): Promise<void> {
  expect(await raw.answer()).toMatch(/^connection\.tune/);
  raw.send(0, 'connection.tune-ok', { channelMax: 1, frameMax: 131_072, heartbeat: 0 });
  raw.send(0, 'connection.open', { virtualHost: '/', reserved1: '', reserved2: false });
  expect(await raw.answer()).toBe('EOF');
}

describe.each(['unavailable', 'draining'] as const)(
  'a login on a node that is %s',
  { timeout: 120_000 },
  (kind) => {
    /** As on a node that cannot reach the controller. Returns the function that ends it. */
    function beginOutage() {
      const spy = vi
        .spyOn(Directory.prototype, 'current')
        .mockRejectedValue(new BrokerError(kind, 'Not now'));
      const end = () => spy.mockRestore();
      onTestFinished(end);
      return end;
    }

    it('is neither a wrong password nor an internal error, at any entrance', async () => {
      const { running, logged } = await start();
      beginOutage();
      const answers = await Promise.all(
        WAITING_IN_LOGIN.map(async (one) => `${one.name}: ${await answerTo(running, one, ANN)}`),
      );
      expect(answers.filter((answer) => !RETRYABLE.test(answer) || REFUSED.test(answer))).toEqual([]);
      expect(logged.filter((line) => /^(Internal error|Refused)/.test(line))).toEqual([]);
    });

    it.each(['amqp', 'native-amqp10', 'service-bus'])(
      'is repeated by rhea on the port %s',
      async (listener) => {
        const { port } = (await start()).running.address(listener);
        const endOutage = beginOutage();
        const connection = rhea
          .create_container()
          .connect({ host: '127.0.0.1', port, username: ANN.name, password: ANN.password });
        const outcome = await new Promise((resolve) => {
          connection.once('disconnected', endOutage);
          connection.on('connection_open', () => resolve('open'));
          connection.on('connection_error', ({ error }) => resolve(String(error)));
        });
        expect(outcome).toBe('open');
        connection.close();
        await once(connection, 'connection_close');
      },
    );

    // kafkajs gives up for good if SaslAuthenticate fails in any way, even by a closed connection.
    it.each(['plain', 'scram-sha-256', 'scram-sha-512', 'oauthbearer'])(
      'is repeated by kafkajs with %s',
      async (mechanism) => {
        const { port } = (await start()).running.address('kafka');
        const sasl = {
          mechanism,
          username: ANN.name,
          password: ANN.password,
          oauthBearerProvider: async () => ({ value: ANN.token }),
        };
        const admin = new Kafka({
          brokers: [`127.0.0.1:${port}`],
          logLevel: logLevel.NOTHING,
          connectionTimeout: 60_000,
          retry: { retries: 1, initialRetryTime: 1 },
          sasl: sasl as SASLOptions,
        }).admin();
        onTestFinished(() => admin.disconnect());
        const listTopics = () => admin.connect().then(() => admin.listTopics());
        const endOutage = beginOutage();
        // A consumer restarts after these errors.
        await expect(listTopics()).rejects.toSatisfy(
          ({ name, retriable }: KafkaJSError) => retriable || name === 'KafkaJSNumberOfRetriesExceeded',
        );
        endOutage();
        expect(await listTopics()).toEqual([]);
      },
    );

    it.each([4, 5] as const)('is repeated by MQTT.js with protocol level %i', async (protocolVersion) => {
      const { port } = (await start()).running.address('mqtt');
      const endOutage = beginOutage();
      const login = { username: ANN.name, password: ANN.password };
      const client = mqtt.connect({ host: '127.0.0.1', port, protocolVersion, reconnectPeriod: 1, ...login });
      onTestFinished(() => client.endAsync(true));
      const outcome = await new Promise((resolve) => {
        client.once('close', endOutage).on('error', resolve);
        client.on('connect', () => resolve('open'));
      });
      expect(outcome).toBe('open');
    });

    // Java's client takes any end before connection.tune for a wrong password, and Bunny gives up after any connection.close.
    it('ends an AMQP 0-9-1 connection after connection.tune, without connection.close', async () => {
      const { port } = (await start()).running.address('amqp');
      beginOutage();
      await expectEndAtOpen(await beginAmqpLogin(port));
    });

    it('ends an AMQP 1.0 connection that renews its token', async () => {
      const { port } = (await start()).running.address('amqp');
      const client = await LinkClient.connect(port, plainLogin(ANN.name, ANN.password));
      onTestFinished(() => void client.wire.stream.destroy());
      await client.manage('GET', '/queues/missing');
      beginOutage();
      await expect(client.manage('PUT', '/auth/tokens', Buffer.from(ANN.token))).rejects.toThrow(
        /connection.*amqp:connection:forced/,
      );
    });

    it("ends the connection if it is for a link's own dialect", async () => {
      const { port } = (await start()).running.address('amqp');
      const client = await LinkClient.connect(port, plainLogin(ANN.name, ANN.password));
      onTestFinished(() => void client.wire.stream.destroy());
      beginOutage();
      await expect(client.sender('queues/orders')).rejects.toThrow(/connection.*amqp:connection:forced/);
    });
  },
);

describe('a login', { timeout: 120_000 }, () => {
  it('with a token whose provider is down is not refused, at any entrance that takes tokens', async () => {
    const provider = await mockProvider({ refuses: () => true });
    const { running, logged } = await start({
      AUTHENTICATION_OIDC_ISSUER: provider.issuer,
      AUTHENTICATION_JWT_AUDIENCE: 'polymq',
    });
    const token = await provider.sign({ sub: ANN.name });
    const person = { ...ANN, token, password: token };
    const entrances = ENTRANCES.filter(
      ({ name, shows }) => shows !== 'signingKey' && !name.includes('SCRAM'),
    );
    const answers = await Promise.all(
      entrances.map(async (one) => `${one.name}: ${await answerTo(running, one, person)}`),
    );
    expect(answers.filter((answer) => !RETRYABLE.test(answer) || REFUSED.test(answer))).toEqual([]);
    expect(logged.filter((line) => /^(Internal error|Refused)/.test(line))).toEqual([]);
  });

  it('of AMQP 0-9-1 that is still being checked when the node stops gets connection.tune', async () => {
    const { running } = await start();
    const current = vi.spyOn(Directory.prototype, 'current').mockReturnValue(new Promise(() => undefined));
    onTestFinished(() => current.mockRestore());
    const raw = await beginAmqpLogin(running.address('amqp').port);
    await expect.poll(() => current.mock.calls.length, { timeout: 60_000 }).toBeGreaterThan(0);
    await Promise.all([running.stop(60_000), expectEndAtOpen(raw)]);
  });
});
