import { createRequire } from 'node:module';
import type { FastifyServerOptions } from 'fastify';
import { nextTurn } from '../../base/turn.js';

/** Parts of Fastify and of its dependencies, in an order in which each takes only a few milliseconds to load. */
const LOADING_STEPS = [
  'semver/classes/range',
  'semver/ranges/outside',
  'semver/functions/coerce',
  'semver/ranges/subset',
  'semver',
  'find-my-way',
  'avvio',
  'node:http2',
  './lib/errors',
  './lib/server',
  './lib/reply',
  './lib/route',
  'fastify',
];

/** Loading Fastify in one step would stop all messages for over 100 ms. */
export async function loadFastifyInSteps(): Promise<void> {
  const require = createRequire(createRequire(import.meta.url).resolve('fastify'));
  for (const name of LOADING_STEPS) {
    require(name);
    await nextTurn();
  }
}

function refuseSchemas(): never {
  throw new Error('Routes must not have JSON schemas. Check their input with Valibot.');
}

/** Options of every Fastify application. By default it would load two schema compilers, which takes 80 ms and is of no use here. */
export const FASTIFY_OPTIONS = {
  logger: false,
  schemaController: { compilersFactory: { buildValidator: refuseSchemas, buildSerializer: refuseSchemas } },
} satisfies FastifyServerOptions;
