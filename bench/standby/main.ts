// `npm run bench -- standby` prints the pause of a takeover as Markdown.
import { runAlone } from '../harness/run-alone.js';
import { standby } from './group.js';

await runAlone(standby);
