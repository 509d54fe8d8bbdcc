import { Fragment } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Protocols } from '../api/types.ts';
import { shellWord } from '../lib/format.ts';
import { knownProtocols } from '../lib/protocols.ts';
import { CodeBlock, Copyable } from '../ui/code.tsx';
import { Card, Mark } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';

type Endpoint = Protocols['listeners'][number] & { readonly url: string; readonly port: number };

function urlOf(scheme: string, port: number): string {
  const isSecured = location.protocol === 'https:' && ['http', 'ws'].includes(scheme);
  return `${scheme === '' ? '' : `${scheme}${isSecured ? 's' : ''}://`}${location.hostname}:${port}`;
}

/** The open listeners, with the host that the browser uses. */
function useEndpoints(): readonly Endpoint[] {
  const [addresses, setAddresses] = useState<readonly { name: string; port: number }[]>([]);
  useEffect(() => {
    fetch('/ready')
      .then((response) => response.json() as Promise<{ addresses?: typeof addresses }>)
      .then((ready) => setAddresses(ready.addresses ?? []))
      .catch(() => setAddresses([]));
  }, []);
  return knownProtocols().listeners.flatMap((listener) => {
    const port = addresses.find(({ name }) => name === listener.name)?.port;
    return port === undefined ? [] : [{ ...listener, port, url: urlOf(listener.scheme, port) }];
  });
}

function examplesOf(endpoints: readonly Endpoint[]): readonly { tool: string; text: string }[] {
  return endpoints.flatMap(({ example, url, port }) => {
    if (example === undefined) return [];
    const text = example.commands
      .join('\n')
      .replaceAll('{url}', url)
      .replaceAll('{host}', location.hostname)
      .replaceAll('{port}', String(port));
    return [{ tool: example.tool, text }];
  });
}

export function Endpoints() {
  const endpoints = useEndpoints();
  const examples = examplesOf(endpoints);
  return (
    <Card title="Endpoints">
      <dl class="facts">
        {endpoints.map(({ name, title, protocol, url }) => (
          <div key={name}>
            <dt>
              <Mark of={{ protocol }}>{title}</Mark>
            </dt>
            <dd>
              <Copyable text={url} what={`the endpoint of ${title}`} />
            </dd>
          </div>
        ))}
      </dl>
      {examples.length > 0 && (
        <details class="card-text examples">
          <summary>Send a message from a terminal</summary>
          {examples.map(({ tool, text }) => (
            <Fragment key={tool}>
              <p>With {tool}:</p>
              <CodeBlock text={text} what={`the commands for ${tool}`} />
            </Fragment>
          ))}
        </details>
      )}
    </Card>
  );
}

export function SendCommand({ channel, to }: { readonly channel: string; readonly to?: string }) {
  const options = `--api ${location.origin}${to === undefined ? '' : ` --to ${to}`}`;
  return <CodeBlock text={`polymq send ${options} ${shellWord(channel)} 'Hello'`} what="the command" />;
}

/** What a page shows while the broker is empty. */
export function FirstMessage({ title }: { readonly title: string }) {
  const [example] = examplesOf(useEndpoints());
  return (
    <Empty icon="send" title={title}>
      <p>Send your first message from a terminal. The queue is created for you.</p>
      <SendCommand channel="orders" />
      {example !== undefined && (
        <>
          <p>Or use {example.tool}:</p>
          <CodeBlock text={example.text} what={`the commands for ${example.tool}`} />
        </>
      )}
    </Empty>
  );
}
