import { testFixedSeeds } from '../fixed-seeds.js';
import { PLANTS } from './plants.js';
import { suite } from './suite.js';

testFixedSeeds('amqp', suite, PLANTS, { single: 150, cluster: 60, varied: 30 });
