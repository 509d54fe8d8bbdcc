import { join } from 'node:path';
import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readConfig } from '../../../src/app/read-config.ts';
import { folderWith, startDev } from '../../support/broker/dev.ts';
import { TestAuthority, writePems } from '../../support/harness/certificates.ts';

type Variables = Readonly<Record<string, string>>;

const conf = (text: string | Buffer, name = 'rabbitmq.conf'): Variables => ({
  RABBITMQ_CONFIG_FILE: join(folderWith({ [name]: text }), 'rabbitmq'),
});
const read = (variables: Variables) =>
  readConfig({ flags: new Map(), environment: { POLYMQ_PROFILE: 'dev', ...variables }, all: false });

async function tlsOptions() {
  const authority = await TestAuthority.create();
  const paths = writePems(folderWith({}), { ...(await authority.server()), ca: authority.certificate });
  const lines = `listeners.ssl.default = 0
ssl_options.certfile = '${paths.certificate}'
ssl_options.keyfile = '${paths.key}'
ssl_options.cacertfile = '${paths.ca}'
`;
  return { authority, lines };
}

describe('rabbitmq.conf', () => {
  it('gives the user, the virtual host, the type of queues and the size of messages', async () => {
    const { running, url } = await startDev(
      conf(
        'default_user = shop\ndefault_pass = secret\ndefault_vhost = store\ndefault_queue_type = quorum\nmax_message_size = 10',
      ),
    );
    const at = `@127.0.0.1:${running.address('amqp').port}/store`;
    await expect(connect(`amqp://shop:wrong${at}`)).rejects.toThrow('ACCESS-REFUSED');
    const connection = await connect(`amqp://shop:secret${at}`);
    onTestFinished(() => connection.close());
    const channel = await connection.createChannel();
    await channel.assertQueue('jobs');
    const headers = { authorization: `Basic ${btoa('shop:secret')}` };
    const queue = await fetch(url('amqp-management', '/api/queues/store/jobs'), { headers });
    expect(await queue.json()).toMatchObject({ type: 'quorum' });
    const failure = new Promise((resolve) => channel.on('error', resolve));
    channel.sendToQueue('jobs', Buffer.alloc(11));
    expect(String(await failure)).toContain('larger than');
  });

  it.each([true, false])(
    'opens a TLS listener that verifies clients (as the only one: %s)',
    async (isOnly) => {
      const { authority, lines } = await tlsOptions();
      const verify = 'ssl_options.verify = verify_peer\nssl_options.fail_if_no_peer_cert = true\n';
      const { running } = await startDev(conf(`${lines}${verify}${isOnly ? 'listeners.tcp = none' : ''}`));
      expect(running.addresses.some(({ name }) => name === 'amqp')).toBe(!isOnly);
      const address = `amqps://127.0.0.1:${running.address('amqps').port}`;
      const options = { ca: [authority.certificate], servername: 'localhost' };
      await expect(connect(address, options)).rejects.toThrow();
      const { certificate: cert, key } = await authority.client('shop');
      await (await connect(address, { ...options, cert, key })).close();
    },
  );

  it.each([
    ['listeners.tcp = none', 'amqp.enable', 'asks for TLS only'],
    [
      'listeners.tcp = none\nlisteners.ssl.default = 5671\nssl_options.certfile = /missing',
      'amqp.enable',
      'cannot be used',
    ],
    ['TLS\nlisteners.tcp = none\nssl_options.a_check_of_tomorrow = true', 'amqp.enable', 'cannot enforce'],
    ['TLS\nmqtt.listeners.tcp = none', 'mqtt.enable', 'asks for TLS only'],
    ['TLS\nmanagement.ssl.port = 15671', 'amqp.managementEnable', 'asks for TLS only'],
    ['auth_backends.1 = ldap', 'amqp.enable', 'lists none'],
    ['auth_mechanisms.1 = EXTERNAL', 'amqp.enable', 'lists none'],
    ['mqtt.allow_anonymous = false', 'mqtt.enable', 'lists no user'],
  ])('with %j keeps %s off', async (text, key, reason) => {
    const { config, warnings } = await read(conf(text.replace(/^TLS/, (await tlsOptions()).lines)));
    const [connector = '', setting = ''] = key.split('.');
    expect(config.connectors).toMatchObject({ [connector]: { [setting]: false } });
    expect(warnings).toContainEqual(expect.stringContaining(reason));
  });

  it.each(['utf16le', 'latin1'] as const)(
    'in %s keeps the ports closed that it may guard',
    async (encoding) => {
      const { config, warnings } = await read(conf(Buffer.from('default_pass = grün', encoding)));
      const off = { enable: false };
      expect(config.connectors).toMatchObject({
        amqp: { ...off, managementEnable: false },
        mqtt: off,
        stomp: off,
      });
      expect(
        warnings.filter((text) => text.includes('rabbitmq.conf:1: the file is not UTF-8 text')),
      ).toHaveLength(1);
      expect(warnings).toContainEqual(expect.stringContaining('So AMQP stays closed'));
    },
  );

  it('is read with a byte order mark, CRLF and no-break spaces', async () => {
    const { config } = await read(
      conf('\ufeffdefault_user\u00a0= shop\r\n\u00a0default_pass =\u00a0grün\r\n'),
    );
    expect(config.connectors.amqp).toMatchObject({ initialUser: 'shop', initialPassword: 'grün' });
  });

  it('starts without the protocol that it keeps closed, unless its switch is set', async () => {
    const variables = conf('[{rabbit, [{tcp_listeners, []}, {ssl_listeners, [5671]}]}].', 'advanced.config');
    const names = async (more: Variables): Promise<string[]> =>
      (await startDev({ ...variables, ...more })).running.addresses.map(({ name }) => name);
    expect((await names({})).filter((name) => /^(amqp|stomp|service)/.test(name))).toEqual([]);
    expect(await names({ CONNECTORS_AMQP_ENABLE: 'true' })).toContain('amqp');
    expect((await read(variables)).warnings[0]).toMatch(/no effect: tcp_listeners, ssl_listeners$/);
  });

  it.each([
    'auth_backends.1 = ldap',
    'default_pass = a\nauth_backends.1 = ldap',
    'anonymous_login_user = none',
  ])('keeps MQTT closed with its plug-in and %j', async (text) => {
    const { config } = await read({ ...conf(text), RABBITMQ_ENABLED_PLUGINS: 'rabbitmq_mqtt' });
    expect(config.connectors.mqtt.enable).toBe(false);
  });

  it('fills in variables, and warns of rights and an address that it cannot keep', async () => {
    const text =
      'default_pass = $(P)\ndefault_permissions.read = .*\ndefault_permissions.write = ^$\nlisteners.tcp.local = 127.0.0.1:5672';
    const { config, warnings } = await read({ ...conf(text), P: 'secret', POLYMQ_HOST: '0.0.0.0' });
    expect(config.connectors.amqp.initialPassword).toBe('secret');
    expect(warnings).toEqual([
      expect.stringContaining('not to 127.0.0.1'),
      expect.stringContaining('default_permissions.write'),
    ]);
  });

  it("does not weaken Polymq's own TLS", async () => {
    const { config } = await read({
      ...conf((await tlsOptions()).lines),
      SECURITY_CERT_FILENAME: 'own.pem',
      SECURITY_KEY_FILENAME: 'own.key',
    });
    expect(config.security).toMatchObject({ certFilename: 'own.pem', allowPlain: false });
  });

  it('gives one line for each other setting that would matter to a client', async () => {
    const { config, warnings } = await read(
      conf(
        'log.console = true\nloopback_users.guest = false\ndefault_pass = a\nauth_backends.1 = ldap\nvm_memory_high_watermark.relative = 0.5\nheartbeat = soon',
      ),
    );
    expect(config.connectors.amqp.enable).toBe(true);
    expect(warnings).toEqual(
      ['auth_backends.1', 'vm_memory_high_watermark.relative', 'heartbeat'].map(
        (name) => expect.stringContaining(name) as unknown,
      ),
    );
  });
});
