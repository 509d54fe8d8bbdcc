import { describe, expect, it } from 'vitest';
import { scaled, scaledTimeout, seedOr } from '../support/harness/switches.ts';
import { runFuzzer } from './run-fuzzer.ts';

/** Below this many cases, the share of accepted inputs says nothing. */
const SAMPLE_MIN = 500;

const FUZZERS = [
  { file: 'http1', name: 'http1Requests', usualCases: 1000 },
  { file: 'http2', name: 'http2Frames', usualCases: 1000 },
  { file: 'http2', name: 'http2NodeClient', usualCases: 30 },
  { file: 'hpack', name: 'hpackBlocks', usualCases: 1000 },
  { file: 'grpc', name: 'grpcMessages', usualCases: 1000 },
  { file: 'protobuf', name: 'nativeProtobuf', usualCases: 2000 },
  { file: 'protobuf', name: 'pubSubProtobuf', usualCases: 2000 },
  { file: 'amqp', name: 'amqpCommands', usualCases: 1000 },
  { file: 'amqp10', name: 'amqp10Frames', usualCases: 500 },
  { file: 'stomp', name: 'stompFrames', usualCases: 2000 },
  { file: 'kafka', name: 'kafkaRequests', usualCases: 2000 },
  { file: 'kafka', name: 'kafkaBatches', usualCases: 2000 },
  { file: 'mqtt', name: 'mqttPackets', usualCases: 2000 },
  { file: 'mqtt', name: 'mqttFilters', usualCases: 400 },
].map((fuzzer) => ({ ...fuzzer, seed: seedOr(1), cases: scaled(fuzzer.usualCases) }));

describe('parser fuzzing', () => {
  it.each(FUZZERS)(
    '$name passes $cases cases from seed $seed',
    async (run) => {
      const accepted = await runFuzzer(run);
      if (run.cases < SAMPLE_MIN) return;
      // A generator whose inputs are all accepted, or all refused, tests only half of the parser.
      expect(accepted / run.cases).toBeGreaterThan(0.3);
      expect(accepted / run.cases).toBeLessThan(0.97);
    },
    Math.max(120_000, scaledTimeout(120_000)),
  );
});
