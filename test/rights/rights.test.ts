import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { api } from './http.ts';
import { PROTOCOLS } from './protocols.ts';
import { operationOf } from './sample.ts';
import { ADMIN_API } from './samples/admin-api.ts';
import { Scene } from './scene.ts';
import { startSharedBroker, type SharedBroker } from './teams.ts';
import { Trial } from './trial.ts';
import { thinned } from '../support/harness/switches.ts';

/** CI tries every third sample, and fewer from a denied host. */
const STEP = 3;
const DENIED_STEP = 8;

for (const protocol of PROTOCOLS) {
  describe(protocol.name, () => {
    let broker: SharedBroker;
    beforeAll(async () => {
      broker = await startSharedBroker();
    });
    afterAll(() => broker.stop());

    it('has a sample of every operation', () => {
      const sampled = new Set(protocol.samples.map(({ request }) => operationOf(protocol, request)));
      expect(
        Object.keys(protocol.operations)
          .filter((name) => !sampled.has(name))
          .join(', '),
        'without a sample',
      ).toBe('');
      expect([...sampled].filter((name) => !(name in protocol.operations)).join(', '), 'unknown').toBe('');
    });

    if (protocol === ADMIN_API)
      it('has a sample of every kind of resource', async () => {
        const { kinds } = (await api('GET resource-kinds').run(new Scene(broker, []).as('root'))) as {
          kinds: { kind: string }[];
        };
        const sampled = protocol.samples.map(
          ({ request }) => /resources\/([\w-]+)/.exec(request.operation)?.[1],
        );
        expect(kinds.map(({ kind }) => kind).filter((kind) => !sampled.includes(kind))).toEqual([]);
      });

    for (const sample of thinned(protocol.samples, STEP)) {
      it(`${sample.request.operation} needs ${sample.needs || 'no right'}`, async () => {
        const problems = await new Trial(broker, protocol, sample).run();
        if (problems.length > 0) expect.fail(problems.join('\n'));
      });
    }

    const deniable = protocol.samples.filter((one) => Trial.canBeDenied(one));
    for (const sample of thinned(deniable, DENIED_STEP)) {
      it(`${sample.request.operation} with ${sample.needs} is refused at a denied host`, async () => {
        const problems = await new Trial(broker, protocol, sample).runWithDeniedHosts();
        if (problems.length > 0) expect.fail(problems.join('\n'));
      });
    }
  });
}
