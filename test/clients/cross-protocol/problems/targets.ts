/* HTTP targets that fail until they are repaired. One server has them all, because a broker's settings name some. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';

export const PATIENTLY = { interval: 2, timeout: 60_000 };
const targets = new Map<string, Target>();

const server = createServer((request, response) => {
  const target = targets.get(new URL(request.url!, ORIGIN).pathname)!;
  void text(request).then((body) => {
    const isConfirmation = request.headers['x-amz-sns-message-type'] === 'SubscriptionConfirmation';
    const status = isConfirmation ? target.confirmationStatus : target.status;
    if (isConfirmation) target.token = (JSON.parse(body) as { Token: string }).Token;
    // The broker has read the answer when it has closed the connection.
    else request.socket.once('close', () => target.answers.push(status));
    const page = status === 200 ? '{}' : `Cannot POST ${request.url} with ${request.headers.authorization}`;
    response.writeHead(status, { Connection: 'close' }).end(page);
  });
});
await once(server.listen(0, '127.0.0.1'), 'listening');
// The test files of one process share this module, so the server lasts as long as the process.
server.unref();

export const ORIGIN = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

export class Target {
  /** Its path and its query are secret, and its error pages quote them. */
  readonly url: string;
  readonly answers: number[] = [];
  status: number;
  confirmationStatus = 200;
  /** Of an SNS subscription's confirmation. */
  token: string | undefined;

  constructor(path: string, status = 503) {
    this.url = `${ORIGIN}/secret-path/${path}?key=secret-query`;
    this.status = status;
    targets.set(new URL(this.url).pathname, this);
  }

  /** Runs `act`, and waits for a further answer with the current status. */
  async answerAfter(act: () => Promise<unknown>): Promise<void> {
    const from = this.answers.length;
    await act();
    await expect.poll(() => this.answers.slice(from), PATIENTLY).toContain(this.status);
  }

  async confirmationToken(): Promise<string> {
    await expect.poll(() => this.token, PATIENTLY).toBeDefined();
    return this.token!;
  }
}
