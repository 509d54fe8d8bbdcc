import type { Answers } from './run-probe.ts';

interface Difference {
  readonly reason: string;
  /** Turns RabbitMQ's answers into Polymq's. */
  readonly change: (answers: Answers) => Answers;
}

const errorWith = (message: string, body: string): string =>
  `a: ERROR content-type:text/plain message:${message} version:1.0,1.1,1.2 | ${body}`;

const REFUSED_LOGIN: Difference = {
  reason: 'A refused CONNECT closes the connection, as the specification asks.',
  change: ([first = []]) => [[...first, 'a: closed'], []],
};

const malformed = (text: string): Difference => ({
  reason: 'RabbitMQ closes the connection without saying why.',
  change: (answers) => answers.with(1, [errorWith('Malformed frame', `${text}\n`), 'a: closed']),
});

export const DIFFERENCES: Readonly<Record<string, Difference>> = {
  'no common version': REFUSED_LOGIN,
  'a wrong password': REFUSED_LOGIN,
  'a server name as the host': {
    reason: "Many clients send the server's address, which means the default virtual host.",
    change: () => [
      ['a: CONNECTED heart-beat:0,0 session:session-… version:1.2'],
      ['a: RECEIPT receipt-id:bye', 'a: closed'],
    ],
  },
  'a bad escape': malformed("'\\t' in a header is not an escape sequence"),
  'a header without a colon': malformed("the header line 'lonely' has no colon"),
  'a body that is longer than its content-length': malformed('the body is longer than its content-length'),
  'a stream': {
    reason: "RabbitMQ's streams add a delivery mode to a message that has none.",
    change: (answers) => answers.map((step) => step.map((one) => one.replace(' persistent:1', ''))),
  },
};

/** RabbitMQ sends a receipt even for a frame whose failure closes the connection. Polymq sends only the ERROR. */
export function withoutFalseReceipts(answers: Answers): Answers {
  return answers.map((step) => {
    const isFatal =
      step.some((one) => one.includes(': ERROR ')) && step.some((one) => one.endsWith(': closed'));
    return isFatal ? step.filter((one) => !one.includes(': RECEIPT ')) : step;
  });
}
