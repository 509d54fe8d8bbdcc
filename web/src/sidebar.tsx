import { useContext, useState } from 'preact/hooks';
import { token } from './api/client.ts';
import logo from './icon.svg';
import { linkTo } from './lib/route.ts';
import { Session, useMayAdminister } from './lib/session.ts';
import { switchTheme } from './lib/theme.ts';
import { Icon, type IconName } from './ui/icon.tsx';

const GROUPS: Readonly<Record<string, readonly (readonly [page: string, title: string, icon: IconName])[]>> =
  {
    '': [
      ['', 'Overview', 'overview'],
      ['topology', 'Topology', 'topology'],
    ],
    Resources: [
      ['queues', 'Queues', 'queue'],
      ['topics', 'Topics', 'topic'],
      ['groups', 'Consumer groups', 'group'],
      ['schemas', 'Schemas', 'schema'],
      ['routing', 'Routing', 'link'],
    ],
    Messages: [
      ['dead-letters', 'Dead letters', 'deadLetter'],
      ['trace', 'Traces', 'trace'],
      ['captures', 'Captured', 'mail'],
      ['live', 'Live messages', 'live'],
    ],
    Broker: [
      ['connections', 'Connections', 'plug'],
      ['memory', 'Memory', 'memory'],
      ['strict', 'Strict mode', 'warning'],
      ['cluster', 'Cluster', 'cluster'],
      ['users', 'Users', 'key'],
      ['audit', 'Audit log', 'shield'],
    ],
  };

export const ADMINISTRATORS_PAGES = ['connections', 'memory', 'strict', 'users', 'audit'];

function signOut(): void {
  token.set('');
  location.reload();
}

/** The navigation. On a phone it is a bar with a menu button. */
export function Sidebar({
  current,
  version,
}: {
  readonly current: string;
  readonly version: string | undefined;
}) {
  const [isOpen, setOpen] = useState(false);
  const session = useContext(Session);
  const mayAdminister = useMayAdminister();
  return (
    <header class={isOpen ? 'sidebar open' : 'sidebar'}>
      <a class="brand" href="#/">
        <img src={logo} alt="" /> Polymq <small>{version}</small>
      </a>
      <button class="menu" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        <Icon name={isOpen ? 'close' : 'queue'} /> Menu
      </button>
      <nav aria-label="Main">
        {Object.entries(GROUPS).map(([group, links]) => (
          <div key={group}>
            {group !== '' && <p>{group}</p>}
            {links
              .filter(([page]) => mayAdminister || !ADMINISTRATORS_PAGES.includes(page))
              .map(([page, title, icon]) => (
                <a
                  key={page}
                  href={linkTo(page)}
                  aria-current={page === current ? 'page' : undefined}
                  onClick={() => setOpen(false)}
                >
                  <Icon name={icon} /> {title}
                </a>
              ))}
          </div>
        ))}
        <div class="sidebar-end">
          {session !== undefined && session.user !== 'anonymous' && (
            <small class="signed-in">
              Signed in as <b>{session.user}</b>
            </small>
          )}
          <button onClick={switchTheme}>
            <Icon name="theme" /> Switch theme
          </button>
          {token.get() !== '' && (
            <button onClick={signOut}>
              <Icon name="close" /> Sign out
            </button>
          )}
        </div>
      </nav>
    </header>
  );
}
