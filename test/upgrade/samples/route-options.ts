import { expect } from 'vitest';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { ask, bodiesIn, createResource } from '../http.ts';

const ROUTES = [
  { name: 'large', to: 'sqs.large', filter: { body: { total: [{ numeric: ['>', 100] }] } } },
  { name: 'encoded', to: 'sqs.encoded', encode: true, keepTypes: true, key: 'sale-{key}' },
].map((route) => ({ ...route, from: 'sales', start: 'first', paused: true }));

const SMALL = '{"total":1}';
const LARGE = '{"total":500}';
const BINARY = '/w==';

/** Paused routes with each option of store format 8, which have yet to read their log. */
export class RouteOptionsSample implements Carried {
  readonly name = 'route options';

  async fill(portOf: PortOf): Promise<void> {
    await createResource(portOf, 'native-log', { name: 'sales' });
    for (const message of [{ body: SMALL }, { body: BINARY, bodyEncoding: 'base64' }, { body: LARGE }])
      await ask(portOf, ['api', 'POST /api/v1/resources/native-log/sales/publish', message]);
    for (const route of ROUTES) {
      await createResource(portOf, 'sqs-queue', { name: route.name });
      await createResource(portOf, 'route', route);
    }
  }

  async takeSome(portOf: PortOf): Promise<void> {
    for (const definition of ROUTES) {
      const path = `/api/v1/resources/route/${definition.name}`;
      expect(await ask(portOf, ['api', `GET ${path}`])).toMatchObject({ definition });
      expect(await bodiesIn(portOf, definition.to)).toEqual([]);
      await ask(portOf, ['api', `PATCH ${path}`, { paused: false }]);
    }
  }

  async takeRest(portOf: PortOf): Promise<void> {
    await expect.poll(() => bodiesIn(portOf, 'sqs.large')).toEqual([LARGE]);
    await expect.poll(() => bodiesIn(portOf, 'sqs.encoded')).toEqual([SMALL, BINARY, LARGE]);
  }
}
