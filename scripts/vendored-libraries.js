// The libraries that are copied into dist/vendor/ instead of being installed with the package (ADR-0069).

/** Those that the product imports by name. They are bundled together, so that they share their common code. */
export const ES_MODULES = [
  '@modelcontextprotocol/server',
  '@modelcontextprotocol/server/stdio',
  '@opentelemetry/api',
  '@opentelemetry/core',
  '@opentelemetry/exporter-trace-otlp-http',
  '@opentelemetry/exporter-trace-otlp-proto',
  '@opentelemetry/propagator-aws-xray',
  '@opentelemetry/resources',
  '@opentelemetry/sdk-trace',
];

/** Those that it also loads with `require`. Each becomes one file. */
export const COMMON_JS = ['fastify', 'prom-client/lib/registry.js', 'protobufjs'];

export const VENDORED = [...ES_MODULES, ...COMMON_JS];
