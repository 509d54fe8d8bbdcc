import { Kafka, logLevel } from 'kafkajs';
import { expect, it, onTestFinished } from 'vitest';
import { urlOf } from '../../support/broker/server.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { startForwarded } from '../../support/cluster/test-cluster.ts';
import { certificateExpiries } from '../../support/deploy-files/monitoring.ts';
import { TestAuthority } from '../../support/harness/certificates.ts';

it.skipIf(natsMissing !== undefined)(
  'a standby reports its certificates, and forwards the name that a Kafka client has dialled',
  async () => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    const authority = await TestAuthority.create();
    const { certificate, key } = await authority.server();
    const config = {
      host: '127.0.0.1',
      api: { port: 0 },
      grpc: { enable: false },
      rest: { enable: false },
      connectors: { kafka: { enable: true, port: 0, tlsPort: 0 } },
      security: {
        certData: certificate,
        keyData: key,
        caData: authority.certificate,
        clientCert: 'optional',
        allowPlain: true,
      },
      nats: { partitions: 1, replicas: 1 },
    } as const;
    const standby = await startForwarded({ config }, 'standby-tls', nats.url);
    onTestFinished(() => standby.stop(0));
    const metrics = await (await fetch(`${urlOf(standby, 'api')}/metrics`)).text();
    expect(Object.keys(certificateExpiries(metrics))).toEqual(['server', 'client-authority']);

    const { port } = standby.address('kafka-tls');
    const ssl = { ca: authority.certificate, servername: 'localhost' };
    const admin = new Kafka({
      brokers: [`127.0.0.1:${port}`],
      ssl,
      logLevel: logLevel.NOTHING,
      connectionTimeout: 60_000,
    }).admin();
    onTestFinished(() => admin.disconnect());
    await admin.connect();
    expect((await admin.describeCluster()).brokers).toMatchObject([{ host: 'localhost', port }]);
  },
);
