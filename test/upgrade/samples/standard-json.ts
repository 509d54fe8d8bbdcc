import { expect } from 'vitest';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { ask, createResource } from '../http.ts';

const ROUTE = { name: 'standard', from: 'kafka.paid', to: 'sqs.paid', decode: true, standardJson: true };

/** A route with the option of store format 11. */
export class StandardJsonSample implements Carried {
  readonly name = 'a route with standardJson';

  async fill(portOf: PortOf): Promise<void> {
    await createResource(portOf, 'kafka-topic', { name: 'paid' });
    await createResource(portOf, 'sqs-queue', { name: 'paid' });
    await createResource(portOf, 'route', ROUTE);
  }

  async takeSome(portOf: PortOf): Promise<void> {
    const route = await ask(portOf, ['api', `GET /api/v1/resources/route/${ROUTE.name}`]);
    expect(route).toMatchObject({ definition: ROUTE });
  }

  takeRest(portOf: PortOf): Promise<void> {
    return this.takeSome(portOf);
  }
}
