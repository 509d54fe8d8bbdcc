import { afterAll, beforeAll, describe, it } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import type { Endpoint } from '../../support/uniform-clients/client.ts';
import { startServer } from '../../support/broker/server.ts';
import { TestAuthority } from '../../support/harness/certificates.ts';
import { program } from '../../support/harness/foreign.ts';
import { checkKedaExample } from '../../support/kubernetes/keda.ts';
import { checkTopologyExample } from '../../support/kubernetes/topology-operator.ts';

const promtool = program('promtool');
const ADMIN = { name: 'admin', password: 'admin-secret', admin: true };

describe.each(['an open', 'a secured'])('examples/kubernetes on %s broker', { timeout: 120_000 }, (kind) => {
  let running: RunningBroker;
  let broker: Endpoint;

  beforeAll(async () => {
    const issuer = kind === 'a secured' ? await TestAuthority.create() : undefined;
    const server = await issuer?.server();
    running = await startServer({
      config: {
        connectors: { amqp: { managementEnable: true, managementPort: 0, tlsPort: 0 } },
        ...(server && {
          security: { certData: server.certificate, keyData: server.key },
          authentication: { enable: true, metrics: true, users: [ADMIN] },
          authorization: { isolateUsers: true },
        }),
      },
    });
    const login = { user: ADMIN.name, token: ADMIN.password, bearer: `${ADMIN.name}~${ADMIN.password}` };
    broker = {
      port: (listener) => running.address(listener).port,
      ...(issuer && { authority: issuer.certificate, login }),
    };
  }, 120_000);
  afterAll(() => running.stop(0));

  it.skipIf(promtool === undefined)("gives KEDA's scalers the right numbers", () =>
    checkKedaExample({ broker, nodes: [broker], promtool: promtool! }),
  );

  // Its first user makes an open broker's AMQP port ask for logins.
  it("gives the topology operator's resources", () => checkTopologyExample(broker));
});
