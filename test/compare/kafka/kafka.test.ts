import { testFixedSeeds } from '../fixed-seeds.js';
import { PLANTS } from './plants.js';
import { suite } from './suite.js';

testFixedSeeds('kafka', suite, PLANTS, { single: 100, cluster: 60, varied: 30 });
