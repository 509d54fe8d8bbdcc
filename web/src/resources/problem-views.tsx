// How the front page, the lists, the map and a resource's page show problems.
import { useState } from 'preact/hooks';
import type { Problem, ProblemList, Resource } from '../api/types.ts';
import { nameOf, plural } from '../lib/format.ts';
import { linkTo } from '../lib/route.ts';
import { useApi, type Loaded } from '../lib/use-api.ts';
import { Icon } from '../ui/icon.tsx';
import { Card, TypeMark } from '../ui/layout.tsx';
import { Alert, Await } from '../ui/states.tsx';
import type { Column } from '../ui/table.tsx';
import { ProblemAdvice } from './problem-advice.tsx';

const EVERY_MS = 5_000;
const RESOURCES_READ = 200;
const RESOURCES_SHOWN = 5;
/** Of one resource on the front page, so that a queue with many blocked groups hides no other resource. */
const PROBLEMS_SHOWN = 2;

type Listed = ProblemList['problems'][number];
type Subject = Parameters<typeof ProblemAdvice>[0]['resource'];

export function useProblems(): Loaded<ProblemList> {
  return useApi<ProblemList>(`problems?max=${RESOURCES_READ}`, EVERY_MS);
}

/** Groups the problems that have the same advice and the same links. */
function byRemedy(problems: readonly Problem[]): readonly (readonly Problem[])[] {
  const remedyOf = ({ message: _text, since: _since, waiting: _waiting, ...rest }: Problem): string =>
    JSON.stringify(rest);
  return [...Map.groupBy(problems, remedyOf).values()];
}

/** The sentences of problems with one remedy, and then that remedy. */
function Sentences({
  problems,
  resource,
}: {
  readonly problems: readonly Problem[];
  readonly resource: Subject;
}) {
  const [first] = problems;
  return (
    <>
      {problems.map(({ message }, index) => (
        <p key={index}>{message}</p>
      ))}
      {first?.advice !== undefined && (
        <p class="advice">
          <ProblemAdvice problem={first} resource={resource} />
        </p>
      )}
    </>
  );
}

export function ProblemAlerts(props: { readonly problems: readonly Problem[]; readonly resource: Subject }) {
  return (
    <>
      {byRemedy(props.problems).map((problems, index) => (
        <Alert key={index}>
          <Sentences problems={problems} resource={props.resource} />
        </Alert>
      ))}
    </>
  );
}

function ResourceItem({
  resource,
  problems,
}: {
  readonly resource: Listed['resource'];
  readonly problems: readonly Listed[];
}) {
  const link = resource.id === undefined ? undefined : linkTo(resource.kind, resource.id);
  // Without a page of its own, a problem could be read nowhere else.
  const shown = link === undefined ? problems : problems.slice(0, PROBLEMS_SHOWN);
  return (
    <li>
      <Icon name="warning" />
      <div>
        {link === undefined ? (
          <b>{nameOf(resource)}</b>
        ) : (
          <>
            <a href={link}>{nameOf(resource)}</a> <TypeMark of={resource} />
          </>
        )}
        {byRemedy(shown).map((some, index) => (
          <Sentences key={index} problems={some} resource={resource} />
        ))}
        {link !== undefined && problems.length > shown.length && (
          <p>
            <a href={link}>{plural(problems.length - shown.length, 'more problem')}</a>
          </p>
        )}
      </div>
    </li>
  );
}

function ProblemItems({ problems, truncated, isComplete }: ProblemList) {
  const [showsAll, setShowsAll] = useState(false);
  const all = [...Map.groupBy(problems, ({ resource: { kind, id, name } }) => `${kind}:${id ?? name}`)];
  return (
    <ul class="problems">
      {all.length === 0 && isComplete && (
        <li class="good">
          <Icon name="check" /> No problems found.
        </li>
      )}
      {all
        .slice(0, showsAll ? all.length : RESOURCES_SHOWN)
        .map(
          ([key, some]) => some[0] && <ResourceItem key={key} resource={some[0].resource} problems={some} />,
        )}
      {all.length > RESOURCES_SHOWN && (
        <li>
          <button type="button" class="small" aria-expanded={showsAll} onClick={() => setShowsAll(!showsAll)}>
            {showsAll ? 'Show fewer' : `Show ${plural(all.length - RESOURCES_SHOWN, 'more resource')}`}
          </button>
        </li>
      )}
      {truncated && showsAll && <li>More resources have problems than are shown.</li>}
      {!isComplete && (
        <li>
          <Icon name="warning" /> A node has not answered. There may be problems that are not shown.
        </li>
      )}
    </ul>
  );
}

export function ProblemCard({ found }: { readonly found: Loaded<ProblemList> }) {
  return (
    <Card title="Needs attention" aside={<a href="#/topology">Topology</a>}>
      <Await of={found}>{(list) => <ProblemItems {...list} />}</Await>
    </Card>
  );
}

/** Adds a warning sign to the main column, in the rows of the resources that have a problem. */
export function withProblemSigns(
  columns: readonly Column<Resource>[],
  problems: readonly Listed[],
): readonly Column<Resource>[] {
  const signOf = ({ kind, id }: Resource) => {
    const text = problems
      .filter(({ resource, related }) =>
        [resource, related].some((one) => one?.kind === kind && one.id === id),
      )
      .map(({ message }) => message)
      .join('\n');
    return (
      text !== '' && (
        <span class="problem-sign" role="img" aria-label={text} title={text}>
          <Icon name="warning" />
        </span>
      )
    );
  };
  return columns.map((column) =>
    column.look === 'main'
      ? {
          ...column,
          show: (row) => (
            <>
              {column.show(row)}
              {signOf(row)}
            </>
          ),
        }
      : column,
  );
}
