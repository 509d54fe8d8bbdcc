// vitest.config.ts loads this before each test file if POLYMQ_TEST_STALLS is 1.
import { afterAll, beforeEach } from 'vitest';
import { Slice } from '../../../src/base/slices.ts';
import { stallSlices } from './stalls.ts';

const original = Object.getOwnPropertyDescriptors(Slice.prototype);
beforeEach(stallSlices());
afterAll(() => void Object.defineProperties(Slice.prototype, original));
