import { createRequire } from 'node:module';
import type { fastify, FastifyInstance, FastifyServerOptions } from 'fastify';
import { nextTurn } from '../../base/turn.ts';

const require = createRequire(import.meta.url);

/** Node's modules that Fastify needs, and that a broker may not have loaded yet. */
const NODE_MODULES = ['node:http', 'node:https', 'node:http2', 'node:assert'];

/** Messages are served between the steps. */
export async function loadFastifyInSteps(): Promise<void> {
  for (const name of NODE_MODULES) {
    require(name);
    await nextTurn();
  }
  require('fastify');
  await nextTurn();
}

function refuseSchemas(): never {
  throw new Error('Routes must not have JSON schemas. Check their input with Valibot.');
}

/** Options of every Fastify application. By default it would load two schema compilers, which takes 80 ms and is of no use here. */
const FASTIFY_OPTIONS = {
  logger: false,
  schemaController: { compilersFactory: { buildValidator: refuseSchemas, buildSerializer: refuseSchemas } },
} satisfies FastifyServerOptions;

/** An `import` would scan Fastify's source for its exports, which holds the event loop for 50 ms. */
export function createFastify(options: FastifyServerOptions): FastifyInstance {
  return (require('fastify') as typeof fastify)({ ...FASTIFY_OPTIONS, ...options });
}
