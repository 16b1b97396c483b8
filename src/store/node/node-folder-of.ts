import { NODE_FOLDER, type NodeFolder, type NodePlan } from '../../log/stored/node-log.js';
import { invalidDefinition } from '../../platform/errors.js';
import { checkPlan } from '../opening/open-log.js';

/** @throws `DefinitionInvalid` unless it is a `fileLog` */
export function nodeFolderOf(plan: NodePlan): NodeFolder {
  checkPlan(plan);
  const folder = plan[NODE_FOLDER];
  if (folder !== undefined) return folder;
  throw invalidDefinition('log', 'of a node must be a `fileLog({ dir })` of its own, from memoir/log/file');
}
