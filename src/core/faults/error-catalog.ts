import { BrokerError } from '../errors.ts';
import type { ErrorChoices, FaultInput } from '../ports/faults.ts';

/** What an `error` fault can ask of each protocol, by channel prefix. The empty prefix stands for native channels. */
export class ErrorCatalog {
  readonly #choices = new Map<string, ErrorChoices>();

  describe(prefix: string, choices: ErrorChoices): void {
    this.#choices.set(prefix, choices);
  }

  /** Throws `invalid-argument` unless a protocol that the fault's channel can match has its error and its kind of batch. */
  requireOffered({ channel, error, partial, operation }: FaultInput): void {
    const choices = this.#choicesFor(channel);
    const names = new Set(choices.flatMap((one) => one.names));
    if (error !== undefined && !names.has(error))
      throw new BrokerError(
        'invalid-argument',
        `error: the protocol of ${channel} has no error '${error}'. It has ${[...names].sort().join(', ') || 'none to choose'}`,
      );
    const batches = choices.flatMap((one) => one.partial ?? []);
    if (partial === true && !batches.some((one) => one === (operation ?? one)))
      throw new BrokerError(
        'invalid-argument',
        `partial: each ${operation ?? 'call'} on ${channel} fails as a whole. Leave it out, and use count or probability to fail some calls`,
      );
  }

  #choicesFor(pattern: string): ErrorChoices[] {
    const [head = ''] = pattern.split('*');
    const prefixes = [...this.#choices.keys()];
    const own = prefixes.find((prefix) => prefix !== '' && head.startsWith(prefix)) ?? '';
    const others = prefixes.filter((prefix) => head !== pattern && prefix.startsWith(head));
    return [own, ...others].flatMap((prefix) => this.#choices.get(prefix) ?? []);
  }
}
