// vitest.config.ts loads this before each test file if POLYMQ_TEST_STALLS is 1.
import { afterAll, beforeEach } from 'vitest';
import { Slice } from '../../../src/base/slices.js';
import { stallSlices } from './stalls.js';

const original = Object.getOwnPropertyDescriptors(Slice.prototype);
beforeEach(stallSlices());
afterAll(() => void Object.defineProperties(Slice.prototype, original));
