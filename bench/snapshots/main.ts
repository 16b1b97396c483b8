// `npm run bench -- snapshots` prints what snapshots cost writers that saturate a folder, as Markdown.
import { runAlone } from '../harness/run-alone.js';
import { snapshots } from './group.js';

await runAlone(snapshots);
