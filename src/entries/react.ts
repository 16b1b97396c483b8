export { useCommand, type CommandError, type CommandState } from '../web/react/use-command.js';
export { useGrowingList } from '../web/react/use-growing-list.js';
export { useHistory } from '../web/react/use-history.js';
export { useLive } from '../web/react/use-live.js';
export type { UseLiveOptions } from '../web/react/use-result.js';
export { useStatus } from '../web/react/use-status.js';
