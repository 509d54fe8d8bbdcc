import { deepStrictEqual } from 'node:assert';
import { expect, it } from 'vitest';
import { randomFrom, type Random } from '../../../../test/support/harness/random.ts';
import {
  APIS,
  decodeRequest,
  encodeRequest,
  encodeResponse,
  readHeaderByTable,
  readRequestHeader,
} from './codec.ts';
import { readProduce, writeProduce } from './produce-codec.ts';

const ROUNDS = 3000;

function choices(random: Random) {
  const rarely = <T>(usual: T, ...others: T[]) =>
    random.chance(0.05) ? others[random.below(others.length)]! : usual;
  return {
    rarely,
    int32: () => random.below(2 ** 32) - 2 ** 31,
    name: () => rarely(`t${random.below(1000)}`, '', 'é', ...[126, 127, 255, 256].map((n) => 'n'.repeat(n))),
    some: <T>(make: () => T) =>
      Array.from({ length: random.chance(0.01) ? 100 + random.below(30) : random.below(4) }, make),
  };
}

function outcomeOf(read: () => unknown): unknown {
  try {
    return read();
  } catch (error) {
    return String(error);
  }
}

it('reads a Produce request as the tables do, or leaves it to them (seed 1)', () => {
  const random = randomFrom(1);
  const { rarely, int32, name, some } = choices(random);
  let taken = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const partition = () => ({
      index: int32(),
      records: rarely(Buffer.alloc(random.below(9), round), null, Buffer.alloc(200), Buffer.alloc(17_000)),
    });
    const request = {
      transactionalId: rarely(null, '', 'id'),
      acks: random.below(4) - 2,
      timeoutMs: int32(),
      topicData: some(() => ({ name: name(), partitionData: some(partition) })),
    };
    const version = 7 + random.below(7);
    const whole = Buffer.concat(encodeRequest(APIS.Produce, version, int32(), request, rarely(name(), null)));
    const frame = whole.subarray(4, random.chance(0.1) ? 4 + random.below(whole.length) : undefined);
    if (random.chance(0.4)) frame[random.below(frame.length)] = [0, 1, 0x80, 0xff][random.below(4)]!;
    const header = outcomeOf(() => readHeaderByTable(frame));
    deepStrictEqual(
      outcomeOf(() => readRequestHeader(frame)),
      header,
    );
    if (typeof header === 'string') continue;
    const { apiVersion, body } = readRequestHeader(frame);
    const direct = readProduce(apiVersion, body);
    if (direct === undefined) continue;
    taken++;
    deepStrictEqual(direct, decodeRequest(APIS.Produce, apiVersion, body));
  }
  expect(taken).toBeGreaterThan(ROUNDS / 4);
});

it('writes a Produce response as the tables do, or leaves it to them (seed 2)', () => {
  const random = randomFrom(2);
  const { rarely, int32, name, some } = choices(random);
  const int64 = () => rarely(random.below(2 ** 20) * 2 ** 30, -1, undefined);
  const partition = () => ({
    index: int32(),
    baseOffset: int64(),
    logAppendTimeMs: int64(),
    logStartOffset: int64(),
    ...rarely(
      {},
      { errorCode: 3 },
      { errorMessage: 'no' },
      { recordErrors: [{ batchIndex: 1 }] },
      { currentLeader: { leaderId: 1 } },
    ),
  });
  let taken = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const response = {
      responses: some(() => ({ name: name(), partitionResponses: some(partition) })),
      throttleTimeMs: rarely(0, 300, undefined),
      nodeEndpoints: rarely(undefined, [{ nodeId: 1 }]),
    };
    const version = 7 + random.below(7);
    const correlationId = int32();
    const direct = writeProduce(version, correlationId, response);
    if (direct === undefined) continue;
    taken++;
    const expected = Buffer.concat(encodeResponse(APIS.Produce, version, correlationId, response));
    expect(Buffer.from(direct).toString('hex')).toBe(expected.toString('hex'));
  }
  expect(taken).toBeGreaterThan(ROUNDS / 4);
});
