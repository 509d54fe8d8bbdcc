import { testFixedSeeds } from '../fixed-seeds.js';
import { suite } from './suite.js';

testFixedSeeds('mqtt', suite, { single: 160, cluster: 60 });
