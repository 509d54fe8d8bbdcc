import { testWithoutReference } from '../fixed-seeds.js';
import { suite } from './suite.js';

testWithoutReference('kafka', suite, { cluster: 60 });
