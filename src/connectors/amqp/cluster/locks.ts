import { BrokerError } from '../../../core/errors.ts';
import { CONTROLLER_FENCE, ON_CONTROLLER, type Placement } from '../../../core/ports/placement.ts';
import { LeaderPermits } from '../../kit/delivery/leader-permits.ts';
import { NameLocks, type Names, type Locked, type Locks } from '../topology/name-locks.ts';
import { json } from '../../../core/ports/service-codecs.ts';

/** How many leaders in a row may grant the locks for one change. */
const GRANTS_MAX = 5;

/** The topology's locks, which the controller's leader grants. A change is confirmed once every node has it, so the next holder sees it. */
export class ClusterLocks implements Locks {
  readonly close: () => void;
  readonly #placement: Placement;
  readonly #permits: LeaderPermits;

  constructor(placement: Placement) {
    const locks = new NameLocks();
    this.#placement = placement;
    this.#permits = new LeaderPermits(placement, {
      name: 'amqp.locks',
      target: ON_CONTROLLER,
      hasRequest: true,
      take: (_signal, request) =>
        new Promise((grant) => {
          const hold = async (): Promise<void> => {
            // An earlier holder may have lost its locks before its change was confirmed.
            await placement.confirmed();
            await new Promise<void>((release) => grant(release));
          };
          locks.run(json<Names>().decode(request), hold).catch(() => grant(undefined));
        }),
    });
    this.close = this.#permits.close;
  }

  async run<T>({ exclusive, shared = [] }: Names, change: Locked<T>): Promise<T> {
    const names = json<Names>().encode({ exclusive: [...exclusive], shared: [...shared] });
    for (let grants = 0; grants < GRANTS_MAX; grants++) {
      const release = await this.#permits.take(new AbortController().signal, names);
      if (release === undefined) break;
      const key = release.leader ?? this.#placement.node ?? '';
      try {
        await this.#placement.current();
        return await change([{ do: 'remove', kind: CONTROLLER_FENCE, key }]);
      } catch (caught) {
        if (BrokerError.from(caught).errorCode !== 'fenced') throw caught;
      } finally {
        release();
      }
    }
    throw new BrokerError('unavailable', "The controller's leader has changed. Try again");
  }
}
