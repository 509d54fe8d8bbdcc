import type { Subject, SubjectVersion } from '../api/gen/responses.ts';
import type { Pairs } from '../api/types.ts';
import { linkTo, query, setParams } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { ChannelLink } from '../ui/channel-link.tsx';
import { BodyBlock } from '../ui/code.tsx';
import { Card, Facts, PageHeader } from '../ui/layout.tsx';
import { Await } from '../ui/states.tsx';
import { SchemaDifference } from './difference.tsx';

const FORMATS: Pairs = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' };

export function formatName(type: string): string {
  return FORMATS[type] ?? type;
}

export function TopicLink({ of: { channel, part } }: { readonly of: Subject }) {
  if (channel === undefined) return null;
  return (
    <>
      {part === 'key' ? 'Keys' : 'Values'} of <ChannelLink channel={channel} />
    </>
  );
}

function pathOf(name: string, version: string): string {
  return `subjects/${encodeURIComponent(name)}${query({ version })}`;
}

/** One version of a subject, or its difference from the version in the parameter `compare`. */
export function SubjectPage({ name, params }: { readonly name: string; readonly params: Pairs }) {
  const { version = '', compare = '' } = params;
  const shown = useApi<SubjectVersion>(pathOf(name, version), 0);
  const other = useApi<SubjectVersion>(compare === '' ? undefined : pathOf(name, compare), 0);
  return (
    <>
      <PageHeader title={name} above={<a href={linkTo('schemas')}>Schemas</a>} />
      <Await of={shown}>
        {(current) => (
          <Card>
            <div class="toolbar">
              <Versions current={current} compare={compare} />
            </div>
            <div class="schema">
              <Facts
                entries={[
                  ['Format', formatName(current.type)],
                  ['Id', current.id],
                  ['Describes', current.channel && <TopicLink of={current} />],
                  ...current.references.map(
                    ({ name: used, subject, version: number }) =>
                      [
                        'Refers to',
                        <>
                          <code>{used}</code> in{' '}
                          <a href={linkTo('schemas', subject, { version: number })}>
                            {subject}, version {number}
                          </a>
                        </>,
                      ] as const,
                  ),
                ]}
              />
              {compare === '' ? (
                <BodyBlock text={current.schema} what="the schema" />
              ) : (
                <Await of={other}>{(compared) => <SchemaDifference versions={[current, compared]} />}</Await>
              )}
            </div>
          </Card>
        )}
      </Await>
    </>
  );
}

function Versions({ current, compare }: { readonly current: SubjectVersion; readonly compare: string }) {
  const newestFirst = current.versions.toReversed();
  const others = newestFirst.filter((one) => one !== current.version);
  const choose = (version: string): void =>
    setParams({ version, compare: version === compare ? '' : compare });
  return (
    <div class="row">
      <select
        aria-label="Version"
        value={String(current.version)}
        onChange={(event) => choose(event.currentTarget.value)}
      >
        {others.length === newestFirst.length && (
          <option value={String(current.version)}>Version {current.version} (deleted)</option>
        )}
        {newestFirst.map((one, index) => (
          <option key={one} value={String(one)}>
            Version {one}
            {index === 0 && ' (latest)'}
          </option>
        ))}
      </select>
      {others.length > 0 && (
        <select
          aria-label="Compare with"
          value={compare}
          onChange={(event) => setParams({ compare: event.currentTarget.value })}
        >
          <option value="">No comparison</option>
          {others.map((one) => (
            <option key={one} value={String(one)}>
              Compare with version {one}
            </option>
          ))}
        </select>
      )}
    </div>
  );
}
