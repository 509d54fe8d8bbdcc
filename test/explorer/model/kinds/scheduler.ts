import { assume, type Copy } from '../copy.ts';
import { kindName, type Kind } from '../model.ts';
import { deliver, isFifo } from './aws.ts';
import { checkTarget, defineTarget } from './eventbridge.ts';

const INPUT = '{"n":"#0","colour":"red","total":250}';
const TOKYO_MINUTES = 9 * 60;

export const SCHEDULER_KINDS: Readonly<Record<string, Kind>> = {
  'scheduler-group': {
    protocol: 'aws',
    role: 'link',
    define: ({ name }) => ({ name }),
    generate: () => ({}),
  },

  // A rule of the default bus, which fires once, after 15 to 16 minutes.
  'eventbridge-timer': {
    protocol: 'aws',
    role: 'link',
    generate: (dice) => ({ to: dice.some('sqs-queue') }),
    check: (self, model) => assume(!isFifo(model, self.to!), 'the target needs no group'),
    define: (self, model) => ({
      name: self.name,
      bus: 'default',
      schedule: 'cron(<cron in 16 minutes>)',
      targets: [{ ...defineTarget(self, model), input: INPUT }],
    }),
    onPut(self, _old, model) {
      model.copies(self).push({ body: INPUT, protocols: ['aws'], hops: 0, dueAt: model.now + 16 });
    },
    run(self, model) {
      assume(
        model.copies(self).every(({ dueAt }) => dueAt !== model.now + 1),
        'the clock does not stop within that minute',
      );
      for (const copy of model.take(self)) deliver(self, copy, model, copy);
    },
  },

  // It fires 15 minutes after its creation, and as a `rate` also after 5 and 25. `from` is its group.
  'scheduler-schedule': {
    protocol: 'aws',
    role: 'link',
    goesWith: ['from'],
    outlives: ['to', 'deadLetter'],
    generate: (dice) => ({
      from: dice.maybeSome('scheduler-group'),
      to: dice.some('sqs-queue', 'sqs-queue', 'sns-topic', 'eventbridge-bus'),
      deadLetter: dice.maybeSome('sqs-queue'),
      type: dice.pick(['rate', undefined]),
      usesArn: dice.maybe(true),
      windowMinutes: dice.maybe(2),
      isDisabled: dice.maybe(true, undefined),
      deletesItself: dice.maybe(true),
    }),
    define: (self, model) => ({
      name: self.name,
      group: self.from,
      ...(self.type === 'rate'
        ? { expression: 'rate(10 minutes)', start: '<in 5 minutes>Z', end: '<in 29 minutes>Z' }
        : { expression: `at(<in ${15 + TOKYO_MINUTES} minutes>)`, timezone: 'Asia/Tokyo' }),
      flexibleWindowMinutes: self.windowMinutes,
      enabled: !self.isDisabled,
      deleteAfterCompletion: self.isDisabled ? undefined : self.deletesItself,
      target: {
        ...defineTarget(self, model),
        input: INPUT,
        ...(kindName(self.to!) === 'eventbridge-bus' && { source: 'clock', detailType: 'tick' }),
      },
    }),
    onPut(self, _old, model) {
      const key = isFifo(model, self.to!) ? 'k1' : undefined;
      for (const minutes of self.isDisabled ? [] : self.type === 'rate' ? [5, 15, 25] : [15])
        model
          .copies(self)
          .push({ body: INPUT, key, protocols: ['aws'], hops: 0, dueAt: model.now + minutes });
    },
    check(self, model) {
      checkTarget(self, model);
      assume(model.has(self.to) || kindName(self.to!) !== 'eventbridge-bus', 'its bus exists');
      assume(
        !isFifo(model, self.to!) ||
          model.all('scheduler-schedule').filter(({ to }) => to === self.to).length === 1,
        'no two schedules send one body',
      );
    },
    run(self, model) {
      const due: Copy[] = model.take(self);
      for (const copy of due) {
        assume(copy.dueAt! < model.now, 'its window has ended');
        deliver(self, copy, model, copy);
      }
      if (self.deletesItself && due.length > 0 && model.copies(self).length === 0) model.vanish(self);
    },
  },
};
