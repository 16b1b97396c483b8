export {
  specificationOf,
  type Given,
  type GivenEvents,
  type Outcome,
  type Thrown,
} from '../tools/testing/decider-specification.js';
export { checkPipeline } from '../tools/testing/check-pipeline.js';
export { fsmContract, type Check, type FsmContractOptions } from '../tools/testing/fsm-contract.js';
export { byteLogContract, type ByteLogContractOptions } from '../tools/testing/log-contract/byte-log-contract.js';
export type { LogPlace, SecondWriter } from '../tools/testing/log-contract/log-check.js';
export type { OtherProcess } from '../tools/testing/other-process.js';
export {
  linearizable,
  type NotLinearizable,
  type Operation,
  type SequentialModel,
} from '../tools/testing/linearizability.js';
export {
  simulateCluster,
  type Asked,
  type ClusterOptions,
  type SimulatedCluster,
} from '../tools/testing/cluster/simulated-cluster.js';
export { simulateNodes, type NodesOptions, type SimulatedNodes } from '../tools/testing/cluster/simulated-nodes.js';
export type { ClusterFaults } from '../tools/testing/cluster/simulation.js';
export { localCluster, type LocalCluster } from '../tools/testing/local-cluster.js';
export type { StateMachine } from '../fsm/types.js';
export type { NetworkFaults } from '../tools/testing/cluster/network.js';
export type { BrokenRule } from '../tools/testing/cluster/node-parts.js';
