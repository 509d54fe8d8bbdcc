import { vi } from 'vitest';
import { ShareSessions, type ShareSession } from '../../../../../src/connectors/kafka/share/sessions.ts';
import { ServedWindow } from '../../../../../src/core/log/windows/served-window.ts';
import type { WindowRun } from '../../../../../src/core/window-types.ts';
import { patch, type Undo } from '../../bugs.ts';
import type { Rule } from './world.ts';

const freed = (run: WindowRun): WindowRun => ({
  ...run,
  state: 'ready',
  deliveries: run.deliveries - 1,
  lease: undefined,
});

/** Mistakes in a share group, each with the rule that it must break. */
export const BUGS: readonly (readonly [string, Rule, () => Undo])[] = [
  [
    'a new leader frees the records that members hold',
    'lock',
    () =>
      patch(
        ServedWindow,
        'resume',
        (real) =>
          function (this: ServedWindow) {
            real.call(this, false);
          },
      ),
  ],
  [
    'a fetch frees the records that its member still holds',
    'lock',
    () =>
      patch(
        ServedWindow,
        'lease',
        (real) =>
          function (this: ServedWindow, request) {
            this.change(this.state.runs.filter(({ lease }) => lease?.holder === request.holder).map(freed));
            return real.call(this, request);
          },
      ),
  ],
  [
    "a new session ends that of the group's previous member on its node",
    'lock',
    () => {
      const latest = new WeakMap<ShareSessions, ShareSession>();
      return patch(
        ShareSessions,
        'open',
        (real) =>
          function (this: ShareSessions, ...call) {
            const previous = latest.get(this);
            const session = real.apply(this, call);
            if (previous !== undefined) void this.close(previous);
            latest.set(this, session);
            return session;
          },
      );
    },
  ],
  [
    'a record is given up one delivery early',
    'limit',
    () => {
      const spy = vi.spyOn(ServedWindow.prototype, 'rules', 'get').mockImplementation(function (
        this: ServedWindow,
      ) {
        const rules = this.hooks.rulesOf(this.name);
        return { ...rules, deliveryLimit: rules.deliveryLimit - 1 };
      });
      return () => spy.mockRestore();
    },
  ],
];
