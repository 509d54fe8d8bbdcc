import { disk, memory } from './broker-harnesses.js';
import { brokerContract } from './broker.contract.js';

brokerContract('memory journal', memory);
brokerContract('disk journal', disk);
