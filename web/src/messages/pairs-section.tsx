import type { Pairs } from '../api/types.ts';
import { ShortValue } from '../ui/code.tsx';
import { Facts } from '../ui/layout.tsx';

export function PairsSection({
  title,
  pairs,
  types = {},
}: {
  readonly title: string;
  readonly pairs: Pairs;
  readonly types?: Pairs | undefined;
}) {
  const entries = Object.entries(pairs);
  if (entries.length === 0) return null;
  return (
    <section>
      <h3>{title}</h3>
      <Facts
        entries={entries.map(([name, value]) => [
          name,
          <>
            <ShortValue text={value} />{' '}
            {Object.hasOwn(types, name) && <span class="badge">{types[name]}</span>}
          </>,
        ])}
      />
    </section>
  );
}
