import type { Message } from './api.js';
import { bytes, moment, pretty } from './format.js';

const BEGINNING_CHARACTERS = 120;

/** One line a message; a click shows all of it. */
export function Messages({
  messages,
  none,
}: {
  readonly messages: readonly Message[];
  readonly none: string;
}) {
  if (messages.length === 0) return <p class="quiet">{none}</p>;
  return (
    <ol class="messages">
      {messages.map((message) => (
        <li key={`${message.sequence ?? ''} ${message.id}`}>
          <details>
            <summary>
              <span class="quiet">
                {message.sequence === undefined ? '' : `#${message.sequence} `}
                {moment(message.enqueuedAt ?? message.storedAt ?? message.sentAt)} {message.channel ?? ''}
              </span>{' '}
              <code>{message.body.slice(0, BEGINNING_CHARACTERS)}</code>
            </summary>
            <Whole message={message} />
          </details>
        </li>
      ))}
    </ol>
  );
}

function Whole({ message }: { readonly message: Message }) {
  const facts: readonly (readonly [string, string])[] = [
    ['ID', message.id],
    ['Sender', message.clientId],
    ['Metadata', message.metadata],
    ['Receive count', message.receiveCount === undefined ? '' : String(message.receiveCount)],
    ['Body', `${bytes(message.bytes)}${message.bodyEncoding === 'base64' ? ', shown as base64' : ''}`],
    ...Object.entries(message.tags),
  ];
  return (
    <>
      <dl class="facts">
        {facts
          .filter(([, value]) => value !== '')
          .map(([title, value]) => (
            <div key={title}>
              <dt>{title}</dt>
              <dd>{value}</dd>
            </div>
          ))}
      </dl>
      <pre>{pretty(message.body)}</pre>
    </>
  );
}
