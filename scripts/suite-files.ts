// The test files that run in a later suite than the rest of their folder.

const files = (names: readonly string[]): string[] => names.map((name) => `test/${name}.test.ts`);

/** These need only Node.js, but fill limits or take too long for `npm test` in other ways. `npm run test:system` runs them. */
export const SLOW_UNITS = [
  'src/app/loading',
  'src/connectors/amqp/topology/vhost',
  'src/connectors/aws/scheduler/firing/engine',
  'src/connectors/gcp/transforms/transforms',
  'src/core/queue/state/dedup-window',
  'src/journal/disk/{read/block-cache,recovery/recovery,write/arenas}',
  'test/property/**/*',
].map((name) => `${name}.test.ts`);

/** The same, of the tests with real clients. */
export const SLOW_CLIENTS = files([
  'clients/cross-protocol/{demo,admin/resource-cost}',
  'clients/*/{fuzz,load}',
  'clients/amqp/{bad-input-and-alarms,dialect,fan-out-users-and-counts,reconnect}',
  'clients/aws/{function-timeouts,hopeless-requests,sns-durable,sns-operations,waiting-polls}',
  'clients/aws/strict/*',
  'clients/concurrent-changes',
  'clients/gcp/{fan-out,push}',
  'clients/kafka/sessions',
  'clients/native/{bad-input-and-drain,faults,reported-elsewhere}',
  'clients/service-bus/wire',
  'clients/{dev,faults,import,messages,security,test-kit}/**/*',
]);

/**
 * These need programs that take long to install, or take long themselves. `npm run test:extended` runs them. CI keeps
 * cheaper tests of each area, and those that look for lost messages.
 */
export const HEAVY = files([
  'compare/{amqp,kafka}/reference',
  'compare/{comparison,migration/migration}',
  'explorer/{generate/shapes,variations/variations}',
  'cluster-faults/hosts/{hardware,host-procedures}',
  'deploy/install/{arm64,git,package,windows}',
  'clients/growth-paths.alone',
  'process/connectors/{expanding-bodies,proxy}',
  'process/connectors/{hosted,new,presented}-connector.mocked',
  'process/leftovers/leftovers',
  'process/private/exec',
  'process/package/{manual-examples,testing-entry}',
  'system/browser/{conformance,console-messages,console-monitoring,console-resources,map,mqtt,partitions,problems,read-and-send,schemas,service-bus,stories,switches,trace-search,users}',
  'system/other-languages/amqp/migration/{comparison,following,migration,obstacles,safeguards}',
  'system/other-languages/amqp/{going-back,management-lists,metrics,rabbitmq,rabbitmqadmin,shovels}',
  'system/other-languages/amqp10/clients',
  'system/other-languages/aws/{event-ruler,other-clients,other-sdks,other-services,sns-clients}',
  'system/other-languages/gcp/*',
  'system/other-languages/h2spec',
  'system/other-languages/kafka/schema-registry/{java-parsers,serializers}',
  'system/other-languages/kafka/{admin-tools,codec,connect,console-tools,groups,kafka-go,mirror-maker,streams,transactions}',
  'system/other-languages/problems/*',
  'system/other-languages/recovery/*',
  'system/other-languages/service-bus/*',
  'system/other-languages/stomp/clients',
  'system/cluster/{amqp-nodes,amqp-transfer,cut-off,eventbridge,growth,kafka-transfer,memory-at-rest,node-life,turns-and-moves,waiting-consumers}',
  // Faults of real nodes and NATS servers in real time. CI keeps one failover, and simulates the rest.
  'system/cluster/{amqp-failover,amqp-groups,amqp-outages,controller-failure,kafkajs-retries,term-scoped-leases,wrong-clock}',
  'system/nats/{engine,failed-server,replicas,stream-leaders}',
  'deploy/files/{helm-parts,image-build,migration-pages,nats-settings,secured}',
  'system/examples/examples',
  'system/store/going-back',
  'system/kits/{dotnet,kits,spring-boot}',
  'system/nats/{access,health,limits,permissions,slow,storage,wait}',
  'system/shells/completion',
  'system/{browser,cluster}/new-connector.mocked',
]);
