import { lines, scrolls } from '../../support/uniform-clients/lines.ts';
import { LINE_BYTES_MAX, LOAN_MS } from '../../support/lines-connector/session.ts';
import { using } from './client.ts';
import type { Driver } from './driver.ts';
import { answerTo } from './raw.ts';

export const linesDriver: Driver = {
  ...using(lines),
  name: 'Lines',
  connector: 'lines',
  kind: 'lines-box',
  type: 'Lines box',
  declare: (name) => ({ connectors: { lines: { boxes: [{ name }] } } }),
  errors: {
    unauthenticated: /^ERROR unauthenticated/,
    forbidden: /^ERROR forbidden/,
    unavailable: /^ERROR unavailable/,
    tooLarge: /^ERROR limit A line may have at most/,
  },
  tooLarge: { bytes: LINE_BYTES_MAX },
  largeRequest: { begin: (port) => answerTo(port, 'x'.repeat(LINE_BYTES_MAX + 1)), refusal: /^ERROR limit/ },
  nesting: { exception: 'A request is a flat list of words.' },
  connectionsVariable: 'CONNECTORS_LINES_CONNECTIONS_MAX',
  addressVariable: 'LINES_ADDRESS',
  leaseMs: LOAN_MS,
};

export const scrollsDriver: Driver = {
  ...linesDriver,
  ...using(scrolls),
  name: 'Lines scrolls',
  kind: 'lines-scroll',
  type: 'Lines scroll',
  declare: (name) => ({ connectors: { lines: { scrolls: [{ name }] } } }),
  leaseMs: { exception: 'A reader keeps its own position.' },
};
