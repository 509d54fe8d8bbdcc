import type { KindPresentation, Protocols } from '../api/types.ts';

/** The kinds that belong to the broker itself. */
const OWN_KINDS: readonly KindPresentation[] = [
  { kind: 'stray-queue', list: 'queues', tab: 'Stray' },
  {
    kind: 'route',
    list: 'routing',
    tab: 'Routes',
    title: 'Route',
    from: ['from'],
    to: ['to'],
    filter: ['filter'],
  },
  { kind: 'alias', list: 'routing', tab: 'Aliases', title: 'Alias', from: ['alias'], to: ['channel'] },
];

/** They are fixed while a broker runs, so they are kept here and not passed to every component. */
let known: Protocols = { protocols: [], listeners: [] };

/** `App` calls this before it draws a page. */
export function setProtocols(protocols: Protocols): void {
  known = protocols;
}

export function knownProtocols(): Protocols {
  return known;
}

/** In the order of the tabs. */
export function allKinds(): readonly KindPresentation[] {
  return [...known.protocols.flatMap(({ kinds }) => kinds), ...OWN_KINDS];
}

export function presentationOf(kind: string | undefined): KindPresentation | undefined {
  return allKinds().find((one) => one.kind === kind);
}

/** Says which protocol is meant: by its name, by one of its kinds or by one of its channels. */
export type ProtocolKey =
  | { readonly protocol: string }
  | { readonly kind: string }
  | { readonly channel: string };

/** The style that gives an element's marks the protocol's colour. They are grey without one. */
export function colorStyle(key: ProtocolKey): Readonly<Record<string, string>> {
  const found = known.protocols.find(({ name, kinds, channelPrefixes }) => {
    if ('protocol' in key) return name === key.protocol;
    if ('kind' in key) return kinds.some(({ kind }) => kind === key.kind);
    return channelPrefixes.some((prefix) => key.channel.startsWith(prefix));
  });
  return { '--protocol': found?.color ?? 'var(--no-protocol)' };
}
