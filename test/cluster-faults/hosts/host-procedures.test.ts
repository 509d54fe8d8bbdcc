// The procedures of docs/cluster-hosts.md, one after the other on one cluster.
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect as connectTcp } from 'node:net';
import { connect as connectTls, type ConnectionOptions, type TLSSocket } from 'node:tls';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, nkeyAuthenticator, type NodeConnectionOptions } from '@nats-io/transport-node';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { networkMissing } from '../../support/deployments/network.ts';
import { natsIsAtLeast } from '../../support/cluster/nats-server.ts';
import { ascending, deployedConfig, openPorts } from '../../support/deploy-files/deployed-settings.ts';
import { blocksOf, FIRST_HOSTS, ManualHosts, OPERATOR } from '../../support/deploy-files/manual-hosts.ts';
import { certificateExpiries } from '../../support/deploy-files/monitoring.ts';
import { printedClientsCommand } from '../../support/deploy-files/two-machines.ts';

/** AMQP's queues are on the controller, and the other queue goes to the second partition. */
const QUEUES = ['amqp.default.jobs', 'orders'];
const PATIENT = { timeout: 60_000, interval: 500 };

describe.skipIf(networkMissing !== undefined || !natsIsAtLeast(12))(
  "a cluster's hosts",
  { timeout: 300_000 },
  () => {
    let hosts: ManualHosts;
    const read = (machine: string, path: string): string => readFileSync(hosts.path(machine, path), 'utf8');
    const secrets = () => JSON.parse(read(OPERATOR, 'cluster/secrets.json'));
    const polymq = (command: string) => hosts.shell(OPERATOR, `. cluster/admin.env\npolymq ${command}`);

    async function expectMessagesOn(host: string): Promise<void> {
      for (const queue of QUEUES)
        await expect
          .poll(() => polymq(`peek ${queue} --api https://${host}:8080`), PATIENT)
          .toContain(`for-${queue}`);
    }

    async function logInToNats(login: NodeConnectionOptions) {
      const tls = { ca: read(OPERATOR, 'cluster/ca.pem') };
      const connection = await connect({ servers: hosts.address('mq-1'), tls, reconnect: false, ...login });
      onTestFinished(() => connection.close());
      return connection;
    }

    async function openTls(port: number, options: ConnectionOptions = {}): Promise<TLSSocket> {
      const host = hosts.address('mq-1');
      const socket = connectTcp({ host, port });
      onTestFinished(() => void socket.destroy());
      // NATS greets a client before the handshake.
      if (port === 4222) await once(socket, 'data');
      const secured = connectTls({ socket, host, ca: read(OPERATOR, 'cluster/ca.pem'), ...options });
      await once(secured, 'secureConnect');
      return secured;
    }

    beforeAll(async () => {
      hosts = new ManualHosts();
      const [init, start] = blocksOf('Set up a cluster');
      await hosts.run(init!);
      for (const host of FIRST_HOSTS) await hosts.install(host);
      await hosts.run(start!);
      for (const queue of QUEUES) await vi.waitFor(() => polymq(`send ${queue} for-${queue}`), PATIENT);
    });
    afterAll(() => hosts.remove());

    it("open only Polymq's guarded ports, and NATS's ports for clients and routes", async () => {
      const config = await deployedConfig({}, { file: hosts.path('mq-1', 'srv/polymq/polymq.yaml') });
      const listening = async () =>
        ascending((await hosts.shell('mq-1', 'ss -Hltun')).match(/(?<=:)\d+(?= )/g)!.map(Number));
      await expect.poll(listening, PATIENT).toEqual(ascending([...openPorts(config), 4222, 6222]));
      await expect(
        hosts.shell(OPERATOR, 'polymq cluster status --api https://mq-1:8080 --ca cluster/ca.pem'),
      ).rejects.toThrow(/polymq: .*token/i);
    });

    it('refuse a NATS client without the password', async () => {
      await expect(logInToNats({})).rejects.toThrow('Authorization Violation');
      await expect(logInToNats({ user: 'polymq', pass: 'wrong' })).rejects.toThrow('Authorization Violation');
    });

    it("refuse a route without a host's certificate, or without the password", async () => {
      await expect((await openTls(6222)).toArray()).rejects.toThrow(/certificate/);
      const route = await openTls(6222, {
        cert: read('mq-2', 'srv/polymq/server.pem'),
        key: read('mq-2', 'srv/polymq/server.key'),
      });
      route.write('CONNECT {"name":"stranger","cluster":"polymq"}\r\n');
      expect((await route.toArray()).join('')).toContain('Authorization Violation');
    });

    it('show Polymq the storage limit, and keep the rest of the system account for the operator', async () => {
      const node = await logInToNats({ user: 'polymq', pass: secrets().natsPassword });
      expect(node.info?.tls_required).toBe(true);
      const { limits } = await (await jetstreamManager(node)).getAccountInfo();
      expect(limits.max_storage).toBe(3 * 50 * 2 ** 30);
      const subject = '$SYS.REQ.SERVER.PING.ROUTEZ';
      await expect(node.request(subject, '', PATIENT)).rejects.toThrow('no responders');
      const operator = await logInToNats({
        authenticator: nkeyAuthenticator(Buffer.from(read(OPERATOR, 'cluster/nats-system.nk').trim())),
      });
      expect((await operator.request(subject, '', PATIENT)).json()).toHaveProperty('data.routes');
    });

    it('serve every client with what `users add` prints', async () => {
      await polymq('users add shop --admin > printed');
      await hosts.shell(OPERATOR, printedClientsCommand('printed', 'cluster/ca.pem'));
    });

    it.each(['the same', 'a new'])(
      'take a renewed certificate of %s authority without a restart',
      async (which) => {
        const [renew, replaceAuthority] = blocksOf('Renew a certificate');
        if (which === 'a new') await hosts.run(replaceAuthority!);
        const installed = () => new X509Certificate(read('mq-1', 'srv/polymq/server.pem')).serialNumber;
        const old = installed();
        await hosts.run(renew!);
        expect(installed()).not.toBe(old);
        for (const port of [4222, 8080]) {
          const served = async (): Promise<string> => {
            const socket = await openTls(port);
            const { serialNumber } = socket.getPeerCertificate();
            socket.destroy();
            return serialNumber;
          };
          await expect.poll(served, PATIENT).toBe(installed());
        }
      },
    );

    it('report when the renewed certificates expire', async () => {
      const endOf = (name: string): number =>
        Date.parse(new X509Certificate(read('mq-1', `srv/polymq/${name}`)).validTo) / 1000;
      const reported = async () => {
        await polymq('cluster status --check');
        const scrape = 'curl -fsS --cacert cluster/ca.pem --oauth2-bearer $POLYMQ_TOKEN $POLYMQ_API/metrics';
        return certificateExpiries(await hosts.shell(OPERATOR, `. cluster/admin.env\n${scrape}`));
      };
      await expect.poll(reported, PATIENT).toEqual({
        server: endOf('server.pem'),
        authority: endOf('ca.pem'),
        'nats-server': endOf('server.pem'),
        'nats-authority': endOf('ca.pem'),
      });
    });

    it('are restarted one by one', async () => {
      const [restart] = blocksOf('Restart the hosts one by one');
      for (const host of FIRST_HOSTS) await hosts.run(restart!.replaceAll('mq-1', host));
      await expectMessagesOn('mq-3');
    });

    it('are replaced by one with an empty disk, which gets a copy of the messages', async () => {
      await hosts.destroy(['mq-2']);
      await hosts.install('mq-2');
      await hosts.run(blocksOf('Replace a host')[0]!);
      for (const queue of QUEUES)
        expect(
          await hosts.shell('mq-2', `grep -qrs for-${queue} /srv/polymq/data/jetstream/POLYMQ && echo found`),
        ).toBe('found\n');
      await expectMessagesOn('mq-2');
    });

    it('are restored from a backup after all were lost', async () => {
      const [backUp, restore] = blocksOf('Restore after losing all hosts');
      // A backup fails while a partition moves to the replaced host.
      await vi.waitFor(() => hosts.run(backUp!), PATIENT);
      await hosts.destroy();
      for (const host of FIRST_HOSTS) await hosts.install(host);
      await hosts.run(restore!);
      await expectMessagesOn('mq-3');
    });

    it('are not left by a host while fewer than three would remain', async () => {
      await expect(polymq('cluster remove-host cluster mq-2')).rejects.toThrow(
        /only 2 other .* Add a host first/,
      );
    });

    it('are joined by a fourth', async () => {
      const [add, start] = blocksOf('Add a host');
      await hosts.run(add!);
      await hosts.install('mq-4');
      await hosts.run(start!);
      await expectMessagesOn('mq-4');
      await expect
        .poll(async () => JSON.parse(await polymq('cluster status --json')).members, PATIENT)
        .toHaveLength(4);
    });

    it('are not left by a host that is running, or that NATS does not know', async () => {
      await expect(polymq('cluster remove-host cluster mq-2')).rejects.toThrow('is still running');
      await expect(polymq('cluster remove-host cluster misspelt')).rejects.toThrow(
        'no server named misspelt',
      );
    });

    it('are left by one, whose replicas move to the fourth', async () => {
      await hosts.run(blocksOf('Remove a host')[0]!);
      const { servers } = JSON.parse(await polymq('cluster status --json')).health;
      expect(servers).toMatchObject(
        ['mq-1', 'mq-3', 'mq-4'].map((host) => ({ name: hosts.address(host), replicas: 5 })),
      );
      await expectMessagesOn('mq-4');
    });
  },
);
