export {
  specificationOf,
  type Given,
  type GivenEvents,
  type Outcome,
  type Thrown,
} from '../testing/decider-specification.js';
export { fsmContract, type Check, type FsmContractOptions } from '../testing/fsm-contract.js';
export { byteLogContract, type ByteLogContractOptions } from '../testing/log-contract/byte-log-contract.js';
export type { LogPlace, SecondWriter } from '../testing/log-contract/log-check.js';
export type { OtherProcess } from '../testing/other-process.js';
export {
  linearizable,
  type NotLinearizable,
  type Operation,
  type SequentialModel,
} from '../testing/linearizability.js';
export {
  simulateCluster,
  type Asked,
  type ClusterFaults,
  type ClusterOptions,
  type SimulatedCluster,
} from '../testing/cluster/simulated-cluster.js';
export type { StateMachine } from '../fsm/types.js';
export type { NetworkFaults } from '../testing/cluster/network.js';
export type { BrokenRule } from '../testing/cluster/node-parts.js';

export type {
  /** @deprecated Renamed to `StateMachine`. */
  StateMachine as Driven,
} from '../fsm/types.js';
