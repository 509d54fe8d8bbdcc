import { testAgainstReference, testWithoutReference } from '../fixed-seeds.js';
import { PLANTS } from './plants.js';
import { suite } from './suite.js';

// Its scripts mostly wait for messages and sessions to expire, so more of them run at once.
const lanes = 8;

testAgainstReference('mqtt', suite, PLANTS, { single: 160, varied: 30, lanes });
testWithoutReference('mqtt', suite, { cluster: 60, lanes });
