import { once } from 'node:events';
import rhea from 'rhea';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { BrokerError } from '../../../src/core/errors.js';
import { Directory } from '../../../src/ops/security/users/directory.js';
import { startDev } from '../../support/broker/dev.js';
import { LinkClient, plainLogin } from '../../support/clients/amqp10-links.js';
import { freePort } from '../../support/harness/free-port.js';
import { answerTo, ENTRANCES } from './entrances.js';

const ANN = { name: 'ann', password: 'ann-secret', signingKey: 'ann-secret', token: 'ann~ann-secret' };
const RETRYABLE =
  /HTTP 503|unavailable|RESOURCE_ERROR|CONNECTION_FORCED|RestError: Not now|closed (the )?connection|without a frame 'saslOutcome'/i;
/** An AWS request waits for the catalog as a whole, before its signature is checked. */
const WAITING_IN_LOGIN = ENTRANCES.filter(({ listeners }) => !listeners.includes('aws'));

async function start() {
  return startDev({
    CONNECTORS_AMQP_WEB_SOCKET_ENABLE: 'true',
    CONNECTORS_AMQP_WEB_SOCKET_PORT: '0',
    CONNECTORS_AMQP10_PORT: String(await freePort()),
    AUTHENTICATION_ENABLE: 'true',
    AUTHENTICATION_USERS: JSON.stringify([{ name: ANN.name, password: ANN.password, admin: true }]),
  });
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
      expect(answers.filter((answer) => !RETRYABLE.test(answer))).toEqual([]);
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
          connection.on('disconnected', endOutage);
          connection.on('connection_open', () => resolve('open'));
          connection.on('connection_error', ({ error }) => resolve(String(error)));
        });
        expect(outcome).toBe('open');
        connection.close();
        await once(connection, 'connection_close');
      },
    );

    it("ends the connection if it is for a link's own dialect", async () => {
      const { port } = (await start()).running.address('amqp');
      const client = await LinkClient.connect(port, plainLogin(ANN.name, ANN.password));
      onTestFinished(() => void client.wire.stream.destroy());
      beginOutage();
      await expect(client.sender('queues/orders')).rejects.toThrow(/connection.*amqp:connection:forced/);
    });
  },
);
