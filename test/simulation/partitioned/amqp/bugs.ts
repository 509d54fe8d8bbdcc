import { Holdings } from '../../../../src/cluster/facade/holdings.ts';
import { HandOvers } from '../../../../src/core/queue/dispatch/hand-overs.ts';
import { PatientSend } from '../../../../src/core/queue/enqueue/patient-send.ts';
import { Directory } from '../../../../src/core/queue/state/directory.ts';
import { Recovery } from '../../../../src/core/recovery/recovery.ts';
import { patch, type Undo } from '../bugs.ts';

/** A queue serves the next consumer as soon as the last one is cancelled. */
export function plantEagerHandOver(): Undo {
  return patch(HandOvers, 'add', () => () => undefined);
}

/** Unsafe versions of early dispatch, each with the rules that it must break. */
export const BUGS: readonly (readonly [string, RegExp, () => Undo])[] = [
  [
    "the consumer's node does not keep the entry",
    /: (held|acknowledged|clients): /,
    () => patch(Holdings, 'keepEntry', () => () => undefined),
  ],
  [
    'a publish is confirmed when it is dispatched',
    /: loss: /,
    () =>
      patch(
        PatientSend,
        'dispatched',
        (real) =>
          function (this: PatientSend) {
            real.call(this);
            this.acknowledged();
          },
      ),
  ],
  [
    'the next leader skips no sequences',
    /: tokens: /,
    () => {
      const undoClock = patch(Directory, 'passOverLost', () => () => undefined);
      const undoReservation = patch(
        Recovery,
        'requeue',
        (real) =>
          function (this: Recovery, back) {
            if (back.sequences.length > 0) real.call(this, back);
          },
      );
      return () => {
        undoClock();
        undoReservation();
      };
    },
  ],
];
