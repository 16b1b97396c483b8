// Writes the published run to the documentation again, without measuring: for a change of the tables.
import { rewritePages } from './pages.js';
import { readPublished } from './published.js';

rewritePages(readPublished());
