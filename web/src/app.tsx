import { useState } from 'preact/hooks';
import { api, Refusal, token, type Overview } from './api.js';
import { ClusterPage } from './cluster.js';
import { LivePage } from './live.js';
import { LogPage, LogsPage } from './logs.js';
import { OverviewStrip } from './overview.js';
import { QueuePage } from './queue.js';
import { QueuesPage } from './queues.js';
import { linkTo, useRoute, type Route } from './route.js';
import { usePoll } from './use-poll.js';

const OVERVIEW_MS = 2_000;

const PAGES = [
  ['queues', 'Queues'],
  ['logs', 'Logs'],
  ['live', 'Live events'],
  ['cluster', 'Cluster'],
] as const;

export function App() {
  const route = useRoute();
  const [session, setSession] = useState(0);
  const overview = usePoll(
    `overview ${session}`,
    (signal) => api<Overview>('overview', { signal }),
    OVERVIEW_MS,
  );
  const { data, error } = overview;
  if (error instanceof Refusal && error.status === 401)
    return <SignIn refused={token.get() !== ''} done={() => setSession(session + 1)} />;
  return (
    <>
      <header>
        <h1>Polymq</h1>
        <nav>
          {PAGES.map(([page, title]) => (
            <a key={page} href={linkTo(page)} aria-current={route.page === page ? 'page' : undefined}>
              {title}
            </a>
          ))}
        </nav>
        <span class="quiet">{data === undefined ? '' : data.version}</span>
      </header>
      {error === undefined ? null : (
        <p class="alarm" role="alert">
          The broker is not responding. The data below may be out of date.
        </p>
      )}
      {data?.refuses === undefined ? null : (
        <p class="alarm" role="alert">
          The broker is rejecting new messages: {data.refuses}
        </p>
      )}
      <OverviewStrip overview={data} />
      <main>
        <Page route={route} />
      </main>
    </>
  );
}

function Page({ route: { page, name } }: { readonly route: Route }) {
  switch (page) {
    case 'queues':
      return name === '' ? <QueuesPage /> : <QueuePage key={name} name={name} />;
    case 'logs':
      return name === '' ? <LogsPage /> : <LogPage key={name} name={name} />;
    case 'live':
      return <LivePage />;
    case 'cluster':
      return <ClusterPage />;
    default:
      return <p>Page not found.</p>;
  }
}

function SignIn({ refused, done }: { readonly refused: boolean; readonly done: () => void }) {
  const [value, setValue] = useState('');
  return (
    <form
      class="sign-in"
      onSubmit={(event) => {
        event.preventDefault();
        token.set(value.trim());
        done();
      }}
    >
      <h1>Polymq</h1>
      <label>
        Token
        <input
          type="password"
          autocomplete="off"
          value={value}
          onInput={(event) => setValue(event.currentTarget.value)}
        />
      </label>
      {refused ? <p class="alarm">This token is invalid or has expired.</p> : null}
      <button type="submit">Sign in</button>
      <p class="quiet">This broker requires a token (JWT). It is kept until you close this tab.</p>
    </form>
  );
}
