import type { ConnectorDescriptor, ListenerDescription } from '../connectors/kit/descriptor.ts';
import { didYouMean, likelyName } from '../input/files/suggest.ts';

/** What the catalog reads of a connector's descriptor. */
export interface CatalogEntry extends Pick<
  ConnectorDescriptor,
  'name' | 'protocols' | 'channels' | 'clientExample'
> {
  readonly listeners: readonly Pick<ListenerDescription, 'name' | 'title' | 'scheme'>[];
}

/** What one word of `--protocol` stands for. */
interface Selection {
  readonly connector: string;
  readonly protocols: readonly string[];
  readonly listeners: readonly string[];
}

/** The protocols of all connectors, enabled or not, and the words by which users choose them. */
export class ProtocolCatalog {
  /** In the order in which they are shown. */
  readonly connectors: readonly CatalogEntry[];

  constructor(connectors: readonly CatalogEntry[]) {
    // A connector without channel prefixes has the channels that the others leave, so it comes last.
    this.connectors = connectors.toSorted(
      (a, b) => Number(a.channels.length === 0) - Number(b.channels.length === 0),
    );
  }

  get names(): readonly string[] {
    return this.connectors.flatMap(protocolNames);
  }

  /** A word is the name of a protocol, of a connector or of a listener. Undefined: it is none of them. */
  select(word: string): Selection | undefined {
    for (const entry of this.connectors) {
      const [connector, protocols] = [entry.name, protocolNames(entry)];
      const listeners = entry.listeners.map(({ name }) => name);
      if (protocols.includes(word)) return { connector, protocols: [word], listeners };
      if (word === connector) return { connector, protocols, listeners };
      if (listeners.includes(word)) return { connector, protocols, listeners: [word] };
    }
    return undefined;
  }

  /** Says that `select` does not know the word. */
  problemWith(word: string): string {
    const hint = didYouMean(likelyName(word, this.names));
    return `There is no protocol '${word}'. The protocols are: ${this.names.join(', ')}${hint === '' ? '.' : hint}`;
  }
}

function protocolNames({ protocols }: CatalogEntry): readonly string[] {
  return protocols.map(({ name }) => name);
}
