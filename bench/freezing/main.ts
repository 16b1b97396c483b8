// `npm run bench -- freezing` prints the cost of the option `freezeRows` as Markdown.
import { runAlone } from '../harness/run-alone.js';
import { freezing } from './group.js';

await runAlone(freezing);
