import type { Difference } from '../../suite.ts';
import type { Step } from '../steps.ts';

export const ROUTING_DIFFERENCES: readonly Difference<Step>[] = [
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
