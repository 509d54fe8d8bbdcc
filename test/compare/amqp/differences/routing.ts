import type { Difference } from '../../suite.js';
import { differingObservers } from '../../views.js';
import { stepsOf, type Step } from '../steps.js';
import { differingQueues, volumeOf } from './situation.js';

export const ROUTING_DIFFERENCES: readonly Difference<Step>[] = [
  {
    name: 'the alternate exchange gets what another exchange did not route',
    reason:
      'RabbitMQ drops a message that has matched a binding to an exchange without reaching a queue. Released programs may rely on getting it.',
    documented:
      'An alternate exchange also gets a message that matches a binding to another exchange but reaches no queue',
    explains(seen) {
      const { steps, reference, polymq } = seen;
      const hasAlternate = (exchange: string): boolean =>
        stepsOf(steps, 'exchange').some(({ name, args }) => name === exchange && args) ||
        stepsOf(steps, 'policy').some(({ name }) => name === exchange);
      const isReturnedOnlyThere = (name: string): boolean =>
        name.endsWith('returns') && (reference[name]?.length ?? 0) > (polymq[name]?.length ?? 0);
      return (
        /publish|commit/.test(steps.at(-1)!.do) &&
        stepsOf(steps, 'bind').some(({ from, to }) => to.startsWith('@x') && hasAlternate(from)) &&
        (differingObservers(seen).some(isReturnedOnlyThere) ||
          differingQueues(seen).some((queue) => volumeOf(polymq, queue) > volumeOf(reference, queue)))
      );
    },
  },
  {
    name: "unbinding another connection's exclusive queue",
    reason: 'RabbitMQ checks the owner only if the binding exists.',
    documented: "Unbinding another connection's exclusive queue fails even if there is no such binding",
    explains({ steps, reference, polymq }) {
      const last = steps.at(-1)!;
      if (last.do !== 'unbind') return false;
      const [theirs, ours] = [reference, polymq].map((view) => view[`channel ${last.channel}`]?.[0]);
      return theirs === 'queue.unbind-ok' && ours === 'closed with 405 [50.50]';
    },
  },
];
