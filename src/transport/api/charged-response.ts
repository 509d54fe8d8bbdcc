import { ServerResponse, type IncomingMessage } from 'node:http';
import { measureOutput } from '../net/socket-memory.ts';

/** For Node's HTTP server: a response whose unsent bytes are charged to its connection. */
export class ChargedResponse<
  Request extends IncomingMessage = IncomingMessage,
> extends ServerResponse<Request> {
  constructor(...parts: [request: Request]) {
    // Node.js also passes options that its types leave out.
    super(...parts);
    this.once('prefinish', () => measureOutput(this.socket));
  }

  override write(chunk: unknown, encoding?: unknown, done?: (error?: Error | null) => void): boolean {
    const hasRoom = super.write(chunk, encoding as BufferEncoding, done);
    measureOutput(this.socket);
    // Newer versions of Node.js collect the chunks, and pass them to the socket in the next tick.
    process.nextTick(measureOutput, this.socket);
    return hasRoom;
  }
}
