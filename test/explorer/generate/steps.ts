/* Random steps that only some kinds have. */
import { ABILITIES } from '../model/abilities.ts';
import { kindName, type Dice, type Model } from '../model/model.ts';
import type { Resource, Step } from '../script.ts';

const GROUPS = ['g1', 'g1', 'g2'];

type Generate = (dice: Dice, self: Resource, model: Model) => Step;

const receiveSome: Generate = (dice, { name }, model) => {
  const via = dice.pick(model.kind(name).receivers!);
  const outcomes = [dice.pick(dice.pick(ABILITIES[via].outcomes!))];
  return { do: 'receive', from: name, via, outcomes, count: dice.pick([1, 1, 2, 3]) };
};

const consume: Generate = (dice, { name }) => ({
  do: 'consume',
  from: name,
  group: dice.pick(GROUPS),
  commits: !dice.maybe(true),
  count: dice.maybe(1, 2),
});

const replay: Generate = (_dice, { name }) => ({ do: 'seek', name, to: 'start' });
const redrive: Generate = (_dice, { name }) => ({ do: 'redrive', from: name });

const BY_KIND: Readonly<Record<string, readonly Generate[]>> = {
  'amqp-queue': [(_dice, { name }) => ({ do: 'delete', name, ifEmpty: true })],
  'eventbridge-archive': [replay],
  'sns-subscription': [replay],
  'mqtt-topic': [(_dice, { name }) => ({ do: 'subscribe', to: name })],
  'kafka-topic': [
    (_dice, { name }) => ({ do: 'purge', name }),
    consume,
    consume,
    consume,
    consume,
    consume,
    (dice, { name }) => ({ do: 'seek', name, group: dice.pick(GROUPS), to: dice.pick(['start', 'end']) }),
  ],
  'pubsub-subscription': [
    (_dice, { name }) => ({ do: 'snapshot', name }),
    (_dice, { name }) => ({ do: 'seek', name, to: 'snapshot' }),
    (dice, { name }) => ({ do: 'seek', name, to: dice.pick(['start', 'start', 'end']) }),
  ],
};

/** A step for one of these resources. Throws `Undetermined` if none has any. */
export function generateSpecialStep(
  dice: Dice,
  model: Model,
  among: readonly Resource[] = model.all(),
): Step {
  const choicesOf = (one: Resource): Generate[] => {
    const ready = model.kind(one.name).role === 'queue' ? model.ready(one) : [];
    return [
      ...(BY_KIND[kindName(one.name)] ?? []),
      ...(ready.length > 1 ? [receiveSome, receiveSome] : []),
      ...(ready[0]?.deaths ? [redrive] : []),
    ];
  };
  const self = dice.pick(among.filter((one) => choicesOf(one).length > 0));
  return dice.pick(choicesOf(self))(dice, self, model);
}
