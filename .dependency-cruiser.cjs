/** The layers of docs/internals/architecture.md as rules: one-way imports, no cycles. */
const outside = (layers) => `^src/(?!(${layers})/)`;

/** The parts of the core, from the bottom up. A part imports only itself and those before it, type imports included. */
const CORE_ORDER = [
  '(batch-types|browse-types|call-types|channel-name|commit-types|dead-letter-types|drop-reasons|errors|group-names|group-types|lease-ends|lock-types|log-types|message|message-codec|progress-types|queue-stats-types|queue-types|reclaim-types|send-types|waiting-types|unpin-deliveries|window-types)\\.ts$',
  'ports/',
  'records/',
  'strict/',
  'storage-quotas/',
  '(queue/|core-context\\.ts$)',
  'log/',
  'registry/',
  'outbox/',
  'recovery/',
  'live/',
  'faults/',
  '(broker|broker-api|broker-life|broker-types|channel-calls|local-broker|own-broker|queue-state)\\.ts$',
  'access/',
];
const inCore = (parts) => parts.map((part) => `^src/core/${part}`);

/** The layers of the AMQP connector, from the bottom up, as src/connectors/README.md lists them. */
const AMQP_ORDER = [
  'wire/',
  '(config|errors|rabbitmq-versions|schema|strict-points)\\.ts$',
  'model/',
  'mapping/',
  'topology/',
  'access/',
  'tracing/',
  'channel/',
  'publishing/',
  'connection/',
  'translated/',
  'amqp10/',
  'stomp/',
  'bridge/',
  'delays/',
  'shovels/',
  'management/',
  'portable/',
  'declared/',
  'migration/',
  'images/',
  'cluster/',
  '(server|protocol|descriptor)\\.ts$',
];

/** The layers of the AWS connector, from the bottom up, as src/connectors/README.md lists them. */
const AWS_ORDER = [
  'wire/',
  'config/',
  'shared/',
  'models/',
  'functions/',
  'sqs/',
  'messages/',
  'sns/',
  'sts/',
  'event-model/',
  'targets/',
  'events/',
  'scheduler/',
  'deliveries/',
  'triggers/',
  'requests/',
  'cluster/',
  'inspection/',
  'localstack/',
  'other-services/',
  'declared/',
  'import/',
  '[^/]+\\.ts$',
];

/** The rules that let each part of a folder import only itself and those before it in `order`, type imports included. */
function importsDownwards(folder, order) {
  const name = folder.split('/').at(-1);
  const inFolder = (parts) => parts.map((part) => `^${folder}/${part}`);
  return [
    ...order.map((part, index) => ({
      name: `${name}-imports-downwards`,
      severity: 'error',
      from: { path: inFolder([part]), pathNot: '\\.test\\.ts$' },
      to: { path: `^${folder}/`, pathNot: inFolder(order.slice(0, index + 1)) },
    })),
    {
      name: `${name}-part-has-a-place`,
      comment: `add a new file or folder of ${folder} to the list of its parts`,
      severity: 'error',
      from: { path: '^src/' },
      to: { path: `^${folder}/`, pathNot: inFolder(order) },
    },
  ];
}

/** The code that runs a client's requests, below `src/connectors/`. */
const SESSION_CODE = [
  '.+/operations/',
  'amqp/((amqp10|channel|connection|stomp|translated)/|(access/permissions|topology/direct-replies)\\.ts$)',
  'aws/(sns/(mobile-push|publishing|sms)|config|deliveries|events|inspection|requests|scheduler|targets)/',
  'aws/(endpoint\\.ts$|event-model/(?!checked-calls\\.ts$)|shared/(?!access/))',
  'gcp/(requests/|rest/|subscriber/(pull-stream|settle|subscription-changes)\\.ts$)',
  'kafka/(requests|session)/',
  'mqtt/(connection|sessions)/',
  'service-bus/links/',
];

module.exports = {
  forbidden: [
    ...importsDownwards('src/core', CORE_ORDER),
    ...importsDownwards('src/connectors/amqp', AMQP_ORDER),
    ...importsDownwards('src/connectors/aws', AWS_ORDER),
    {
      name: 'queue-state-imports-nothing-above',
      severity: 'error',
      from: { path: '^src/core/queue/state/', pathNot: '\\.test\\.ts$' },
      to: { path: '^src/core/queue/(?!state/)' },
    },
    {
      name: 'sessions-have-no-own-authority',
      comment: "session code uses its client's broker or a grant (ADR-0010)",
      severity: 'error',
      from: { path: SESSION_CODE.map((part) => `^src/connectors/${part}`), pathNot: '\\.test\\.ts$' },
      to: { path: '^src/core/(broker|broker-types|local-broker|own-broker|access/own-authority)\\.ts$' },
    },
    {
      name: 'no-cycles',
      severity: 'error',
      from: {},
      to: { circular: true, viaOnly: { dependencyTypesNot: ['type-only'] } },
    },
    {
      name: 'base-stands-alone',
      comment: 'base has no messaging words and no packages',
      severity: 'error',
      from: { path: '^src/base/', pathNot: '\\.test\\.ts$' },
      to: { path: '^(?!src/base/)', dependencyTypesNot: ['core'] },
    },
    {
      name: 'core-knows-base-only',
      severity: 'error',
      from: { path: '^src/core/', pathNot: '\\.test\\.ts$' },
      to: { path: outside('core|base') },
    },
    {
      name: 'core-has-no-packages',
      severity: 'error',
      from: { path: '^src/core/', pathNot: '\\.test\\.ts$' },
      to: { dependencyTypes: ['npm', 'npm-dev', 'npm-optional', 'npm-peer', 'npm-no-pkg', 'npm-unknown'] },
    },
    {
      name: 'core-touches-no-machine',
      comment: 'files, sockets and processes are behind ports',
      severity: 'error',
      from: { path: '^src/core/', pathNot: '\\.test\\.ts$' },
      to: {
        path: '^(node:)?(fs|fs/promises|net|tls|http|http2|https|dgram|child_process|cluster|worker_threads)$',
      },
    },
    {
      name: 'connectors-know-no-formats',
      comment: 'the store records its features when it opens',
      severity: 'error',
      from: { path: '^src/connectors/' },
      to: { path: '^src/core/(ports/store-features|recovery/raise-format)\\.ts$' },
    },
    {
      name: 'journal-knows-core',
      severity: 'error',
      from: { path: '^src/journal/', pathNot: '\\.test\\.ts$' },
      to: { path: outside('journal|core|base') },
    },
    {
      name: 'cluster-knows-core',
      severity: 'error',
      from: { path: '^src/cluster/', pathNot: '\\.test\\.ts$' },
      to: { path: outside('cluster|core|base') },
    },
    {
      name: 'input-knows-base-only',
      severity: 'error',
      from: { path: '^src/input/', pathNot: '\\.test\\.ts$' },
      to: { path: outside('input|base') },
    },
    {
      name: 'transport-reaches-no-broker',
      comment: "a transport knows the core's errors, messages and ports, but no broker and no connector",
      severity: 'error',
      from: { path: '^src/transport/', pathNot: '\\.test\\.ts$' },
      to: {
        path: outside('transport|input|base'),
        pathNot: [...inCore(CORE_ORDER.slice(0, 2)), '^src/core/access/resource\\.ts$'],
      },
    },
    {
      name: 'kit-touches-no-machine',
      comment: 'sockets belong in src/transport, and reading files in src/input',
      severity: 'error',
      from: { path: '^src/connectors/kit/', pathNot: '\\.test\\.ts$' },
      to: { path: '^(node:)?(fs|fs/promises|net|tls|http|http2|https)$', dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'kit-knows-core',
      severity: 'error',
      from: { path: '^src/connectors/kit/', pathNot: '\\.test\\.ts$' },
      to: { path: '^src/(?!(core|base|input|transport|connectors/kit)/)' },
    },
    {
      name: 'connector-knows-kit-and-core',
      comment: 'no connector imports another, a journal, the cluster, ops or the app',
      severity: 'error',
      from: { path: '^src/connectors/(?!kit/)([^/]+)/', pathNot: '\\.test\\.ts$' },
      to: { path: '^src/', pathNot: '^src/(core|base|input|transport|connectors/kit|connectors/$1)/' },
    },
    {
      name: 'connectors-are-known-by-descriptor',
      comment: "only the list of connectors imports from a connector's folder",
      severity: 'error',
      from: { path: '^src/(?!connectors/)', pathNot: ['^src/app/connector-list\\.ts$', '\\.test\\.ts$'] },
      to: { path: '^src/connectors/(?!kit/)' },
    },
    {
      name: 'connector-list-imports-descriptors',
      severity: 'error',
      from: { path: '^src/app/connector-list\\.ts$' },
      to: { pathNot: '^src/connectors/[^/]+/descriptor\\.ts$' },
    },
    {
      name: 'only-the-host-listens',
      comment: 'a connector gets its connections from kit/hosting, and its WebSockets from the one acceptor',
      severity: 'error',
      from: {
        path: '^src/connectors/',
        pathNot: ['^src/connectors/kit/hosting/ports\\.ts$', '\\.test\\.ts$'],
      },
      to: {
        path: ['^src/transport/net/(tcp-listener|listener-plan|bind)\\.ts$', 'node_modules/ws/'],
        dependencyTypesNot: ['type-only'],
      },
    },
    {
      name: 'wire-knows-bytes-only',
      comment: 'a codec is a pure function over bytes',
      severity: 'error',
      from: { path: '^src/connectors/([^/]+)/wire/', pathNot: '\\.test\\.ts$' },
      to: { path: '^src/', pathNot: '^src/(base|connectors/$1/wire|connectors/$1/gen)/' },
    },
    {
      name: 'ops-knows-ports-only',
      comment: 'ops sees the broker facade and the contracts, no connector and no journal implementation',
      severity: 'error',
      from: { path: '^src/ops/', pathNot: '\\.test\\.ts$' },
      to: { path: '^src/', pathNot: '^src/(ops|core|base|input|transport|connectors/kit)/' },
    },
    {
      name: 'responses-are-types-in-the-broker',
      comment: "the broker neither loads nor runs the schemas of the admin API's responses",
      severity: 'error',
      from: { path: '^src/(?!ops/api/responses/|app/cli/)', pathNot: '\\.test\\.ts$' },
      to: { path: '^src/ops/api/responses/', dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'app-is-the-root',
      severity: 'error',
      from: { path: '^src/(?!app/)' },
      to: { path: '^src/app/' },
    },
    {
      name: 'dashboard-asks-the-api',
      comment: 'it shares no code with the broker: what it knows comes over the admin API',
      severity: 'error',
      from: { path: '^web/' },
      to: { path: '^(src|test|bench|scripts)/' },
    },
    {
      name: 'packages-have-a-home',
      comment: 'a run-time package is imported by the layer it was chosen for',
      severity: 'error',
      from: {
        path: '^src/',
        pathNot: ['^src/(ops|app)/', '^src/input/files/(loose-)?yaml\\.ts$', '\\.test\\.ts$'],
      },
      to: { path: '^node_modules/(pino|yaml|commander)/' },
    },
    {
      name: 'no-dev-packages-in-the-product',
      severity: 'error',
      from: { path: '^src/', pathNot: '\\.test\\.ts$' },
      to: {
        dependencyTypes: ['npm-dev'],
        dependencyTypesNot: ['type-only'],
        // The build copies these into dist/vendor; see scripts/vendored-libraries.js.
        pathNot: 'node_modules/(@modelcontextprotocol/server|@opentelemetry|fastify|prom-client|protobufjs)/',
      },
    },
    {
      name: 'no-tests-in-the-product',
      severity: 'error',
      from: { path: '^src/', pathNot: '\\.test\\.ts$' },
      to: { path: '^(test|bench|scripts)/|\\.test\\.ts$' },
    },
    {
      name: 'resolvable',
      severity: 'error',
      // These programs run from a folder into which `npm run test:setup` installs their packages, or from a copy of an example.
      from: {
        pathNot: '^test/system/(other-languages/kafka/schema-registry/node|examples/applications/rounds)/',
      },
      // `/// <reference types="node" />` is not a module.
      to: { couldNotResolve: true, pathNot: '^node$' },
    },
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    exclude: { path: '^(dist|coverage)/' },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.eslint.json' },
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['import', 'node', 'default', 'types'],
      extensions: ['.ts', '.tsx', '.js', '.json'],
    },
  },
};
