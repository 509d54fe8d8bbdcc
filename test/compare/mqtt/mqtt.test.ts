import { testAgainstReference, testWithoutReference } from '../fixed-seeds.ts';
import { PLANTS } from './plants.ts';
import { suite } from './suite.ts';

// Its scripts mostly wait for messages and sessions to expire, so more of them run at once.
const lanes = 8;

testAgainstReference('mqtt', suite, PLANTS, { single: 160, varied: 30, lanes });
testWithoutReference('mqtt', suite, { cluster: 60, lanes });
