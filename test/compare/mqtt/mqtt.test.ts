import { testFixedSeeds } from '../fixed-seeds.js';
import { PLANTS } from './plants.js';
import { suite } from './suite.js';

// Its scripts mostly wait for messages and sessions to expire, so more of them run at once.
testFixedSeeds('mqtt', suite, PLANTS, { single: 160, cluster: 60, varied: 30, lanes: 8 });
