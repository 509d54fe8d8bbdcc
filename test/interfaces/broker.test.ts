import { disk, memory } from './broker-harnesses.ts';
import { brokerContract } from './broker.contract.ts';

brokerContract('memory journal', memory);
brokerContract('disk journal', disk);
