import { readFile } from 'node:fs/promises';
import type { Routes } from './security/declared-routes.ts';

/** Written by `npm run generate -- openapi`. */
export const OPENAPI_FILE = new URL('../../../docs/openapi.json', import.meta.url);

export function openApiRoute(app: Routes): void {
  app.get('/api/v1/openapi.json', async (_request, reply) =>
    reply.type('application/json; charset=utf-8').send(await readFile(OPENAPI_FILE)),
  );
}
