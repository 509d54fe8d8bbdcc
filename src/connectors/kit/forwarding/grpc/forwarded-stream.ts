import type { GrpcStatus } from '../../../../transport/grpc/status-codes.js';
import { HeldCall } from './held-call.js';
import type { RoutedMethod, Subscription } from './methods.js';
import type { RecordStream } from './record-stream.js';
import { decodeStatus, Kind, type CallRecord } from './records.js';
import { Window } from './window.js';

export interface ForwardedParts {
  readonly method: RoutedMethod;
  readonly call: Subscription | HeldCall;
  /** The stream to the leader, on which the head has already been sent. */
  readonly records: RecordStream;
  /** The call's status if the stream ends without one from the leader. */
  readonly broken: GrpcStatus;
}

/** Relays messages between a client's stream and the leader. Resolves when the leader has finished with the stream. */
export async function forwardStream({ method, call, records, broken }: ForwardedParts): Promise<void> {
  const window = new Window();
  const took = (): void => records.took();
  let isAnswered = false as boolean;
  const take = ({ kind, bytes }: CallRecord): void => {
    if (kind === Kind.message) call.write(method.response.decode(bytes), took);
    else if (kind === Kind.taken) {
      window.taken(bytes);
      if (call instanceof HeldCall && !window.isFull) call.resume();
    } else {
      isAnswered = true;
      if (kind === Kind.end) call.end();
      else call.fail(decodeStatus(bytes));
    }
  };
  // An abort could lose the client's last requests and the count of delivered messages.
  for (const event of ['cancelled', 'close'] as const) call.on(event, () => void records.end());
  try {
    if (call instanceof HeldCall) {
      call.on('data', (request) => {
        const bytes = method.request.encode(request as never);
        records.send(Kind.message, bytes);
        window.sent(bytes);
        if (window.isFull) call.pause();
      });
      call.on('end', () => records.send(Kind.end));
      call.release();
    } else records.send(Kind.message, method.request.encode(call.request as never));
    await records.read(take);
    await records.end();
  } catch {
    records.abort();
  }
  if (!isAnswered) call.cut(broken);
}
