import type { Broker } from './broker-api.ts';
import type { TakeRequest } from './browse-types.ts';
import type { ChannelName } from './channel-name.ts';

export type ChannelCallName = keyof ChannelCalls;

/** A call that reads or removes messages of one channel. */
export interface ChannelCall {
  readonly name: ChannelCallName;
  readonly args: readonly unknown[];
  readonly kind: 'queue' | 'log';
  readonly channel: ChannelName;
  /** The queues that it moves messages to. */
  readonly targets: readonly ChannelName[];
  readonly runOn: (next: Pick<Broker, ChannelCallName>) => Promise<unknown>;
}

/** The table of the rarely used operations. A layer that checks or forwards them extends it, and handles them all in `route`. */
export abstract class ChannelCalls {
  readonly browse: Broker['browse'] = this.#call('browse', 'queue');
  readonly inspect: Broker['inspect'] = this.#call('inspect', 'queue');
  readonly peek: Broker['peek'] = this.#call('peek', 'queue');
  readonly purge: Broker['purge'] = this.#call('purge', 'queue');
  readonly readLog: Broker['readLog'] = this.#call('readLog', 'log');
  readonly receiveParked: Broker['receiveParked'] = this.#call('receiveParked', 'queue');
  readonly take: Broker['take'] = this.#call('take', 'queue', ({ orders }: TakeRequest) =>
    orders.flatMap(({ to }) => to ?? []),
  );

  protected abstract route(call: ChannelCall): Promise<unknown>;

  #call<Name extends ChannelCallName>(
    name: Name,
    kind: ChannelCall['kind'],
    targetsOf?: (request: Parameters<Broker[Name]>[0]) => readonly ChannelName[],
  ): Broker[Name] {
    const method = (...args: Parameters<Broker[ChannelCallName]>): Promise<unknown> => {
      const [first] = args;
      const channel = typeof first === 'string' ? first : first.channel;
      const runOn: ChannelCall['runOn'] = (next) => Reflect.apply(next[name], next, args) as Promise<unknown>;
      return this.route({ name, args, kind, channel, targets: targetsOf?.(first) ?? [], runOn });
    };
    return method as Broker[Name];
  }
}
