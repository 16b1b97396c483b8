export { useCommand, type CommandState } from '../react/use-command.js';
export { useLive, type UseLiveOptions } from '../react/use-live.js';
export { useStatus } from '../react/use-status.js';
