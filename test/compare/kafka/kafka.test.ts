import { testFixedSeeds } from '../fixed-seeds.js';
import { suite } from './suite.js';

testFixedSeeds('kafka', suite, { single: 100, cluster: 60 });
