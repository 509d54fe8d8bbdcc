import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import { temporaryFolder } from '../../../../test/support/harness/folder.ts';
import { SystemClock } from '../../../base/clock.ts';
import { runProgram } from '../../cli/program.ts';
import { readConfig } from '../../read-config.ts';

function written(content: string | object): string {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const file = join(folder.path, 'config.yaml');
  writeFileSync(file, typeof content === 'string' ? content : stringify(content));
  return file;
}

async function run(...args: string[]) {
  let [out, error] = ['', ''];
  const code = await runProgram(args, {
    environment: {},
    out: (text) => (out += text),
    error: (text) => (error += text),
    input: () => Readable.from([]),
    clock: new SystemClock(),
  });
  return { code, out, error };
}

const cluster = (spec: object) => ({ kind: 'KubemqCluster', metadata: { name: 'shop' }, spec });

describe("KubeMQ's config.yaml", () => {
  const SERVER = `configdata: ""
api: { enable: true, port: 8181 }
log: { level: 3 }
store: { cleanstore: false, storepath: ./store, maxretention: 60, maxqueues: 0 }
broker: { readbuffersize: 2, writebuffersize: 2 }
security: { cert: { filename: server.crt, data: "" }, key: { filename: server.key } }
authentication: { enable: true, jwtconfig: { key: "a\${b}", signaturetype: HS256 } }
connectors:
  grpc: { enable: true, port: "50001", subbuffsize: 100 }
  rest: { enable: false, cors: { allowmethods: [GET, PUT] } }
  mqtt: { enable: true, capabilities: { maxclients: 0 } }
  aws: { enable: true, credentials: [{ accesskeyid: shop, secretaccesskey: "0012" }] }
  mcp: { enable: true }
  gcp: { colour: red }
`;

  // The first import loads the code of every format.
  it(
    'becomes a configuration that serves the same, with a note for the rest',
    { timeout: 120_000 },
    async () => {
      const { code, out, error } = await run('import', written(SERVER));
      expect(code, error).toBe(0);
      const { config } = await readConfig({
        flags: new Map(),
        environment: {},
        all: false,
        files: [written(out)],
      });
      expect(config).toMatchObject({
        api: { port: 8181 },
        log: { level: 'warn' },
        store: { maxRetention: 60 },
        security: { certFilename: 'server.crt', keyFilename: 'server.key' },
        authentication: { enable: true, jwtConfig: { key: 'a${b}', signatureType: 'HS256' } },
        grpc: { enable: true, port: 50_001 },
        rest: { enable: false, corsAllowMethods: 'GET,PUT' },
        connectors: {
          mqtt: { enable: true, mapping: 'kubemq', maxConnections: 1_000_000 },
          amqp10: { defaultDialect: 'kubemq' },
          aws: { credentials: [{ accessKeyId: 'shop', secretAccessKey: '0012' }] },
        },
      });
      expect(Array.from(error.matchAll(/yaml: (.*): skipped: /g), ([, places]) => places)).toEqual([
        'store.storepath',
        'broker.readbuffersize, broker.writebuffersize',
        'connectors.mcp.enable',
        'connectors.gcp.colour',
      ]);
    },
  );

  it("is read in Community's form too, whose APIs are on without a switch", async () => {
    const { out, error } = await run(
      'import',
      written({ store: { cleanStore: false }, grpc: { bodyLimit: -1, port: 7 } }),
    );
    expect(parse(out)).toMatchObject({ grpc: { enable: true, port: 7 }, rest: { enable: true } });
    expect(error).toMatch(/grpc.bodyLimit: skipped: As GRPC_BODY_LIMIT/);
  });

  it('is sent from --config to the import, in one line', async () => {
    const { code, error } = await run('config', '--config', written(SERVER));
    expect([code, error.trim().split('\n')]).toEqual([
      2,
      [expect.stringMatching(/KubeMQ's config.yaml.*polymq import/)],
    ]);
  });

  it.each([
    ['api.enable', { api: { enable: false } }],
    ['api.bindaddress', { api: { bindaddress: '127.0.0.1' } }],
    ['authentication.enable', { authentication: { enable: 'surely' } }],
    ['authentication.ldap.url', { authentication: { ldap: { url: 'ldap://id.invalid' } } }],
    ['authorization.url', { authorization: { enable: true, url: 'https://rules.invalid' } }],
    ['connectors.kafka.credentials', { connectors: { kafka: { credentials: [{ password: 'hunter2' }] } } }],
    ['connectors.aws.credentials', { connectors: { aws: { credentials: [{ key: 'hunter2' }] } } }],
  ])('is refused if %s would guard nothing', async (place, content) => {
    const { code, out, error } = await run('import', written({ configdata: '', ...content }));
    expect([code, out]).toEqual([2, '']);
    expect(error).toContain(`${place}: `);
    expect(error).not.toContain('hunter2');
  });
});

describe('a KubemqCluster', () => {
  it('becomes values for the chart, without its secrets', async () => {
    const spec = {
      key: 'licence',
      replicas: 5,
      volume: { size: '30Gi' },
      resources: { limitsMemory: '4Gi' },
      nodeSelectors: { keys: { 'kubernetes.io/os': 'linux' } },
      tls: { cert: 'hunter2', key: 'hunter2' },
      rest: { disabled: true, expose: 'NodePort' },
      mqtt: { enabled: true, expose: 'NodePort', nodePort: 31_883, tlsNodePort: 31_884 },
      stomp: { enabled: true },
      authentication: { oidc: { issuer: 'https://id.invalid', clientID: 'mq', skipExpiryCheck: true } },
      store: { engine: 'next', messagesRetentionMinutes: 5 },
      env: { STORE_MAX_RETENTION: '7' },
      envFromSecrets: ['more'],
    };
    const { code, out, error } = await run('import', written(cluster(spec)));
    expect(code, error).toBe(0);
    expect(parse(out)).toMatchObject({
      mode: 'cluster',
      cluster: { replicas: 5, nats: { persistence: { size: '30Gi' } } },
      resources: { limits: { memory: '4Gi' } },
      nodeSelector: { 'kubernetes.io/os': 'linux' },
      listeners: { rest: { enabled: false }, amqp: { enabled: true }, kafka: { enabled: false } },
      tls: { fromVariables: true },
      existingSecrets: ['shop-polymq', 'more'],
      settings: {
        STORE_MAX_RETENTION: '7',
        AUTHENTICATION_ENABLE: 'true',
        AUTHENTICATION_JWT_AUDIENCE: 'mq',
      },
    });
    expect(parse(out).expose).toEqual({ mqtt: { type: 'NodePort', nodePorts: { mqtts: 31_884 } } });
    expect(out + error).not.toContain('hunter2');
    expect(error).toMatch(/'shop-polymq'.* SECURITY_CERT_DATA, SECURITY_KEY_DATA/);
    expect(error).toMatch(/rest.expose, mqtt.nodePort: skipped/);
  });

  it("is also known by the values of KubeMQ's chart", async () => {
    const { out } = await run(
      'import',
      written({ key: 'licence', standalone: true, volume: { size: '1Gi' } }),
    );
    expect(parse(out)).toMatchObject({ mode: 'single', persistence: { size: '1Gi' } });
    expect((await run('import', written({ name: 'app', license: 'MIT' }))).error).toMatch(/not recognized/);
  });

  it.each([{ api: { disabled: true } }, { api: { auth: { enable: true } } }, { configData: 'x' }])(
    'is refused with %j, which would guard nothing',
    async (spec) => {
      expect(await run('import', written(cluster(spec)))).toMatchObject({ code: 2, out: '' });
    },
  );

  it('cannot configure a broker, or be merged with another file', async () => {
    const file = written(cluster({}));
    for (const args of [
      ['config', '--import', file],
      ['import', file, written({ configdata: '' })],
    ])
      expect(await run(...args)).toMatchObject({ code: 2, error: expect.stringContaining('by itself') });
  });
});

it.each([
  'store: { storePath: ./store }\nconnectors: { mqtt: { port: 1884 } }',
  'Api: { Port: 8080 }\nConnectors:\n  Mqtt: { Port: 1884 }',
])('recognizes %j, and says that its connector is off', { timeout: 120_000 }, async (text) => {
  const { out, error } = await run('import', written(text));
  expect(parse(out)).toMatchObject({ connectors: { mqtt: { port: 1884 } } });
  expect(error).toContain('CONNECTORS_MQTT_ENABLE=true');
});
