import { withQuery } from '../client/api-client.ts';

type Pairs = Readonly<Record<string, string>> | undefined;

interface TraceQuery {
  readonly messageId?: string | undefined;
  readonly channel?: string | undefined;
  readonly text?: string | undefined;
  readonly fields?: Pairs;
  readonly attributes?: Pairs;
  readonly problems?: string | undefined;
  readonly max?: number;
}

/** The route takes each field and each attribute as a parameter of its own. */
export function tracePath({ fields, attributes, ...query }: TraceQuery): string {
  const repeated = (parameter: string, pairs: Pairs = {}): readonly string[] =>
    Object.entries(pairs).map(([name, value]) =>
      new URLSearchParams({ [parameter]: `${name}=${value}` }).toString(),
    );
  return [withQuery('trace', query), ...repeated('field', fields), ...repeated('attribute', attributes)].join(
    '&',
  );
}
