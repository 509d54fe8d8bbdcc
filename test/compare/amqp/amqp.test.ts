import { testFixedSeeds } from '../fixed-seeds.js';
import { suite } from './suite.js';

testFixedSeeds('amqp', suite, { single: 150, cluster: 60 });
